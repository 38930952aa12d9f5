package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
)

// podShare is the canary's share of the ready pods behind the workload's Services. Without a route, this
// is the traffic split, because a Service spreads connections evenly over its ready pods.
//
// The share is an average over the new connections of all clients. Long-lived connections,
// trafficDistribution, internalTrafficPolicy and sessionAffinity make the actual split uneven.
type podShare struct {
	// services names the Services that select the workload's pods. If there are none, all ready pods count.
	services []string
	// weight is the highest share behind any of the Services, in parts per 10,000.
	weight int32
	// late describes how the EndpointSlices lag behind pod readiness. It is empty if they are up to date.
	late string
}

// readPodShare returns the canary's share of the pods of both revisions.
func readPodShare(ctx context.Context, c client.Client, namespace, stable, canary string) (podShare, error) {
	pods, err := readPods(ctx, c, namespace, stable, canary)
	if err != nil {
		return podShare{}, err
	}
	services, err := readServices(ctx, c, namespace, pods)
	if err != nil {
		return podShare{}, err
	}
	if len(services) == 0 {
		return podShare{weight: shareOf(canary, pods.ready(nil))}, nil
	}
	var share podShare
	for _, s := range services {
		listed, err := readEndpoints(ctx, c, s, pods)
		if err != nil {
			return podShare{}, err
		}
		share.services = append(share.services, s.Name)
		share.weight = max(share.weight, shareOf(canary, listed))
		if ready := pods.ready(s.Spec.Selector); share.late == "" && !maps.Equal(listed, ready) {
			share.late = fmt.Sprintf("Service/%s: pods that are ready and not in its EndpointSlices yet: %d; not ready and still in them: %d",
				s.Name, countMissing(ready, listed), countMissing(listed, ready))
		}
	}
	return share, nil
}

// podSet is the pods of both versions, by name.
type podSet map[string]corev1.Pod

// ready maps each ready pod that matches selector to its revision. A nil selector matches all pods.
func (s podSet) ready(selector map[string]string) map[string]string {
	out := map[string]string{}
	for name, pod := range s {
		if inspect.IsReady(&pod) && labels.SelectorFromSet(selector).Matches(labels.Set(pod.Labels)) {
			out[name] = pod.Labels[revisionLabel]
		}
	}
	return out
}

// readPods lists the pods of the given revisions.
func readPods(ctx context.Context, c client.Client, namespace string, revisions ...string) (podSet, error) {
	revisions = slices.DeleteFunc(revisions, func(r string) bool { return r == "" })
	if len(revisions) == 0 {
		return podSet{}, nil
	}
	of, err := labels.NewRequirement(revisionLabel, selection.In, revisions)
	if err != nil {
		return nil, fmt.Errorf("cannot select pods of revisions %v: %w", revisions, err)
	}
	var list corev1.PodList
	err = c.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: labels.NewSelector().Add(*of)})
	if err != nil {
		return nil, fmt.Errorf("cannot list pods: %w", err)
	}
	out := podSet{}
	for _, pod := range list.Items {
		out[pod.Name] = pod
	}
	return out, nil
}

// readServices returns the user's Services that select any of the pods, sorted by name.
func readServices(ctx context.Context, c client.Client, namespace string, pods podSet) ([]corev1.Service, error) {
	var list corev1.ServiceList
	if err := c.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("cannot list Services: %w", err)
	}
	out := slices.DeleteFunc(list.Items, func(s corev1.Service) bool {
		return len(s.Spec.Selector) == 0 || s.Labels[v1alpha1.ManagedLabel] != "" || !pods.any(s.Spec.Selector)
	})
	slices.SortFunc(out, func(a, b corev1.Service) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// any reports whether the selector matches a pod.
func (s podSet) any(selector map[string]string) bool {
	for _, pod := range s {
		if labels.SelectorFromSet(selector).Matches(labels.Set(pod.Labels)) {
			return true
		}
	}
	return false
}

// readEndpoints returns the revision of each pod that gets traffic from a Service. A pod with several
// addresses counts once.
func readEndpoints(ctx context.Context, c client.Client, service corev1.Service, pods podSet) (map[string]string, error) {
	var list discoveryv1.EndpointSliceList
	err := c.List(ctx, &list, client.InNamespace(service.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service.Name})
	if err != nil {
		return nil, fmt.Errorf("cannot list the EndpointSlices of Service %q: %w", service.Name, err)
	}
	out := map[string]string{}
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if e.TargetRef == nil || e.TargetRef.Kind != "Pod" || !serves(e.Conditions) {
				continue
			}
			if pod, ok := pods[e.TargetRef.Name]; ok {
				out[pod.Name] = pod.Labels[revisionLabel]
			}
		}
	}
	return out, nil
}

// serves reports whether an endpoint gets new connections. Unknown readiness
// counts as ready, as the API says.
func serves(c discoveryv1.EndpointConditions) bool {
	return (c.Ready == nil || *c.Ready) && (c.Terminating == nil || !*c.Terminating)
}

// countMissing returns the number of pods that are in a but not in b.
func countMissing(a, b map[string]string) int {
	n := 0
	for name := range a {
		if _, ok := b[name]; !ok {
			n++
		}
	}
	return n
}

// shareOf returns a revision's share of pods, rounded to parts per 10,000.
func shareOf(revision string, pods map[string]string) int32 {
	of, total := int64(0), int64(len(pods))
	for _, r := range pods {
		if revision != "" && r == revision {
			of++
		}
	}
	if total == 0 {
		return 0
	}
	return int32((of*int64(v1alpha1.FullWeight) + total/2) / total)
}
