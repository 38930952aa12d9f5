package inspect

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
	"github.com/weir-dev/weir/rollout/cassandra/check"
	"github.com/weir-dev/weir/rollout/explain"
)

// Clusters maps the name of each RemoteCluster of a ring to a client. The clients use the user's kubeconfig
// context of that name, never Weir's credentials. A cluster without such a context has no entry.
type Clusters map[string]client.Client

// Of returns the client for a datacenter, or nil.
func (c Clusters) Of(r *v1alpha1.CassandraRollout, datacenter string) client.Client {
	return c[r.Spec.ClusterOf(datacenter)]
}

// Local returns the client for the cluster that stores the CassandraRollout.
func (c Clusters) Local() client.Client { return c[""] }

// RingSet is a StatefulSet of a ring. If its cluster has no client, only its name is known.
type RingSet struct {
	*appsv1.StatefulSet
	Datacenter string
	API        client.Client
}

// StatefulSets returns the StatefulSets of a datacenter. An empty name means all datacenters.
func (c Clusters) StatefulSets(ctx context.Context, r *v1alpha1.CassandraRollout, datacenter string) ([]RingSet, error) {
	var out []RingSet
	var names []string
	for i := range r.Spec.Datacenters {
		d := &r.Spec.Datacenters[i]
		names = append(names, d.Name)
		if datacenter != "" && datacenter != d.Name {
			continue
		}
		found, err := listSets(ctx, c.Of(r, d.Name), r, d)
		if err != nil {
			return nil, err
		}
		for j := range found {
			out = append(out, RingSet{StatefulSet: &found[j], Datacenter: d.Name, API: c.Of(r, d.Name)})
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

// Has reports whether the pod name belongs to this StatefulSet.
func (set RingSet) Has(pod string) bool {
	return pod[:max(0, strings.LastIndexByte(pod, '-'))] == set.Name
}

// StartTimes returns how long each node of a StatefulSet last took to start, or 0 if that is unknown.
func (set RingSet) StartTimes(ctx context.Context, r *v1alpha1.CassandraRollout) ([]time.Duration, error) {
	var starts []time.Duration
	if set.API == nil {
		for _, n := range r.Status.Nodes {
			if n.Datacenter == set.Datacenter && set.Has(n.Name) {
				starts = append(starts, 0)
			}
		}
		return starts, nil
	}
	pods, err := listPods(ctx, set.API, r.Namespace, set.Spec.Selector)
	if err != nil {
		return nil, explain.Cannot("tell the start times in datacenter "+set.Datacenter, err)
	}
	for i := range pods {
		if metav1.IsControlledBy(&pods[i], set.StatefulSet) {
			starts = append(starts, check.StartOf(&pods[i]))
		}
	}
	return starts, nil
}
