package topology

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// K8ssandraCluster is a part of k8ssandra-operator's kind.
type K8ssandraCluster struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Auth                *bool
		ExternalDatacenters []string
		Cassandra           struct {
			ClusterName        string
			SuperuserSecretRef struct{ Name string }
			Config             k8ssandraConfig
			Datacenters        []K8ssandraDatacenter
		}
	}
}

// K8ssandraDatacenter is an entry of spec.cassandra.datacenters.
type K8ssandraDatacenter struct {
	Metadata struct {
		Name, Namespace string
		CommonLabels    map[string]string
	}
	K8sContext, DatacenterName string
	Size                       int32
	Config                     k8ssandraConfig
}

type k8ssandraConfig struct{ CassandraYAML json.RawMessage }

// addK8ssandra attaches each K8ssandraCluster to its ring. One that has no nodes in this cluster gets a new ring.
func (s *search) addK8ssandra(ctx context.Context, rings []*Ring) []*Ring {
	const neededFor = "the datacenters in other clusters, and their order"
	all := listCustom[K8ssandraCluster](ctx, s, "k8ssandra.io/v1alpha1", "K8ssandraCluster", neededFor, len(rings) > 0)
	for i := range all {
		name := cmp.Or(all[i].Spec.Cassandra.ClusterName, all[i].Name)
		ensureRing(&rings, name).K8ssandra = &all[i]
	}
	return rings
}

func (d *K8ssandraDatacenter) name() string { return cmp.Or(d.DatacenterName, d.Metadata.Name) }

// remoteContexts returns the contexts of the datacenters that r does not have yet. A k8sContext may also
// name the operator's own cluster.
func (k *K8ssandraCluster) remoteContexts(r *Ring) (contexts []string) {
	for _, d := range k.Spec.Cassandra.Datacenters {
		if d.K8sContext != "" && r.datacenter(d.name()) == nil && !slices.Contains(contexts, d.K8sContext) {
			contexts = append(contexts, d.K8sContext)
		}
	}
	return contexts
}

// validate returns an error if no CassandraRollout in the namespace of k can release its datacenters.
func (k *K8ssandraCluster) validate() error {
	if len(k.Spec.Cassandra.Datacenters) == 0 {
		return fmt.Errorf("K8ssandraCluster %s has no datacenters: add one to spec.cassandra.datacenters", k.Name)
	}
	for _, d := range k.Spec.Cassandra.Datacenters {
		if other := d.Metadata.Namespace; other != "" && other != k.Namespace {
			return fmt.Errorf("K8ssandraCluster %s has datacenter %s in namespace %s, and a CassandraRollout needs all datacenters in its own: "+
				"if they are all there, run this command with -n %[3]s, and --remote for each other cluster", k.Name, d.name(), other)
		}
	}
	return nil
}

// complete puts the datacenters of r into the order of k, and adds those that were not found.
func (k *K8ssandraCluster) complete(r *Ring) {
	var ordered []*Datacenter
	for _, d := range k.Spec.Cassandra.Datacenters {
		dc := r.datacenter(d.name())
		if dc == nil {
			var config cassandraYAML
			if ptr.Deref(k.Spec.Auth, true) {
				config.Authenticator, config.Authorizer = "PasswordAuthenticator", "CassandraAuthorizer"
			}
			for _, text := range []json.RawMessage{k.Spec.Cassandra.Config.CassandraYAML, d.Config.CassandraYAML} {
				_ = json.Unmarshal(text, &config) // Either may be absent.
			}
			dc = &Datacenter{Name: d.name(), Context: d.K8sContext, Object: d.Metadata.Name, Nodes: d.Size, Settings: config.settings()}
			dc.Selector = map[string]string{datacenterLabel: dc.Object}
		}
		dc.Owner, dc.SuperuserSecret = k.Name, cmp.Or(k.Spec.Cassandra.SuperuserSecretRef.Name, superuserSecret(r.Name))
		ordered = append(ordered, dc)
	}
	r.Datacenters = append(ordered, slices.DeleteFunc(r.Datacenters, func(dc *Datacenter) bool { return slices.Contains(ordered, dc) })...)
	for _, name := range k.Spec.ExternalDatacenters {
		if r.datacenter(name) == nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("the external datacenter %s was not found, and no node restarts while the ring has nodes that Weir "+
				"does not know: if it runs in Kubernetes, add --remote with the context of its cluster", name))
		}
	}
}
