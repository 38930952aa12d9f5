package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/steps"
)

// weirName is the name of Weir with its default settings.
const weirName = "Weir"

// provider carries the traffic of the simulated services.
const provider = v1alpha1.ProviderIstio

// callCounters selects the series of the pods' proxies.
var callCounters = istio.CallCounters()

// weir simulates a Rollout with the real packages: decide supplies the steps, evaluate judges the
// scrapes, and gate ends each step. There is no cluster, so pods and weights change instantly, except
// that a second canary pod takes startTime.
type weir struct {
	name     string
	steps    []v1alpha1.Step
	analysis v1alpha1.Analysis
	capacity *v1alpha1.Capacity
	// watches is true if the analysis continues after the promotion.
	watches bool
	// metrics, if set, replaces the metrics of the scenario.
	metrics []v1alpha1.Metric
	// usesInit is true if the Rollout has the steps and the Counters metric that init prints.
	usesInit bool
}

// startTime is how long a second pod takes to start.
const startTime = 2 * synthetic.Interval

// Name implements controller.
func (w weir) Name() string { return w.name }

// Release implements controller.
func (w weir) Release(r *release) {
	source := newSource(r)
	if source.proxies != nil {
		defer source.proxies.recycle()
	}
	a := newAttempt(w, r, source)
	for a.runSteps(); r.rollback > 0 && a.awaitOutage(); a.runSteps() {
		r.rollback, r.repeated = 0, true
		history := slices.Insert(a.rollout.Status.History, 0, v1alpha1.HistoryEntry{Revision: canaryName, Outage: true, Brief: a.rollout.Status.Release.Recheck.Brief})
		a = newAttempt(w, r, source)
		a.rollout.Status.History = history
	}
	if r.promotion > 0 && w.watches {
		a.watch()
	}
}

// attempt is one release of a Rollout.
type attempt struct {
	*release
	rollout   *v1alpha1.Rollout
	replicas  int32
	source    *source
	evaluator *evaluate.Evaluator
	templates []metrics.Template
	// pods is the number of canary pods.
	pods int32
}

func newAttempt(w weir, r *release, source *source) *attempt {
	a := &attempt{
		release: r, source: source, replicas: int32(r.Scenario().StablePods), templates: templatesOf(r.Scenario()),
		evaluator: evaluate.NewSequential(func(context.Context, string) (metrics.Source, error) { return source, nil }),
		rollout: &v1alpha1.Rollout{
			Spec: v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Name: "web"}, Steps: w.steps, Analysis: &w.analysis, Capacity: w.capacity},
			Status: v1alpha1.RolloutStatus{
				Stable: v1alpha1.RevisionStatus{Revision: stableName}, Canary: v1alpha1.RevisionStatus{Revision: canaryName},
				Release: v1alpha1.ReleaseStatus{Number: 1, Stage: v1alpha1.StageProgressing, StartTime: &metav1.Time{Time: epoch.Add(r.at)}},
				Traffic: v1alpha1.TrafficStatus{Provider: provider, Services: []string{stableName}},
			},
		},
	}
	if w.metrics != nil {
		a.templates[0].Spec.Metrics = w.metrics
	}
	a.rollout.Status.Record.Capacity = a.rollout.Spec.CapacityType()
	if r.Scenario().Shards != nil {
		a.rollout.Spec.WorkloadRef.Kind, a.rollout.Status.Record.Replicas = v1alpha1.KindStatefulSet, a.replicas
	}
	if r.Scenario().Shards != nil || r.Scenario().Traffic.IsPlain() {
		a.rollout.Status.Traffic = v1alpha1.TrafficStatus{Provider: v1alpha1.ProviderKubernetes}
	}
	if w.usesInit {
		a.applyInit()
	}
	return a
}

// applyInit fits the steps to a service with a route, and adds a Counters metric that may hold the release.
func (a *attempt) applyInit() {
	spec, template := &a.rollout.Spec, &a.templates[0].Spec
	spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "VirtualService"}}}
	spec.Steps, _ = steps.Fit(spec, a.replicas, a.Scenario().Rate)
	template.Metrics = append(template.Metrics, v1alpha1.Metric{Name: "counters", Type: v1alpha1.MetricCounters})
	a.rollout.Status.PromotedCounters = []v1alpha1.CanaryCounters{{}}
}

func (a *attempt) now() time.Time { return epoch.Add(a.at) }

// runSteps runs the steps in order and promotes the canary if all of them pass.
func (a *attempt) runSteps() {
	status := &a.rollout.Status
	a.steps = nil
	for i, exposure := range decide.Exposures(&a.rollout.Spec, a.replicas, a.rollout.Status.Traffic.Provider) {
		began := a.at
		status.Release.StepIndex, status.Release.VerifiedAt, status.Release.Gates = int32(i), new(metav1.NewMicroTime(a.now())), nil
		status.Record.DesiredWeight = exposure.Weight
		a.expose(exposure.Pods)
		if !a.awaitStep() {
			return
		}
		a.steps = append(a.steps, a.at-began)
	}
	a.promote()
}

