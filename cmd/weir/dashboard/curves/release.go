package curves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/tally"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/workload"
)

// maxPodLookups limits the pod lookups per refresh. A long release is therefore only sampled.
const maxPodLookups = 30

// release is the cache entry for one release. Reader.mu guards the first group of fields. The
// running refresh owns the second.
type release struct {
	answer     Answer
	used       time.Time
	refreshing bool
	// next is when a refresh is due. If the status names other thresholds, it is due at earliest.
	next, earliest time.Time
	thresholds     map[string]string

	// lives holds the pod lifetimes found so far. until is the end of the searched range.
	lives evaluate.Lives
	until time.Time
}

// isMeasured reports whether r has an analysis and a release that is in progress or rolled back.
func isMeasured(r *v1alpha1.Rollout) bool {
	stage := r.Status.Release.Stage
	return r.Spec.Analysis != nil && r.Status.Release.StartTime != nil && (stage.UnderWay() || stage == v1alpha1.StageAborted)
}

// end returns the end time of the release, or now if it has not ended.
func end(r *v1alpha1.Rollout, now time.Time) time.Time {
	if h := r.Status.History; !r.Status.Release.Stage.UnderWay() && len(h) > 0 && h[0].Number == r.Status.Release.Number && h[0].EndTime != nil {
		return h[0].EndTime.Time
	}
	return now
}

// read returns a curve for each metric of a release. Those that are never plotted come last.
func (r *Reader) read(ctx context.Context, known *release, rollout *v1alpha1.Rollout) ([]evaluate.Curve, error) {
	templates, problems, err := r.catalog.Resolve(ctx, rollout)
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read the analysis templates: %w", err)
	case len(problems) > 0:
		return nil, errors.New(problems[0].Message)
	case len(templates) == 0:
		return nil, errors.New("the analysis has no template")
	}
	templates, others := plottable(templates)
	if len(templates) == 0 {
		return others, nil
	}
	curves, err := r.query(ctx, known, rollout, templates)
	return append(curves, others...), err
}

// plottable returns the templates with only the metrics that have a plot, and an empty curve for each other
// metric. Only the controller has the credentials and the request budget for sources other than Prometheus.
func plottable(templates []metrics.Template) (kept []metrics.Template, others []evaluate.Curve) {
	for _, t := range templates {
		all := t.Spec.Metrics
		t.Spec.Metrics = nil
		for _, m := range all {
			switch {
			case m.Type == v1alpha1.MetricNeighbors:
				others = append(others, evaluate.Curve{Name: m.Name, Missing: "calls to neighbors are not plotted: see the evidence"})
			case m.Type == v1alpha1.MetricCounters:
				others = append(others, evaluate.Curve{Name: m.Name, Missing: "counters are not plotted: see the evidence"})
			case metrics.SourceType(m) != v1alpha1.SourcePrometheus:
				others = append(others, evaluate.Curve{Name: m.Name, Missing: "only metrics from Prometheus are plotted: see the evidence"})
			default:
				t.Spec.Metrics = append(t.Spec.Metrics, m)
			}
		}
		if len(t.Spec.Metrics) > 0 {
			kept = append(kept, t)
		}
	}
	return kept, others
}

// query reads curves from Prometheus, using the same request as the controller.
func (r *Reader) query(ctx context.Context, known *release, rollout *v1alpha1.Rollout, templates []metrics.Template) ([]evaluate.Curve, error) {
	source, err := r.sources.find(ctx, templates[0].Spec.MetricSourceName)
	if err != nil {
		return nil, err
	}
	var request metrics.Request
	if rollout.Spec.IsStatefulSet() {
		request, err = r.step(ctx, source, rollout, templates)
	} else if request, err = r.request(ctx, source, rollout, templates); err == nil {
		err = r.sources.advise(r.name(ctx, known, source, &request))
	}
	if err != nil {
		return nil, err
	}
	for _, g := range rollout.Status.Release.Gates {
		request.Holding = append(request.Holding, g.Findings...)
	}
	return r.evaluator.CurvesAt(ctx, request, evaluate.Thresholds(rollout.Status.Analysis.Metrics))
}

