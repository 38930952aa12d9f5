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
)

// podShare is the canary's part of the ready pods behind the workload's Services. Without a
// route that is the split: a Service spreads connections evenly over its ready pods.
//
// It is about new connections, and an average over all callers: clients that keep
// connections, and Services that prefer near endpoints or pin clients to one
// (trafficDistribution, internalTrafficPolicy, sessionAffinity), spread unevenly.
type podShare struct {
	// services that select the workload's pods. Without any, the pods themselves count.
	services []string
	// weight is the highest share behind any of them, in parts per 10,000.
	weight int32
	// late says where the data plane, which follows the EndpointSlices, does not know every
	// ready pod yet, or still knows one that is gone. Empty if all is up to date.
	late string
}

// readPodShare finds the share of one version among two.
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
				s.Name, lacking(ready, listed), lacking(listed, ready))
		}
	}
	return share, nil
}

// podSet is the pods of both versions, by name.
type podSet map[string]corev1.Pod

// ready pods that a selector matches, with their revisions. No selector matches
// all.
func (s podSet) ready(selector map[string]string) map[string]string {
	out := map[string]string{}
	for name, pod := range s {
		if isReady(&pod) && labels.SelectorFromSet(selector).Matches(labels.Set(pod.Labels)) {
			out[name] = pod.Labels[revisionLabel]
		}
	}
	return out
}

// isReady reports whether a pod is to get traffic.
func isReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// readPods of both revisions.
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

// readServices that select any of the pods, in the order of their names.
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

// readEndpoints gives the pods to which a Service sends traffic, with their
// revisions. A pod counts once, however many addresses it has.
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

// lacking is how many pods of a are not in b.
func lacking(a, b map[string]string) int {
	n := 0
	for name := range a {
		if _, ok := b[name]; !ok {
			n++
		}
	}
	return n
}

// shareOf a revision among pods, in parts per 10,000, to the nearest.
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
