package workload

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// ServiceProblems makes the reconciler's checks of the listed Services before the first release of a Deployment
// with the given pod template. behind names the backends of the routes.
//
// Deprecated: Use [github.com/weir-dev/weir/rollout.Preflight], which makes all checks.
func ServiceProblems(ctx context.Context, reader client.Reader, rollout *v1alpha1.Rollout, pod *corev1.PodTemplateSpec,
	listed map[string]*corev1.Service, behind []string,
) ([]decide.Problem, error) {
	observer := &services.Observer{
		Workload: (&snapshot{rollout: rollout, live: true, selector: labels.SelectorFromSet(pod.Labels)}).describe(),
		Reader:   reader, Cache: reader, Services: listed, Missed: lru.New(len(listed)), Now: time.Now,
		Sharer: func(context.Context, labels.Set) (string, error) { return "", nil }, // No problem depends on it.
	}
	observer.Template = pod
	found, err := observer.Observe(ctx, behind)
	if err != nil {
		return nil, err
	}
	return observer.Problems(found), nil
}
