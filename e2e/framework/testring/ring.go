// Package testring runs a real Cassandra ring in a sandbox, for tests and the demo. It sends
// requests to the ring, cuts its network, and records which nodes restart.
package testring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
)

const (
	// Namespace holds the nodes, in every cluster.
	Namespace = "shop"
	// Image runs a node. Its tag is the version.
	Image = "weir.dev/cassandra"
	// ConfigMap adds to the environment of all nodes. It is empty at first.
	ConfigMap = "shop-config"
)

// Layout describes a ring.
type Layout struct {
	Version     string
	Datacenters []Datacenter
	// Nodes is the size of each datacenter, and the replication factor.
	Nodes int
	// OneSet makes each datacenter one StatefulSet named cassandra, so each needs its own cluster.
	// Otherwise every node is a rack with its own StatefulSet.
	OneSet bool
	// RackSize is the number of nodes per rack, which may restart together. If it is set, Nodes is the
	// number of racks.
	RackSize int
	// Env is added to the environment of the nodes.
	Env []corev1.EnvVar
	// JMX lets nodetool reach the nodes. It needs a StatefulSet for each node.
	JMX bool
	// MetricsPort, if set, adds a Prometheus that scrapes this port of the nodes.
	MetricsPort string
}

// Datacenter is a part of a ring.
type Datacenter struct {
	Name string
	// Region names its cluster. It is empty for the cluster that Weir runs in.
	Region string
}

// Cluster is one Kubernetes cluster of the sandbox.
type Cluster struct {
	*framework.Sandbox
	Admin client.WithWatch
}

// Ring is a sandbox with Weir's chart and a Cassandra ring. The caller starts the controller.
type Ring struct {
	*framework.Environment
	Layout Layout
	// Clusters are keyed by the name of the datacenter.
	Clusters map[string]Cluster

	sets, cuts int // made so far
}

// Up starts a sandbox with the clusters of a layout, but no nodes yet. End it with Down.
func Up(ctx context.Context, layout Layout) (*Ring, error) {
	image, err := ImageFlag()
	if err != nil {
		return nil, err
	}
	flags := []string{"--no-gateway", "--no-audit", "--nodes=1", "--timeout=5m", image}
	if layout.MetricsPort == "" {
		flags = append(flags, "--no-prometheus")
	}
	for _, dc := range layout.Datacenters {
		if dc.Region != "" {
			flags = append(flags, "--regions="+dc.Region)
		}
	}
	sandbox, err := framework.Up(ctx, "cassandra", flags...)
	if err != nil {
		return nil, err
	}
	var r *Ring
	environment, err := framework.NewEnvironment(ctx, sandbox, framework.Options{WithoutController: true, JobGates: true})
	if err == nil {
		r, err = New(ctx, environment, layout)
	}
	if err != nil {
		return nil, errors.Join(err, sandbox.Down(context.WithoutCancel(ctx)))
	}
	return r, nil
}

// ImageFlag returns the flag of "sandbox up" that lets a sandbox run Image.
func ImageFlag() (string, error) {
	if os.Geteuid() != 0 {
		return "", errors.New("cannot run the Cassandra nodes as separate groups, which network cuts need: run as root")
	}
	node, err := framework.Binary("weir-cassandra")
	if err != nil {
		return "", fmt.Errorf("%w (make cassandra)", err)
	}
	return "--image=" + Image + "=" + node, nil
}

// New prepares an environment for a ring, but starts no nodes. Its sandbox needs ImageFlag and the
// regions of the layout.
func New(ctx context.Context, environment *framework.Environment, layout Layout) (*Ring, error) {
	r := &Ring{Environment: environment, Layout: layout, Clusters: map[string]Cluster{}}
	return r, r.install(ctx)
}

// install creates the namespace in every cluster, and installs the chart in the regions.
func (r *Ring) install(ctx context.Context) error {
	for _, dc := range r.Layout.Datacenters {
		c := Cluster{r.Sandbox, r.Admin}
		if dc.Region != "" {
			c.Sandbox = &framework.Sandbox{Name: r.Name, Dir: cluster.RegionDir(r.Dir, dc.Region)}
			config, err := c.Config(framework.Admin)
			if err != nil {
				return err
			}
			if c.Admin, err = client.NewWithWatch(config, client.Options{Scheme: framework.Scheme()}); err != nil {
				return fmt.Errorf("cannot make a client for region %s: %w", dc.Region, err)
			}
		}
		for _, object := range []client.Object{
			&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: Namespace}}, &corev1.ConfigMap{ObjectMeta: Named(ConfigMap)},
		} {
			if err := c.Admin.Create(ctx, object); client.IgnoreAlreadyExists(err) != nil {
				return fmt.Errorf("cannot create %T: %w", object, err)
			}
		}
		if dc.Region != "" {
			values := map[string]any{"replicas": 0, "cassandra": map[string]any{"remoteAccess": true, "remoteNamespaces": []any{Namespace}, "remotePortForward": true}}
			values["jobGates"] = map[string]any{"enabled": true}
			if err := chart.Install(ctx, c.Admin, chart.InstallOptions{Values: values}); err != nil {
				return fmt.Errorf("cannot install the chart in region %s: %w", dc.Region, err)
			}
		}
		r.Clusters[dc.Name] = c
	}
	return nil
}

// Named returns the metadata of an object in the ring's namespace.
func Named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: Namespace, Name: name} }

// Rollout returns a CassandraRollout named shop that restarts all nodes of one cluster in a single step.
func (r *Ring) Rollout() *v1alpha1.CassandraRollout {
	rollout := &v1alpha1.CassandraRollout{ObjectMeta: Named("shop")}
	rollout.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "1s"}}}
	rollout.Spec.Between = &v1alpha1.Gates{Hold: "0s"}
	for _, dc := range r.Layout.Datacenters {
		rollout.Spec.Datacenters = append(rollout.Spec.Datacenters, v1alpha1.CassandraDatacenter{
			Name: dc.Name, Selector: metav1.LabelSelector{MatchLabels: Labels(dc.Name)},
		})
	}
	return rollout
}

// Ready returns the Ready condition of a CassandraRollout. It is empty before the first reconcile.
func Ready(r *v1alpha1.CassandraRollout) metav1.Condition {
	if at := slices.IndexFunc(r.Status.Conditions, func(c metav1.Condition) bool { return c.Type == v1alpha1.ConditionReady }); at >= 0 {
		return r.Status.Conditions[at]
	}
	return metav1.Condition{}
}

// Describe returns the state of a CassandraRollout as one line.
func Describe(r *v1alpha1.CassandraRollout) string {
	ready := Ready(r)
	return fmt.Sprintf("%s %s: %s", ready.Reason, r.Status.Updated, ready.Message)
}

// CLI runs kubectl weir as a user in the ring's namespace.
func (r *Ring) CLI(ctx context.Context, user framework.User, args ...string) (output string, exitCode int, err error) {
	return (&framework.Shop{Environment: r.Environment, Namespace: Namespace}).CLI(ctx, user, args...)
}
