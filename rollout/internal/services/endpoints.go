package services

import (
	"context"
	"fmt"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// sliceManager identifies the slices of the EndpointSlice controller. Slices from other managers do not
// show whether a pin is applied.
const sliceManager = "endpointslice-controller.k8s.io"

// EndpointSlices maps Service names to their EndpointSlices.
type EndpointSlices map[string][]discoveryv1.EndpointSlice

// endpointSlices reads the EndpointSlices of the named Services. The cache has them only for releases in
// progress and for preview Services.
func (w *Workload) endpointSlices(ctx context.Context, reader client.Reader, names []string) (EndpointSlices, error) {
	if len(names) == 0 {
		return nil, nil
	}
	ofServices, err := labels.NewRequirement(discoveryv1.LabelServiceName, selection.In, names)
	if err != nil {
		return nil, fmt.Errorf("cannot select EndpointSlices: %w", err)
	}
	selector := labels.NewSelector().Add(*ofServices)
	list := &discoveryv1.EndpointSliceList{}
	if err := reader.List(ctx, list, client.InNamespace(w.Rollout.Namespace), client.MatchingLabelsSelector{Selector: selector}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list EndpointSlices of %v: %w", names, err)
	}
	byService := EndpointSlices{}
	for _, slice := range list.Items {
		if slice.Labels[discoveryv1.LabelManagedBy] == sliceManager {
			name := slice.Labels[discoveryv1.LabelServiceName]
			byService[name] = append(byService[name], slice)
		}
	}
	return byService, nil
}

// slicesOf returns the EndpointSlices of the named Services from Reads, or else from the API server.
func (c *Client) slicesOf(ctx context.Context, names []string) (EndpointSlices, error) {
	byService := EndpointSlices{}
	for _, name := range names {
		read, ok := c.Reads[name]
		if !ok {
			return c.endpointSlices(ctx, c.Reader, names)
		}
		byService[name] = read.slices
	}
	return byService, nil
}

// appliedPin returns the pin that the EndpointSlice controller has applied, or "" if the slices disagree. A
// pin may change no endpoint, but the controller also copies the Service's labels to the slices, which
// proves that it has seen the change.
func appliedPin(endpointSlices []discoveryv1.EndpointSlice) string {
	if len(endpointSlices) == 0 {
		return ""
	}
	first := endpointSlices[0].Labels[v1alpha1.PinLabel]
	for _, slice := range endpointSlices[1:] {
		if slice.Labels[v1alpha1.PinLabel] != first {
			return ""
		}
	}
	if first == v1alpha1.PinOff {
		return "" // A user has unpinned the Service.
	}
	return first
}

// countReady counts the ready canary pods behind a Service. It counts pods because a dual-stack pod has
// two addresses.
func (w *Workload) countReady(fact *decide.Backend, endpointSlices []discoveryv1.EndpointSlice) {
	canary := w.Rollout.Status.Canary.Revision
	if canary == "" {
		return
	}
	ready := readyPods(endpointSlices)
	if !w.Live && fact.Revision == canary && fact.Seen == canary {
		fact.ReadyCanary = int32(len(ready)) // The cache has no pods, but the selector matches only the canary.
	}
	for i := range w.Pods {
		if _, ok := ready[w.Pods[i].UID]; ok && w.Pods[i].Labels[w.RevisionLabel] == canary {
			fact.ReadyCanary++
		}
	}
}

// readyPods returns the names of the pods behind ready endpoints, by UID.
func readyPods(endpointSlices []discoveryv1.EndpointSlice) map[types.UID]string {
	pods := map[types.UID]string{}
	for i := range endpointSlices {
		for _, e := range endpointSlices[i].Endpoints {
			ready := e.Conditions.Ready == nil || *e.Conditions.Ready
			if ready && e.TargetRef != nil && e.TargetRef.Kind == "Pod" {
				pods[e.TargetRef.UID] = e.TargetRef.Name
			}
		}
	}
	return pods
}

// CanaryEndpoints reads the EndpointSlices of the canary Services that the routes use.
func (c *Client) CanaryEndpoints(ctx context.Context) (EndpointSlices, error) {
	names := make([]string, 0, len(c.Routed))
	for _, service := range c.Routed {
		names = append(names, CanaryName(service))
	}
	return c.slicesOf(ctx, names)
}

// CheckCanaryEndpoints checks that the canary Service of each named Service has a ready canary pod.
func (w *Workload) CheckCanaryEndpoints(names []string, slicesOf EndpointSlices) error {
	for _, service := range names {
		name, canary := CanaryName(service), decide.Backend{}
		w.countReady(&canary, slicesOf[name])
		// The pin label proves that the endpoints belong to Weir's Service.
		if canary.ReadyCanary == 0 || appliedPin(slicesOf[name]) != w.Rollout.Status.Canary.Revision {
			return fence.Unmet("Service %q has no ready endpoint", name)
		}
	}
	return nil
}