// expose applies the step's weight and scales the canary to at least the given number of pods.
func (a *attempt) expose(pods int32) {
	a.restart(a.pods, pods)
	a.pods = max(a.pods, pods)
	weight := float64(a.rollout.Status.Record.DesiredWeight) / float64(v1alpha1.FullWeight)
	if a.Scenario().Traffic.IsPlain() { // The stable pods serve until the promotion.
		weight = float64(a.pods) / float64(a.pods+a.replicas)
	}
	a.SetWeight(weight, int(a.pods))
}

// restart restarts the pods of a StatefulSet by which two sizes of the canary differ.
func (a *attempt) restart(smaller, larger int32) {
	if a.rollout.Spec.IsStatefulSet() {
		a.source.restart(podNames(stableName, a.replicas-smaller)[a.replicas-larger:])
	}
}

// awaitStep evaluates each scrape until the step ends, and reports whether the step passed.
func (a *attempt) awaitStep() bool {
	status := &a.rollout.Status.Release
	for a.next() {
		a.source.record(a.release)
		v := a.evaluate(a.subject())
		a.verdict = fmt.Sprintf("%s in step %d, %s", v.Step, status.StepIndex+1, v.Message)
		if v.Doubt != "" || v.Lone && v.Value == v1alpha1.VerdictFail && a.rollout.Spec.IsStatefulSet() {
			return false // A user decides.
		}
		isDeferred := a.awaitsSecondPod(v)
		if v.Value == v1alpha1.VerdictFail && !isDeferred {
			a.rollback, status.Recheck = a.at, gate.RecheckAfter(len(a.rollout.Status.History), &v, a.now())
			return false
		}
		step := gate.Step{Terms: decide.Terms(a.rollout, a.replicas, a.rollout.Status.Traffic.Provider), Now: a.now(), Since: status.VerifiedAt.Time, Recorded: status.Gates, Verdict: &v}
		gates := step.Evaluate().Gates
		status.Gates = gate.Statuses(gates)
		switch first := slices.IndexFunc(gates, func(g gate.Gate) bool { return g.State != v1alpha1.GatePassed }); {
		case isDeferred:
		case first < 0:
			a.unproven = a.unproven || gate.Analysis(gates).IsUnproven()
			return true
		case gates[first].Wait.Reason == gate.WaitTimedOut:
			return false
		}
	}
	return false
}

// awaitsSecondPod starts a second canary pod if the verdict calls for it, and reports whether a rollback
// must wait for that pod's results.
func (a *attempt) awaitsSecondPod(v metrics.Verdict) bool {
	status := &a.rollout.Status.Release
	if v.Lone && status.SecondPodAt == nil && a.replicas > 1 && !a.rollout.Spec.IsStatefulSet() {
		status.SecondPodAt, a.secondPod = new(metav1.NewMicroTime(a.now())), true
	}
	if status.SecondPodAt == nil {
		return false
	}
	waited := a.now().Sub(status.SecondPodAt.Time)
	if waited >= startTime {
		a.expose(2)
	}
	return v.Lone && v.Value == v1alpha1.VerdictFail && waited < decide.SecondPodTime
}

// awaitOutage returns all traffic to the stable version and runs the recheck, if the failure calls for
// one. It reports whether the failure counts as an outage that is over.
func (a *attempt) awaitOutage() bool {
	recheck := &a.rollout.Status.Release.Recheck
	subject, ok := analysis.StableSubject(a.rollout, a.templates)
	subject.CanaryPods = podNames(stableName, a.replicas)
	a.SetWeight(0, 0)
	a.restart(0, a.pods)
	a.source.restart(podNames(canaryName, a.pods)) // Another attempt has new pods.
	for ok && (recheck.Outage != "" || a.at < a.rollback+gate.RecheckTime) && a.next() {
		a.source.record(a.release)
		v := a.evaluate(subject)
		if recheck.Outage != "" && gate.HasRecovered(&v) || gate.EndedOutage(*recheck, &v, a.now()) != "" {
			return true
		}
		recheck.Outage = cmp.Or(recheck.Outage, gate.Outage(*recheck, &v))
		recheck.Brief = recheck.Brief && recheck.Outage == ""
	}
	return false
}

// watch analyzes the promoted version until it degrades or the watch period ends.
func (a *attempt) watch() {
	status := &a.rollout.Status
	status.Stable, status.Release.Watch.StartTime = status.Canary, new(metav1.NewMicroTime(a.now()))
	subject, _ := analysis.StableSubject(a.rollout, a.templates)
	subject.CanaryPods = podNames(canaryName, a.replicas)
	in := decide.Input{Rollout: a.rollout, FindsLeaks: analysis.FindsLeaks(a.templates)}
	for a.report == 0 && a.at < a.promotion+in.WatchDuration() && a.next() {
		a.source.record(a.release)
		if v := a.evaluate(subject); v.FailedDecline() != nil {
			a.report = a.at - a.promotion
		}
	}
}

