package curves

import (
	"cmp"
	"context"
	"errors"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/rollout/analysis"
)

// errNoStep means that the series of a StatefulSet's pods cannot be attributed to a version now.
var errNoStep = errors.New("a StatefulSet's metrics are plotted only during a step, once its pods are available")

// step returns the request for the current step of a StatefulSet.
func (r *Reader) step(ctx context.Context, source Prometheus, rollout *v1alpha1.Rollout, templates []metrics.Template) (metrics.Request, error) {
	request := analysis.Subject(rollout, templates)
	if release := &rollout.Status.Release; !release.Stage.GoesUp() || release.VerifiedAt == nil {
		return request, errNoStep
	}
	pods, err := r.list(ctx, appsv1.ControllerRevisionHashLabelKey, &request)
	if err != nil {
		lives, findErr := evaluate.NewFinder(source, evaluate.Pods{
			Namespace: request.Namespace, Names: promql.PodsOfKind(v1alpha1.KindStatefulSet, request.Workload),
			Label: source.PodLabel, NamespaceLabel: source.NamespaceLabel,
		}, templates).Near(ctx, metrics.CompleteUntil(source.Source, r.now()))
		if findErr != nil {
			return request, r.sources.advise(findErr)
		}
		if pods = byOrdinal(lives, &rollout.Status); pods == nil {
			return request, err
		}
	}
	stable, updated := namesOf(pods)
	probes := request.Probes
	request, ok := analysis.NewRequest(rollout, templates, analysis.Observation{Replicas: rollout.Status.Record.Replicas, StablePods: stable, CanaryPods: updated})
	if !ok {
		return request, errNoStep
	}
	request.Now, request.Probes = r.now(), probes
	return request, nil
}

// byOrdinal takes the pods with the highest ordinals as updated. It returns nil unless lives has as many pods as the status.
func byOrdinal(lives evaluate.Lives, status *v1alpha1.RolloutStatus) []pod {
	if len(lives) != int(status.Stable.Replicas+status.Canary.Replicas) {
		return nil
	}
	var pods []pod
	for name := range lives {
		pods = append(pods, pod{name: name})
	}
	slices.SortFunc(pods, func(a, b pod) int { return cmp.Or(len(a.name)-len(b.name), cmp.Compare(a.name, b.name)) })
	for i := range pods {
		pods[i].isCanary = i >= int(status.Stable.Replicas)
	}
	return pods
}
