package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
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
func readPodShare(ctx context.Context, c client.Client, namespace string, pods podSet, canary string) (podShare, error) {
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
			share.late = "Service " + s.Name + " is still catching up with pods that have started or stopped"
		}
	}
	return share, nil
}

// ready maps each ready pod that matches selector to its revision. A nil selector matches all pods.
func (s podSet) ready(selector map[string]string) map[string]string {
	out := map[string]string{}
	for name, pod := range s {
		if IsReady(pod) && labels.SelectorFromSet(selector).Matches(labels.Set(pod.Labels)) {
			out[name] = pod.Labels[revisionLabel]
		}
	}
	return out
}

// readServices returns the user's Services that select any of the pods, sorted by name.
func readServices(ctx context.Context, c client.Client, namespace string, pods podSet) ([]corev1.Service, error) {
	var list corev1.ServiceList
	if err := c.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("cannot list Services: %w", err)
	}
	out := slices.DeleteFunc(list.Items, func(s corev1.Service) bool {
		return s.Labels[v1alpha1.ManagedLabel] != "" || !pods.hasPodOf(&s)
	})
	slices.SortFunc(out, func(a, b corev1.Service) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// hasPodOf reports whether a Service selects one of the pods.
func (s podSet) hasPodOf(service *corev1.Service) bool {
	for _, pod := range s {
		if objects.Selects(service, pod.Labels) {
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
			serves := ptr.Deref(e.Conditions.Ready, true) && !ptr.Deref(e.Conditions.Terminating, false)
			if e.TargetRef == nil || e.TargetRef.Kind != "Pod" || !serves {
				continue
			}
			if pod, ok := pods[e.TargetRef.Name]; ok {
				out[pod.Name] = pod.Labels[revisionLabel]
			}
		}
	}
	return out, nil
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

// splitByPods describes the canary's share of the ready pods behind the workload's Services, or returns "" if a
// route splits the traffic. Unlike the status, it reads the EndpointSlices, which the data plane follows.
func (p *Pods) splitByPods(ctx context.Context, c client.Client, r *v1alpha1.Rollout) (string, error) {
	status := &r.Status
	byPods := status.Traffic.Provider == v1alpha1.ProviderKubernetes || status.Traffic.Provider == v1alpha1.ProviderService
	if !byPods || !status.Release.Stage.UnderWay() {
		return "", nil
	}
	share, err := readPodShare(ctx, c, r.Namespace, p.named(status.Stable.Revision, status.Canary.Revision), status.Canary.Revision)
	if err != nil {
		return "", fmt.Errorf("cannot tell the canary's share of the pods: %w", err)
	}
	if status.Traffic.Provider == v1alpha1.ProviderService {
		share.services = status.Traffic.Services // Other Services select only the stable version.
	}
	text := "The canary has " + v1alpha1.FormatWeight(share.weight) + " of the ready pods"
	if len(share.services) > 0 {
		text += " behind Service " + strings.Join(share.services, ", ")
	}
	if share.late != "" {
		text += ", but " + share.late
	}
	return text, nil
}

// splitByIngress describes the canary weight of a release's Ingresses. It returns "" for other routes.
func splitByIngress(status *v1alpha1.RolloutStatus) string {
	x := status.Exposure
	if status.Traffic.Provider != v1alpha1.ProviderIngress || !status.Release.Stage.UnderWay() || x.Configured == "" {
		return ""
	}
	if status.Record.Capacity == v1alpha1.CapacityReplace && status.Release.Stage == v1alpha1.StagePromoting {
		return "" // The share follows the pods.
	}
	state := "applied"
	switch ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); {
	case ready != nil && ready.Reason == v1alpha1.ReasonUnsupported:
		state = "not confirmed by the Ingress controller"
	case x.Accepted == "unknown" && status.Traffic.LoadBalancer != "":
		state = "not confirmed by the load balancer"
	case x.Accepted != x.Configured:
		state = "waiting for the Ingress controller to apply it"
	}
	return fmt.Sprintf("%s %s, %s", strings.Join(status.Traffic.Routes, " and "), x.Configured, state)
}
