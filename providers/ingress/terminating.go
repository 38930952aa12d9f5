package ingress

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/providers"
)

// hasTerminating reports whether a pod of the canary is terminating and still passes its readiness
// probe. Traefik 3.7.1 sends requests to such pods. If the user's Service selected them again at
// the end of a rollback, users would meet the failed version once more.
func hasTerminating(ctx context.Context, reader client.Reader, target providers.Target) (bool, error) {
	for _, pair := range target.Pairs {
		var list discoveryv1.EndpointSliceList
		if err := reader.List(ctx, &list, client.InNamespace(target.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: pair.Canary}); err != nil {
			return false, fmt.Errorf("cannot list the endpoints of Service %q: %w", pair.Canary, err)
		}
		for _, slice := range list.Items {
			for _, e := range slice.Endpoints {
				if ptr.Deref(e.Conditions.Terminating, false) && ptr.Deref(e.Conditions.Serving, true) {
					return true, nil
				}
			}
		}
	}
	return target.RollingBack != "" && hasTerminatingPod(ctx, reader, target), nil
}

// hasTerminatingPod is like hasTerminating, but reads the pods. If the controller is slow, a rollback points the
// canary's Services at the stable pods, and no EndpointSlice lists the canary any more.
func hasTerminatingPod(ctx context.Context, reader client.Reader, target providers.Target) bool {
	var pods corev1.PodList
	if reader.List(ctx, &pods, client.InNamespace(target.Namespace), client.MatchingLabels{appsv1.DefaultDeploymentUniqueLabelKey: target.RollingBack}) != nil {
		return false // A rollback must work without access to pods.
	}
	return slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool {
		return p.DeletionTimestamp != nil && objects.IsPodReady(&p)
	})
}
