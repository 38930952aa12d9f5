// Package telemetry exports Weir's own Prometheus metrics.
//
// Counters are updated as events happen. Gauges are computed at scrape time from the latest state of
// each Rollout, so an idle Rollout costs nothing between scrapes.
package telemetry

import (
	"cmp"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const namespace = "weir"

// Outcomes of a reconcile.
const (
	// OutcomeIdle means that there was nothing to do.
	OutcomeIdle = "idle"
	// OutcomeActed means that the reconcile made a write.
	OutcomeActed = "acted"
	// OutcomeError means that the reconcile failed and will be retried with backoff.
	OutcomeError = "error"
)

// State is the state of a Rollout after a reconcile.
type State struct {
	// Reason is the reason of the Ready condition.
	Reason string
	// Stage is the stage of the release.
	Stage v1alpha1.Stage
	// Weight is the canary's allowed weight, in parts per 10,000.
	Weight int32
	// Waiting identifies what the release is waiting for, if anything. Since is the earliest time at
	// which this process knows it was waiting.
	Waiting string
	Since   time.Time
	// Degraded is true if the condition of that name is.
	Degraded bool
}

// StateOf returns the State for a status. It ignores waiting unless a release is in progress.
func StateOf(release *v1alpha1.ReleaseStatus, conditions []metav1.Condition, waiting string) State {
	state := State{Stage: cmp.Or(release.Stage, v1alpha1.StageIdle), Degraded: meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionDegraded)}
	if ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady); ready != nil {
		state.Reason = ready.Reason
	}
	if release.Stage.UnderWay() {
		state.Waiting = waiting
	}
	return state
}

// WithWait returns the state with the recorded wait if that needs a person, so that alerts and the status name
// the same cause.
func (s State) WithWait(wait *v1alpha1.WaitStatus) State {
	isBlocked := s.Reason == v1alpha1.ReasonHeld || s.Reason == v1alpha1.ReasonWaitingForApproval || s.Reason == v1alpha1.ReasonServiceDown && wait.Reason != v1alpha1.WaitNothing
	if !isBlocked || wait.Reason == "" {
		return s
	}
	if s.Waiting = string(wait.Reason); wait.Since != nil {
		s.Since = wait.Since.Time
	}
	return s
}

// Slots is the state of a class that limits its releases.
type Slots struct {
	Class string
	// Used and Free count slots, and Waiting the versions that wait for one.
	Used, Free, Waiting int
}

// Telemetry holds the controller's metrics. It is safe for concurrent use.
type Telemetry struct {
	reconciles       *prometheus.HistogramVec
	effects          *prometheus.CounterVec
	releases         *prometheus.CounterVec
	verdicts         *prometheus.CounterVec
	evaluations      prometheus.Histogram
	evaluationErrors prometheus.Counter

	// Descriptors of the gauges that are computed at scrape time.
	rollouts, states, down, degraded, stages, waits, weights, queued, slots *prometheus.Desc

	now   func() time.Time
	mutex sync.Mutex
	state map[v1alpha1.Key]State
	usage func() []Slots
}

// New creates and registers a Telemetry. It uses now to measure waiting times.
func New(registerer prometheus.Registerer, now func() time.Time) (*Telemetry, error) {
	t := &Telemetry{
		reconciles: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: namespace, Name: "pass_duration_seconds",
			Help:    "Duration of one reconcile of a Rollout, by outcome.",
			Buckets: []float64{0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5},
		}, []string{"outcome"}),
		effects: counters("effects_total", "Effects, status updates and answers, by kind and result. An effect that was already applied wrote nothing.", "effect", "result"),
		releases: counters("releases_total",
			"Releases that ended, by how.", "namespace", "result"),
		verdicts: counters("analysis_verdicts_total", "Evaluations of release metrics, by verdict.", "verdict"),
		evaluations: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: namespace, Name: "analysis_duration_seconds",
			Help:    "Duration of one evaluation of a release's metrics.",
			Buckets: []float64{0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10},
		}),
		evaluationErrors: counters("analysis_errors_total", "Evaluations of release metrics that ended in an error.").WithLabelValues(),
		rollouts: prometheus.NewDesc("weir_rollouts",
			"Rollouts by the reason of their Ready condition.", []string{"reason"}, nil),
		states: prometheus.NewDesc("weir_rollout_state",
			"1 for each Rollout that is not stable, with the reason of its Ready condition and what its release waits for.",
			[]string{"kind", "namespace", "rollout", "reason", "waiting_for"}, nil),
		down: prometheus.NewDesc("weir_service_down",
			"1 for each Rollout whose service is down.", []string{"kind", "namespace", "rollout"}, nil),
		degraded: prometheus.NewDesc("weir_service_degraded",
			"1 for each Rollout whose condition Degraded is True.", []string{"kind", "namespace", "rollout"}, nil),
		stages: prometheus.NewDesc("weir_release_stages",
			"Rollouts by the stage of their release.", []string{"stage"}, nil),
		waits: prometheus.NewDesc("weir_oldest_wait_seconds",
			"How long the longest wait of a release has lasted, by what it waits for.", []string{"waiting_for"}, nil),
		weights: prometheus.NewDesc("weir_release_weight_ratio",
			"Share of the traffic that a release under way may give to its new version.", []string{"namespace", "rollout"}, nil),
		queued: prometheus.NewDesc("weir_releases_waiting",
			"Versions that wait for a slot, by class.", []string{"class"}, nil),
		slots: prometheus.NewDesc("weir_release_slots",
			"Slots of each class that limits its releases, by state: used or free.", []string{"class", "state"}, nil),
		now:   now,
		state: map[v1alpha1.Key]State{},
	}
	return t, register(registerer, t.reconciles, t.effects, t.releases, t.verdicts, t.evaluations, t.evaluationErrors, t)
}