// request returns the request for a Deployment's release, without its pods.
func (r *Reader) request(ctx context.Context, source Prometheus, rollout *v1alpha1.Rollout, templates []metrics.Template) (metrics.Request, error) {
	status := &rollout.Status
	routing, unread := (&discovery.Cluster{Client: r.client}).Recorded(ctx, rollout)
	request, _ := analysis.NewRequest(rollout, templates, analysis.Observation{
		Replicas: cmp.Or(status.Record.Replicas, status.Stable.Replicas), Services: routing.Pairs, IsRouted: len(routing.Pairs) > 0, IsSticky: routing.Sticky,
	})
	request.CanaryRevision, request.Now = cmp.Or(request.CanaryRevision, status.Release.FailedRevision), end(rollout, r.now())
	if request.StepStart.IsZero() && status.Analysis.Verdict == v1alpha1.VerdictFail {
		request.StepStart = request.Start // Some failures, such as refusals, are only looked for during a step.
	}
	i := slices.IndexFunc(templates, func(t metrics.Template) bool { return slices.ContainsFunc(t.Spec.Metrics, metrics.UsesRequestSignal) })
	if i < 0 {
		return request, nil
	}
	// With --prometheus, the user need not be allowed to read the MetricSource. A mesh's curves work without it.
	object, _, _ := analysis.FindSource(ctx, r.client, templates[i].Spec.MetricSourceName)
	counters, err := routing.FindCounters(ctx, source.Source, object, request.Now)
	if request.Requests = counters; counters == nil && cmp.Or(err, unread) != nil {
		return request, fmt.Errorf("cannot find what counts the requests: %w", cmp.Or(r.sources.advise(err), unread))
	}
	return request, nil
}

// name adds the pod names of both versions to request, including deleted pods.
func (r *Reader) name(ctx context.Context, known *release, source Prometheus, request *metrics.Request) error {
	canary := workload.PodNamePrefix(request.Workload, request.CanaryRevision)
	stable := workload.PodNamePrefix(request.Workload, request.StableRevision)
	finder := evaluate.NewFinder(source, evaluate.Pods{
		Namespace: request.Namespace, Names: "(" + regexp.QuoteMeta(canary) + "|" + regexp.QuoteMeta(stable) + ")[a-z0-9]+",
		Label: source.PodLabel, NamespaceLabel: source.NamespaceLabel,
	}, request.Templates)
	until := metrics.CompleteUntil(source.Source, request.Now)
	if err := known.follow(ctx, finder, request.Start, until); err != nil {
		return err
	}
	pods, err := r.list(ctx, appsv1.DefaultDeploymentUniqueLabelKey, request)
	for name, life := range known.lives {
		// Truncated name prefixes can be equal. Deleted pods then have no known version and are skipped.
		if canary != stable && !slices.ContainsFunc(pods, func(p pod) bool { return p.name == name }) {
			isGone := err == nil || until.Sub(life[1]) > evaluate.Lately
			pods = append(pods, pod{name: name, born: life[0], isGone: isGone, isCanary: strings.HasPrefix(name, canary)})
		}
	}
	request.StablePods, request.CanaryPods = namesOf(pods)
	return nil
}

// namesOf returns the names of each version's pods, in order.
func namesOf(pods []pod) (stable, canary []string) {
	slices.SortFunc(pods, pod.compare)
	for _, p := range pods {
		if p.isCanary {
			canary = append(canary, p.name)
		} else {
			stable = append(stable, p.name)
		}
	}
	return stable, canary
}

// follow extends the known pod lifetimes up to now.
func (k *release) follow(ctx context.Context, finder *evaluate.Finder, start, now time.Time) error {
	if k.lives == nil {
		k.lives, k.until = evaluate.Lives{}, start.Add(-evaluate.Lately)
	}
	step := max(evaluate.Lately, now.Sub(k.until)/maxPodLookups)
	for k.until.Before(now) {
		at := tally.Earlier(k.until.Add(step), now)
		found, err := finder.Near(ctx, at)
		if err != nil {
			return err
		}
		for pod, life := range found {
			k.lives.Add(pod, life[0], life[1])
		}
		k.until = at
	}
	return nil
}

// pod is a canary or stable pod.
type pod struct {
	name             string
	born             time.Time
	isGone, isCanary bool
}

// compare orders existing pods first, then oldest first. This matches the controller, which evaluates
// only the first pods of a large workload.
func (p pod) compare(other pod) int {
	rank := map[bool]int{true: 1}
	return cmp.Or(rank[p.isGone]-rank[other.isGone], p.born.Compare(other.born), cmp.Compare(p.name, other.name))
}

// list returns the existing pods. If it fails, the caller falls back to the pods found in the metrics.
// It also sets request.Probes.
func (r *Reader) list(ctx context.Context, revisionLabel string, request *metrics.Request) ([]pod, error) {
	request.Probes = probes.Default()
	of, err := labels.NewRequirement(revisionLabel, selection.In, []string{request.CanaryRevision, request.StableRevision})
	if err != nil {
		return nil, fmt.Errorf("cannot select pods: %w", err)
	}
	list := &corev1.PodList{}
	if err := r.client.List(ctx, list, client.InNamespace(request.Namespace), client.MatchingLabelsSelector{Selector: labels.NewSelector().Add(*of)}); err != nil {
		return nil, fmt.Errorf("cannot list pods: %w", err)
	}
	pods := make([]pod, len(list.Items))
	for i := range list.Items {
		p := &list.Items[i]
		pods[i] = pod{name: p.Name, born: p.CreationTimestamp.Time, isCanary: p.Labels[revisionLabel] == request.CanaryRevision}
		if i == 0 || pods[i].isCanary {
			request.Probes = probes.OfPod(p)
		}
	}
	return pods, nil
}
