package framework

import (
	"context"
	"fmt"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// EndpointSlices returns the EndpointSlices of a Service in the shop's namespace.
func (s *Shop) EndpointSlices(ctx context.Context, service string) ([]discoveryv1.EndpointSlice, error) {
	var list discoveryv1.EndpointSliceList
	if err := s.Admin.List(ctx, &list, client.InNamespace(s.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service}); err != nil {
		return nil, fmt.Errorf("cannot list the EndpointSlices of Service %s: %w", service, err)
	}
	return list.Items, nil
}

// ReadyEndpoints returns the pods that a Service's EndpointSlices list as ready. Weir and the proxies
// rely on the slices, which can lag seconds behind the status of a pod or Deployment.
func (s *Shop) ReadyEndpoints(ctx context.Context, service string) (pods []string, err error) {
	list, err := s.EndpointSlices(ctx, service)
	if err != nil {
		return nil, err
	}
	for i := range list {
		for _, e := range list[i].Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) && e.TargetRef != nil {
				pods = append(pods, e.TargetRef.Name)
			}
		}
	}
	return pods, nil
}