// subject returns the analysis request that the controller would make.
func (a *attempt) subject() metrics.Request {
	if a.rollout.Spec.IsStatefulSet() {
		pods, partition := podNames(stableName, a.replicas), a.replicas-a.pods
		subject, _ := analysis.StepSubject(a.rollout, a.templates, pods[:partition], pods[partition:])
		subject.NextWeight = decide.WeightAfter(a.rollout, a.replicas, a.rollout.Status.Traffic.Provider)
		return subject
	}
	subject := analysis.Subject(a.rollout, a.templates)
	subject.NextWeight = decide.WeightAfter(a.rollout, a.replicas, a.rollout.Status.Traffic.Provider)
	subject.StablePods, subject.CanaryPods = podNames(stableName, a.replicas), podNames(canaryName, a.pods)
	subject.CanAddPod = decide.CanAddPod(&a.rollout.Spec, a.replicas, a.rollout.Status.Traffic.Provider)
	switch traffic := a.Scenario().Traffic; {
	case traffic.IsPlain():
		return subject
	case traffic.IsSticky():
		subject.SessionWeight = decide.AllowedWeight(&a.rollout.Status)
	default:
		subject.Weight = decide.AllowedWeight(&a.rollout.Status)
	}
	subject.StableServices, subject.CanaryServices = []string{stableName}, []string{canaryName}
	return subject
}

// evaluate returns the verdict on subject at the current simulated time.
func (a *attempt) evaluate(subject metrics.Request) metrics.Verdict {
	subject.Now, subject.Requests = a.now(), meshCounters(a.Scenario())
	subject.Calls, subject.Probes = &callCounters, probesOf(a.Scenario())
	v, err := a.evaluator.Evaluate(context.Background(), subject)
	if err != nil {
		panic(err) // Only a canceled context is an error.
	}
	v.StepStart = subject.StepStart
	for _, n := range v.Notices {
		if a.Scenario().Calls != nil {
			a.recordNotice(n)
		}
	}
	return v
}

func podNames(version string, pods int32) []string {
	names := make([]string, pods)
	for i := range names {
		names[i] = podName(version, i)
	}
	return names
}

// signals is the number of metrics that a mesh provides: errors and latency. They come first.
const signals = 2

// selectorsOf returns the selectors for a metric's failed and total requests.
func selectorsOf(metric int) (bad, total v1alpha1.Selector) {
	total = v1alpha1.Selector(metricName(metric))
	return total + `{code=~"5.."}`, total
}

// templatesOf returns an analysis template with the scenario's metrics.
func templatesOf(s synthetic.Scenario) []metrics.Template {
	list := make([]v1alpha1.Metric, s.Metrics)
	var by *v1alpha1.LabelNames
	if s.Endpoints != nil {
		by = &v1alpha1.LabelNames{routeLabel}
	}
	for i := range list {
		m, isSignal := &list[i], s.Mesh && i < signals
		bad, total := selectorsOf(i)
		switch m.Name = metricName(i); {
		case s.Calls != nil:
			m.Type, m.Neighbors = v1alpha1.MetricNeighbors, &v1alpha1.NeighborsMetric{Signal: v1alpha1.SignalCalls}
		case s.BucketsOf(i) == synthetic.NoBuckets && isSignal:
			m.Type, m.Ratio = v1alpha1.MetricRatio, &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}
		case s.BucketsOf(i) == synthetic.NoBuckets:
			m.Type, m.Ratio = v1alpha1.MetricRatio, &v1alpha1.RatioMetric{Bad: bad, Total: total, By: by}
			if s.App != nil {
				m.Ratio.Refused, m.Ratio.Active = total+`{code=~"4.."}`, activeName
			}
		case isSignal:
			m.Type, m.Latency = v1alpha1.MetricLatency, &v1alpha1.LatencyMetric{Signal: v1alpha1.SignalRequestDuration}
		default:
			m.Type, m.Latency = v1alpha1.MetricLatency, &v1alpha1.LatencyMetric{Histogram: total, By: by}
		}
	}
	return []metrics.Template{{Ref: "AnalysisTemplate/web", Spec: v1alpha1.AnalysisTemplateSpec{Metrics: list}}}
}

// meshCounters returns the selectors for client-side and server-side proxy metrics, or nil without a mesh.
func meshCounters(s synthetic.Scenario) *metrics.RequestCounters {
	if !s.Mesh {
		return nil
	}
	c := &metrics.RequestCounters{ServiceLabel: "owner"}
	for i := range min(signals, s.Metrics) {
		if bad, total := selectorsOf(i); s.BucketsOf(i) == synthetic.NoBuckets {
			c.Failed, c.Total = []v1alpha1.Selector{bad}, []v1alpha1.Selector{total}
		} else {
			c.Durations = []v1alpha1.Selector{total}
		}
	}
	c.PodFailed, c.PodTotal, c.PodDurations = c.Failed, c.Total, c.Durations
	return c
}
