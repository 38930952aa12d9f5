package check

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/tally"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload"
)

// maxVersionPods limits the pods of one version that a query names.
const maxVersionPods = 10

// canary checks that a metric can see the canary of a release that is under way. The other checks take all pods
// together, so the stable ones satisfy them. The result is pass without a message if there is nothing to report.
func (c *checker) canary(ctx context.Context, s *source, m v1alpha1.Metric, t metrics.Template) (v1alpha1.CheckResult, string, error) {
	status := &c.Rollout.Status
	needsScrapes := m.Ratio != nil || m.Latency != nil || m.Count != nil || m.Type == v1alpha1.MetricCounters
	if !needsScrapes || s.podsErr != nil || !status.Release.IsAbortable() {
		return pass, "", nil
	}
	canary, err := c.readyPods(ctx, status.Canary.Revision)
	if err != nil {
		return unknown, "", err
	}
	stable, err := c.readyPods(ctx, status.Stable.Revision)
	if err != nil {
		return unknown, "", err
	}

	release := metrics.Request{
		Namespace: c.workload.Namespace, Workload: c.workload.Name, WorkloadKind: c.workload.Kind,
		CanaryPods: namesOf(canary), StablePods: namesOf(stable), Probes: c.workload.Probes, Now: c.Now,
	}
	isUnseen := status.Release.UnseenSince != nil
	unscraped, err := evaluate.ExplainUnscraped(ctx, s.Source.Source, t, release, isUnseen)
	if err != nil {
		return unknown, "", err
	}
	if unscraped != "" {
		result, message := c.unscrapedCanary(canary, unscraped)
		return result, message, nil
	}

	renamed, err := evaluate.ExplainRename(ctx, s.Source.Source, t, m, release)
	if renamed != "" {
		return fail, renamed, nil
	}
	return pass, "", err
}

// unscrapedCanary returns the result for a canary that is not scraped, unlike other pods of the workload. pods are
// sorted by age, and not empty.
func (c *checker) unscrapedCanary(pods []corev1.Pod, why string) (v1alpha1.CheckResult, string) {
	medianAge := c.Now.Sub(pods[len(pods)/2].CreationTimestamp.Time)
	if medianAge < tally.Grace {
		return warn, "the canary has only just started, so try again in two minutes. So far, " + why
	}

	return fail, "the stable pods are scraped, but not the canary. " + why
}

// readyPods returns the oldest ready pods of a revision. Others need not answer a scrape.
func (c *checker) readyPods(ctx context.Context, revision string) ([]corev1.Pod, error) {
	label := workload.HashLabel
	if c.Rollout.Spec.IsStatefulSet() {
		label = appsv1.StatefulSetRevisionLabel
	}
	var list corev1.PodList
	if err := c.cluster.List(ctx, &list, client.InNamespace(c.workload.Namespace), client.MatchingLabels{label: revision}); err != nil {
		return nil, explain.Cannot("list the pods of the release", err)
	}

	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool {
		return !c.workload.Owns(&p) || p.DeletionTimestamp != nil || !objects.IsPodReady(&p)
	})
	slices.SortStableFunc(pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return pods[:min(len(pods), maxVersionPods)], nil
}

func namesOf(pods []corev1.Pod) (names []string) {
	for i := range pods {
		names = append(names, pods[i].Name)
	}
	return names
}
