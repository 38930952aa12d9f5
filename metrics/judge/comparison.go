package judge

import (
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Counts holds the numbers of bad and total events. For event rates, Total is the pod run time in seconds.
type Counts struct{ Bad, Total float64 }

// Sum adds up a list of counts.
func Sum[T interface{ Plus(T) T }](list []T) (all T) {
	for _, n := range list {
		all = all.Plus(n)
	}
	return all
}

// Plus returns the sum of c and other.
func (c Counts) Plus(other Counts) Counts {
	return Counts{Bad: c.Bad + other.Bad, Total: c.Total + other.Total}
}

// minus subtracts other from c and clamps at zero. In a mesh, pods may report events before their callers do.
func (c Counts) minus(other Counts) Counts {
	return Counts{Bad: max(0, c.Bad-other.Bad), Total: max(0, c.Total-other.Total)}
}

// share returns the share of bad events, or zero without events.
func (c Counts) share() float64 {
	if c.Total <= 0 {
		return 0
	}
	return c.Bad / c.Total
}

// Pair holds the counts of both versions in one window. Each slice has one entry per latency threshold,
// or a single entry for other metrics.
type Pair struct {
	// Canary covers the warm canary pods. All also includes the cold pods.
	Canary, All []Counts
	Stable      []Counts
	// Pods is the number of canary pods that served in the window, or zero if unknown.
	Pods int
	// Each breaks down Canary by pod. A pod keeps its index across windows, and its entry is nil while
	// it is not running. Without Each, every failure is attributed to the version.
	Each [][]Counts
	// Load is the load of the canary's pods. Any but EqualLoad and Overload needs a successful Recall.
	Load Load
}

// Comparison configures a sequential test of whether a canary is worse than the stable version over the
// same period.
type Comparison struct {
	Control
	// Alpha bounds the probability that a canary within the tolerance ever fails.
	Alpha float64
	// Beta bounds the probability that a canary passes a step though it is as bad as the
	// step's margin.
	Beta float64
	// Kind is the kind of metric.
	Kind Kind
	// Questions is the number of thresholds.
	Questions int
	// ColdToo is true if cold pods can fail the canary by being much worse.
	ColdToo bool
	// StartsAtFullLoad is true if a canary pod takes over the work of a stable pod as soon as it is ready.
	StartsAtFullLoad bool
}

const (
	// coldMargin is the additional share of bad events that a cold pod may have while it fills caches and
	// compiles code. A version that fails every request is still caught during warm-up.
	coldMargin = 0.05
	// startMargin replaces coldMargin while most pods are cold, and loadedColdMargin if they also have their full load.
	startMargin, loadedColdMargin = 0.08, 0.15
	// coldAlphaShare is the fraction of alpha spent on the test of cold pods.
	coldAlphaShare = 0.1
	// safetyFactor is the factor by which the log evidence against a canary must exceed that against any
	// stable pod.
	safetyFactor = 3
)

// coldAllowance returns the allowance for the cold pods of a window.
func (p Pair) coldAllowance(atFullLoad bool) float64 {
	switch {
	case 2*p.Canary[0].Total >= p.All[0].Total:
		return coldMargin
	case atFullLoad:
		return loadedColdMargin
	}
	return startMargin
}

// WithColdPods returns the margin for errors that include those of cold pods.
func (m Margin) WithColdPods() Margin {
	m.Absolute += coldMargin
	return m
}

// IsSevere reports whether the error ratio is significantly above the allowance for cold pods,
// regardless of the stable version.
func (k Kind) IsSevere(c Counts, alpha float64) bool {
	return k == Errors && c.countable() && LowerBound(c.Bad, c.Total, alpha) > coldMargin
}

// maxPassDelay limits the estimated time to a pass, as a multiple of the time needed by a canary that matches
// the stable version. A slower canary is too close to the margin, not short of requests.
const maxPassDelay = 8

// Experiment is the state of a running Comparison.
type Experiment struct {
	comparison Comparison
	// warm tests the warm pods, and cold tests all pods.
	warm, cold   *sequentialTest
	step         nonInferiorityTest
	outlierCheck *outlierCheck
	bursts       burstFilter
	// historical tests the windows in which the canary has all traffic. It is nil until Recall succeeds.
	historical *historicalTest
	// droppedEvidence is true once this step has discarded negative evidence because of an outlier pod.
	droppedEvidence bool
	// split holds the windows of errors in which both versions served, for Recall.
	split []errorWindow
}

// Begin starts the comparison. Until Step or Continue is called, all windows belong to one step.
func (c Comparison) Begin() *Experiment {
	e := &Experiment{
		comparison:   c,
		outlierCheck: newOutlierCheck(c),
		bursts:       burstFilter{Bursts: c.Bursts, kind: c.Kind, control: c.Control},
		warm:         newSequentialTest(c.Control, c.Questions, 0, c.required(c.Alpha*(1-coldAlphaShare))),
		cold:         newSequentialTest(c.Control, c.Questions, coldMargin, c.required(c.Alpha*coldAlphaShare)),
	}
	e.Step(c.Tolerated)
	return e
}

// required returns the log evidence needed for a failure. If the variation between pods is unknown, the
// required odds are squared.
func (c Comparison) required(alpha float64) float64 {
	if !c.Known {
		return -2 * math.Log(alpha)
	}
	return max(-math.Log(alpha), safetyFactor*c.Habit)
}

// Step begins a step and discards the evidence for a pass. To pass, the canary must be significantly
// better than margin, which is increased if it is too close to the tolerance.
func (e *Experiment) Step(margin Margin) {
	e.step = newNonInferiorityTest(margin, e.comparison)
	e.step.tolerant, e.droppedEvidence = true, false
}

// Continue begins a step in which the evidence since the last call of Step still counts.
func (e *Experiment) Continue() { e.step, e.droppedEvidence = e.step.continued(), false }

// Add processes a window. Windows must be added in order.
func (e *Experiment) Add(p Pair) {
	check := e.outlierCheck
	was, stable, control := check.state, p.Stable, e.control(p)
	if p.Load != Overload {
		p.Stable = control
		p = e.addAgainst(p)
	}
	e.step.past = nil
	if e.historical != nil && stable[0].Total > 0 { // Only AddAlone could end the suspicion otherwise.
		e.historical.suspected = nil
	}
	if was != cleared && check.state == cleared || !e.droppedEvidence && len(check.outliers) > 0 {
		e.step.dropNegativeEvidence()
		e.droppedEvidence = true
	}
	p = p.without(check.outliers, check.buffer)
	if e.comparison.sumsErrors() {
		e.split = append(e.split, errorWindow{canary: p.Canary[0], stable: stable[0], pods: p.Pods})
	}
	p.Stable = stable
	e.step.add(p, control)
}

// addAgainst adds a window to the evidence for a failure, and returns it without bursts.
func (e *Experiment) addAgainst(p Pair) Pair {
	e.bursts.watch(p)
	p = e.bursts.apply(p)
	e.warm.setPods(p.Pods)
	e.warm.add(p.Canary, p.Stable)
	if e.comparison.ColdToo {
		e.cold.extraMargin = p.coldAllowance(e.comparison.StartsAtFullLoad)
		e.cold.setPods(p.Pods)
		e.cold.add(p.All, p.Stable)
	}
	e.outlierCheck.add(p, e.warm)
	return p
}

// Odds describes the evidence against a canary, as log-likelihood ratios.
type Odds struct {
	// Against is the highest evidence so far, and Required is the evidence needed for a failure.
	Against, Required float64
}

// Odds returns the evidence that the canary is worse than tolerated.
func (e *Experiment) Odds() Odds {
	t := e.strongest()
	return Odds{Against: t.largest, Required: t.required}
}

// Suspected reports whether the canary currently looks worse than tolerated. It may not have failed yet,
// because high or unknown variation between pods requires more evidence than Alpha alone.
func (e *Experiment) Suspected() bool {
	suspected := func(t *sequentialTest) bool { return t.bad >= MinBad && t.log() >= -math.Log(e.comparison.Alpha) }
	if e.Decline() != nil || e.Burst() > 0 {
		return true
	}
	if e.outlierCheck.state == cleared {
		return suspected(e.cold)
	}
	return e.outlierCheck.state == pending || suspected(e.warm) || suspected(e.cold)
}

// AwaitsWarmPods reports whether the canary has so many errors that its step must wait for warm pods.
func (e *Experiment) AwaitsWarmPods() bool {
	c, all, stable := e.comparison, e.step.withCold, e.step.stable[0]
	if e.step.past != nil {
		stable = e.Before(0)
	}
	most := (stable.Bad + 2*math.Sqrt(stable.Bad) + 1) / stable.Total
	isComparable := c.Kind == Errors && e.Verdict() == v1alpha1.VerdictInconclusive && min(all.Total, stable.Total) >= MinTotal
	return isComparable && LowerBound(all.Bad, all.Total, c.Alpha) > c.Margin(0).WithColdPods().Of(most)
}

// HasFailed reports whether the verdict is Fail. The failure is final unless IsSinglePodFailure is true.
func (e *Experiment) HasFailed() bool {
	return e.cold.hasFailed() || e.outlierCheck.state == confirmed || e.IsSinglePodFailure() || e.FatalDecline() != nil
}

// FailedCold reports whether the test that includes cold pods has failed the canary.
func (e *Experiment) FailedCold() bool { return e.cold.hasFailed() }

// IsSinglePodFailure reports whether the canary has failed because its only pod is a little worse. The failure
// stands until a second pod clears the version.
func (e *Experiment) IsSinglePodFailure() bool {
	return e.outlierCheck.state == pending && e.outlierCheck.singlePod && !e.cold.hasFailed() && e.FatalDecline() == nil
}

// StallTime is how long a step must run before IsStalled is meaningful.
const StallTime = 5 * time.Minute

// IsStalled reports whether a single-pod canary is taking far longer to pass than it would if it matched
// the stable version. More requests may never settle the verdict, but a second pod can.
func (e *Experiment) IsStalled() bool {
	const overdue = 2
	return len(e.outlierCheck.serving) == 1 && e.Verdict() == v1alpha1.VerdictNoFailure && e.step.before+e.step.windows > overdue*e.AlikeAfter()
}

// Outliers returns the pods currently excluded from the evidence for a pass, as indices into Pair.Each.
func (e *Experiment) Outliers() []int { return e.outlierCheck.outliers }

// strongest returns the test with the most evidence relative to its failure boundary.
func (e *Experiment) strongest() *sequentialTest {
	if e.cold.largest-e.cold.required > e.warm.largest-e.warm.required {
		return e.cold
	}
	return e.warm
}

// Verdict returns Fail if the canary has failed. Otherwise it returns the current step's verdict.
func (e *Experiment) Verdict() v1alpha1.VerdictValue {
	switch {
	case e.HasFailed():
		return v1alpha1.VerdictFail
	case e.step.canary[0].Total < MinTotal:
		return v1alpha1.VerdictInconclusive
	case e.outlierCheck.state != pending && e.Decline() == nil && e.Burst() == 0 && e.step.log() >= e.needed():
		return v1alpha1.VerdictPass
	}
	return v1alpha1.VerdictNoFailure
}

// RuledOut returns the margin that a Pass of this step rules out at a threshold.
func (e *Experiment) RuledOut(threshold int) Margin { return e.step.marginFor(threshold, e.step.pods) }

// needed returns the log evidence needed for a pass. Variation between pods increases it by the same
// factor as the evidence needed for a failure.
func (e *Experiment) needed() float64 {
	c := e.comparison
	return -math.Log(c.Beta) * c.required(c.Alpha) / -math.Log(c.Alpha)
}

// PassAfter estimates the total number of windows, including empty ones, that this step needs to pass.
// It returns +Inf if there are no events, or if the canary is not clearly better than the margin.
func (e *Experiment) PassAfter() float64 {
	after := e.step.windowsFor(e.needed())
	if e.step.log() < e.needed() && after > maxPassDelay*e.AlikeAfter() {
		return math.Inf(1)
	}
	return after
}

// AlikeAfter is like PassAfter, but assumes that the canary matches the stable version.
func (e *Experiment) AlikeAfter() float64 { return e.step.alike().windowsFor(e.needed()) }

// Counted returns the number of windows in this step since data first became available to compare.
func (e *Experiment) Counted() float64 { return e.step.windows }

// Worst returns the index of the threshold with the strongest evidence against the canary.
func (e *Experiment) Worst() int { return e.strongest().worst() }

// Seen returns both versions' counts in this step, one entry per threshold.
func (e *Experiment) Seen() (canary, stable []Counts) { return e.step.canary, e.step.stable }
