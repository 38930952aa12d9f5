// Package backtest runs analysis templates on past metrics. It either replays a real release, or treats each pod
// in turn as the canary against pods of the same version, so that every failure is a false alarm. It only reads.
package backtest

import (
	"cmp"
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
)

const (
	// maxPods limits the pods that are evaluated. More pods would add little information.
	maxPods = 20
	// maxRuns limits the number of runs, and thus the time and queries that a backtest needs.
	maxRuns = 500
	// minInterval is the usual minimum interval between two evaluations of a run.
	minInterval = 30 * time.Second
)

// Subject is the workload and the templates to test.
type Subject struct {
	Namespace, Workload string
	// Kind is the kind of the workload. It defaults to Deployment.
	Kind string
	// Spec is the Rollout's spec, if there is one.
	Spec *v1alpha1.RolloutSpec
	// Pods is a regular expression for the workload's pod names. The default matches the names that the
	// workload generates.
	Pods string
	// PodLabel and NamespaceLabel are the series labels that identify a pod.
	PodLabel, NamespaceLabel string
	Templates                []metrics.Template
	// Probes lists the probes and scrapes of each pod.
	Probes []metrics.Probe
	// Analysis has the settings of a Rollout.
	Analysis v1alpha1.Analysis

	// calls is set by FindCalls.
	calls *evidence.CallCounters
}

// holds reports whether a verdict is a failure that waits for a user instead of rolling the release back.
func (s Subject) holds(v *metrics.Verdict) bool {
	return s.Kind == v1alpha1.KindStatefulSet && v.Value == v1alpha1.VerdictFail && v.Lone
}

// finder returns a Finder for the workload's pods.
func (s Subject) finder(source metrics.Source) *evaluate.Finder {
	names := cmp.Or(s.Pods, promql.PodsOfKind(s.Kind, s.Workload))
	pods := evaluate.Pods{Namespace: s.Namespace, Names: names, Label: s.PodLabel, NamespaceLabel: s.NamespaceLabel}
	return evaluate.NewFinder(source, pods, s.Templates)
}

// request returns the evaluation request for a release that began at start.
func (s Subject) request(start, now time.Time, canary, stable []string) metrics.Request {
	r := metrics.Request{
		Namespace: s.Namespace, Workload: s.Workload, WorkloadKind: s.Kind, Release: 1, StableRevision: "stable", CanaryRevision: "canary",
		CanaryPods: canary, StablePods: stable, Start: start, StepStart: start, Now: now, Templates: s.Templates, Calls: s.calls, Probes: s.Probes,
	}
	analysis.Configure(&r, &s.Analysis)
	if s.Kind == v1alpha1.KindStatefulSet {
		spec := cmp.Or(s.Spec, &v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: s.Kind}})
		steps := decide.Exposures(spec, int32(len(canary)+len(stable)), v1alpha1.ProviderKubernetes)
		analysis.Step{Start: start, Count: len(steps), Stable: stable, Updated: canary}.Apply(&r)
	}
	return r
}

// Period is the time range of a backtest. It is divided into stretches of Length, starting at From. No
// stretch ends after To.
type Period struct {
	From, To time.Time
	Length   time.Duration
}

// stretch returns the start time of stretch i, counting from 0.
func (p Period) stretch(i int) time.Time { return p.From.Add(time.Duration(i) * p.Length) }

// SelfCompare evaluates each stretch of period as if some of the pods ran a new version. It calls onProgress
// after each stretch.
func SelfCompare(ctx context.Context, source metrics.Source, subject Subject, period Period, onProgress func(done, all int)) (*Report, error) {
	stretches := int(period.To.Sub(period.From) / period.Length)
	report := &Report{
		Workload: subject.Workload, From: period.From, To: period.stretch(stretches), Length: metav1.Duration{Duration: period.Length},
		Metrics: []MetricCount{}, Undecided: []Undecided{}, // Encode as [], not null.
	}
	cached, find := subject.cached(source), subject.finder(source)
	first, err := find.Near(ctx, period.From)
	if err != nil {
		return nil, err
	}
	for i := range stretches {
		start, end := period.stretch(i), period.stretch(i+1)
		last, err := find.Near(ctx, end)
		if err != nil {
			return nil, err
		}
		pods := pickEvenly(sameVersionPods(first, last), maxPods, 0)
		first = last
		cached.advance(start, end, pods)
		canarySets := subject.canarySets(pods, max(1, maxRuns/stretches), i)
		if len(canarySets) == 0 {
			report.Skipped++
		}
		for _, canary := range canarySets {
			if err := report.addRun(ctx, cached, subject, pods, canary); err != nil {
				return nil, err
			}
		}
		onProgress(i+1, stretches)
	}
	report.finish()
	return report, nil
}

// canarySets returns the canary pods for each run, for a limited number of runs. Different values of turn
// select different pods. A run has several canary pods if a gauge needs them.
func (s Subject) canarySets(pods []string, limit, turn int) [][]string {
	size := 1
	if s.has(func(m v1alpha1.Metric) bool { return m.Gauge != nil }) {
		size = judge.FewestCanaries
	}
	if len(pods) <= size {
		return nil // No pods would be left to compare with.
	}
	var canarySets [][]string
	for _, lead := range pickEvenly(pods, limit, turn) {
		i := slices.Index(pods, lead)
		canarySets = append(canarySets, slices.Concat(pods, pods)[i:i+size])
	}
	return canarySets
}

// next returns the offset of a run's next evaluation. The interval grows as the run goes on. A Condition
// metric limits the interval, because it depends only on its latest values and none may be skipped.
func (s Subject) next(lasted, length time.Duration) time.Duration {
	pause := max(minInterval, (lasted / 20).Truncate(time.Second))
	for _, t := range s.Templates {
		for _, m := range t.Spec.Metrics {
			if m.Condition != nil {
				pause = min(pause, max(m.Condition.Interval.Or(minInterval), minInterval/3))
			}
		}
	}
	return min(lasted+pause, length)
}

// mayRecover reports whether a later evaluation may lack a failure or notice of an earlier one.
func (s Subject) mayRecover() bool {
	return s.has(func(m v1alpha1.Metric) bool {
		return m.Condition != nil || m.Neighbors != nil || m.Ratio != nil && m.Ratio.By != nil || m.Latency != nil && m.Latency.By != nil
	})
}

// has reports whether any metric satisfies f.
func (s Subject) has(f func(v1alpha1.Metric) bool) bool {
	return slices.ContainsFunc(s.Templates, func(t metrics.Template) bool {
		return slices.ContainsFunc(t.Spec.Metrics, f)
	})
}

func evaluator(source *cachingSource) *evaluate.Evaluator {
	return evaluate.NewSequential(func(context.Context, string) (metrics.Source, error) { return source.forAnalysis(), nil })
}