func counters(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, labels)
}

// Pass records the outcome and duration of a reconcile.
func (t *Telemetry) Pass(outcome string, took time.Duration) {
	t.reconciles.WithLabelValues(outcome).Observe(took.Seconds())
}

// Effect counts an effect of the given kind. err is nil if the effect succeeded.
func (t *Telemetry) Effect(effect string, err error) {
	result := "ok"
	if err != nil {
		result = "error"
	}
	t.effects.WithLabelValues(effect, result).Inc()
}

// ReleaseEnded counts a release that ended.
func (t *Telemetry) ReleaseEnded(namespace string, result v1alpha1.ReleaseResult) {
	t.releases.WithLabelValues(namespace, string(result)).Inc()
}

// Look records the duration of an evaluation, and its verdict or error.
func (t *Telemetry) Look(verdict v1alpha1.VerdictValue, took time.Duration, err error) {
	t.evaluations.Observe(took.Seconds())
	if err != nil {
		t.evaluationErrors.Inc()
		return
	}
	t.verdicts.WithLabelValues(string(verdict)).Inc()
}

// Set stores the state of a Rollout. If Waiting is unchanged, the earlier Since is kept.
func (t *Telemetry) Set(owner v1alpha1.Key, state State) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	old, known := t.state[owner]
	if !known { // Initialize the counters, because increase() misses the first value of a new series.
		for _, result := range []v1alpha1.ReleaseResult{v1alpha1.ResultPromoted, v1alpha1.ResultRolledBack, v1alpha1.ResultSuperseded, v1alpha1.ResultAborted} {
			t.releases.WithLabelValues(owner.Namespace, string(result))
		}
	}
	if state.Waiting != "" {
		if state.Since.IsZero() {
			state.Since = t.now()
		}
		if old.Waiting == state.Waiting && old.Since.Before(state.Since) {
			state.Since = old.Since
		}
	}
	t.state[owner] = state
}

// SetSlots sets the function that reports the slots of all classes at each scrape.
func (t *Telemetry) SetSlots(usage func() []Slots) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.usage = usage
}

// Forget removes the state of a deleted Rollout.
func (t *Telemetry) Forget(owner v1alpha1.Key) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	delete(t.state, owner)
}

// ForgetAll removes all states. Call it on losing leadership, because the next leader exports them.
func (t *Telemetry) ForgetAll() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	clear(t.state)
	t.usage = nil
}

// Describe implements prometheus.Collector.
func (t *Telemetry) Describe(descs chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{t.rollouts, t.states, t.down, t.degraded, t.stages, t.waits, t.weights, t.queued, t.slots} {
		descs <- d
	}
}

// Collect implements prometheus.Collector.
func (t *Telemetry) Collect(metrics chan<- prometheus.Metric) {
	reasons, stages, waits := map[string]int{}, map[string]int{}, map[string]float64{}
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		metrics <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}

	t.mutex.Lock()
	defer t.mutex.Unlock()
	now := t.now()
	for owner, s := range t.state {
		reasons[s.Reason]++
		stages[string(s.Stage)]++
		if s.Waiting != "" {
			waits[s.Waiting] = max(waits[s.Waiting], now.Sub(s.Since).Seconds())
		}
		// Skip stable Rollouts, whose series would dominate the scrape.
		if s.Reason != "" && s.Reason != v1alpha1.ReasonStable {
			gauge(t.states, 1, owner.Kind, owner.Namespace, owner.Name, s.Reason, s.Waiting)
		}
		if s.Reason == v1alpha1.ReasonServiceDown {
			gauge(t.down, 1, owner.Kind, owner.Namespace, owner.Name)
		}
		if s.Degraded {
			gauge(t.degraded, 1, owner.Kind, owner.Namespace, owner.Name)
		}
		// Other kinds do not split traffic.
		if owner.Kind == v1alpha1.KindRollout && s.Stage.UnderWay() {
			gauge(t.weights, float64(s.Weight)/float64(v1alpha1.FullWeight), owner.Namespace, owner.Name)
		}
	}
	for reason, n := range reasons {
		gauge(t.rollouts, float64(n), reason)
	}
	for stage, n := range stages {
		gauge(t.stages, float64(n), stage)
	}
	for waiting, age := range waits {
		gauge(t.waits, age, waiting)
	}
	if t.usage != nil {
		for _, s := range t.usage() {
			gauge(t.queued, float64(s.Waiting), s.Class)
			gauge(t.slots, float64(s.Used), s.Class, "used")
			gauge(t.slots, float64(s.Free), s.Class, "free")
		}
	}
}
