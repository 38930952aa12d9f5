package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/explain"
)

// ringClusters maps the name of each RemoteCluster of a ring to a client. The clients use the user's kubeconfig
// context of that name, never Weir's credentials. A cluster without such a context has no entry.
type ringClusters map[string]client.Client

// of returns the client for a datacenter, or nil.
func (c ringClusters) of(r *v1alpha1.CassandraRollout, datacenter string) client.Client {
	return c[r.Spec.ClusterOf(datacenter)]
}

// local returns the client for the cluster that stores the CassandraRollout.
func (c ringClusters) local() client.Client { return c[""] }

// ring reads a CassandraRollout and makes clients for its clusters.
func (s *session) ring(ctx context.Context, name string) (ringClusters, *v1alpha1.CassandraRollout, error) {
	local, r, err := s.cassandra(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	clusters, err := s.connectRing(local, r)
	return clusters, r, err
}

// connectRing returns clients for the clusters of r, given the client for the cluster that stores r.
func (s *session) connectRing(local client.Client, r *v1alpha1.CassandraRollout) (ringClusters, error) {
	file, err := s.rules.Load()
	if err != nil {
		return nil, fmt.Errorf("cannot read the kubeconfig: %w", err)
	}
	clusters := ringClusters{"": local}
	for _, cluster := range sets.RemoteClusters(&r.Spec) {
		if file.Contexts[cluster] == nil {
			continue
		}
		// Flags such as --server and --token apply only to the local cluster.
		there := &session{rules: s.rules}
		there.overrides.CurrentContext, there.overrides.Timeout = cluster, (10 * time.Second).String()
		there.overrides.AuthInfo.Impersonate, there.overrides.AuthInfo.ImpersonateGroups = s.overrides.AuthInfo.Impersonate, s.overrides.AuthInfo.ImpersonateGroups
		if clusters[cluster], _, err = there.connect(); err != nil {
			return nil, fmt.Errorf("context %s: %w", cluster, err)
		}
	}
	return clusters, nil
}

// manualStepError returns an error that asks the user to run command in a datacenter's cluster.
func manualStepError(r *v1alpha1.CassandraRollout, datacenter, command string) error {
	return fmt.Errorf("datacenter %s was not changed, because your kubeconfig has no context named %q. Run this in that cluster: kubectl -n %s %s",
		datacenter, r.Spec.ClusterOf(datacenter), r.Namespace, command)
}

// ringSet is a StatefulSet of a ring. If its cluster has no client, only its name is known.
type ringSet struct {
	*appsv1.StatefulSet
	datacenter string
	api        client.Client
}

// statefulSets returns the StatefulSets of a datacenter. An empty name means all datacenters.
func (c ringClusters) statefulSets(ctx context.Context, r *v1alpha1.CassandraRollout, datacenter string) ([]ringSet, error) {
	var out []ringSet
	var names []string
	for i := range r.Spec.Datacenters {
		d := &r.Spec.Datacenters[i]
		names = append(names, d.Name)
		if datacenter != "" && datacenter != d.Name {
			continue
		}
		found, err := listSets(ctx, c.of(r, d.Name), r, d)
		if err != nil {
			return nil, err
		}
		for j := range found {
			out = append(out, ringSet{StatefulSet: &found[j], datacenter: d.Name, api: c.of(r, d.Name)})
		}
	}
	if datacenter != "" && r.Spec.Datacenter(datacenter) == nil {
		return nil, fmt.Errorf("--datacenter %q: CassandraRollout %s has %s", datacenter, r.Name, strings.Join(names, ", "))
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("CassandraRollout %s has no StatefulSets: correct its selectors, or create them", r.Name)
	}
	return out, nil
}

// listSets lists the StatefulSets of d. If api is nil, it returns only their names, from the status.
func listSets(ctx context.Context, api client.Client, r *v1alpha1.CassandraRollout, d *v1alpha1.CassandraDatacenter) ([]appsv1.StatefulSet, error) {
	list := &appsv1.StatefulSetList{}
	if api == nil {
		at := slices.IndexFunc(r.Status.Datacenters, func(s v1alpha1.CassandraDatacenterStatus) bool { return s.Name == d.Name })
		if at < 0 {
			return nil, fmt.Errorf("the controller has not seen datacenter %s yet: run 'kubectl weir why %s'", d.Name, explain.RingReference(r))
		}
		for _, set := range r.Status.Datacenters[at].StatefulSets {
			list.Items = append(list.Items, appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: set.Name}})
		}
		return list.Items, nil
	}
	selector, err := metav1.LabelSelectorAsSelector(&d.Selector)
	if err != nil {
		return nil, fmt.Errorf("the selector of datacenter %s is not valid: %w", d.Name, err)
	}
	if err := api.List(ctx, list, client.InNamespace(r.Namespace), client.MatchingLabelsSelector{Selector: selector}); err != nil {
		return nil, explain.Cannot("list the StatefulSets of datacenter "+d.Name, err)
	}
	return list.Items, nil
}

// has reports whether the pod name belongs to this StatefulSet.
func (s ringSet) has(pod string) bool { return pod[:max(0, strings.LastIndexByte(pod, '-'))] == s.Name }
