package judge

import (
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Counts are bad events among all events. Where things are counted by time, Total is
// the seconds that pods ran.
type Counts struct{ Bad, Total float64 }

// Plus adds counts up.
func (c Counts) Plus(other Counts) Counts {
	return Counts{Bad: c.Bad + other.Bad, Total: c.Total + other.Total}
}

// minus is never negative. In a mesh, pods may report events before their callers do.
func (c Counts) minus(other Counts) Counts {
	return Counts{Bad: max(0, c.Bad-other.Bad), Total: max(0, c.Total-other.Total)}
}

// Pair is what both versions did in one window: one entry for each question that is
// asked of the same events, such as how many took longer than each of some durations.
type Pair struct {
	// Canary are its pods that have run for a while; All has the others, too.
	Canary, All []Counts
	Stable      []Counts
	// Pods of the canary that served in the window, zero where that is not known.
	Pods int
	// Each is Canary pod by pod. A pod has the same index in all windows, and nil while it does not
	// run. Without Each, a failure is always the version's fault.
	Each [][]Counts
}

// Comparison is the question whether a canary is worse than the stable version at the
// same moments, asked of each window for as long as the release lasts.
type Comparison struct {
	Control
	// Alpha bounds the probability that a canary that is no worse than tolerated ever fails.
	Alpha float64
	// Beta bounds the probability that a canary passes a step though it is as bad as the
	// step's margin.
	Beta float64
	// Kind of what is counted.
	Kind Kind
	// Questions that are asked of the same events.
	Questions int
	// ColdToo says that pods count while they are cold, too, if they are much worse.
	ColdToo bool
}

const (
	// gross is by how much more a pod may fail while it is cold, as a share of all its
	// events: caches are filled and code is compiled then, and a version that fails every
	// request need not wait for that.
	gross = 0.05
	// grossPart of alpha is for that.
	grossPart = 0.1
	// room is how many times the evidence against any stable pod that against a canary must
	// be, in logarithms.
	room = 3
)

// IsSevere reports whether surely more requests fail than even a cold pod may, whatever stable does.
func (k Kind) IsSevere(c Counts, alpha float64) bool {
	return k == Errors && c.countable() && LowerBound(c.Bad, c.Total, alpha) > gross
}

// clearly better than the margin is a canary that passes within so many times the windows that
// one takes which does as the stable version does. To others it is not requests that lack.
const clearly = 8

// Inquiry is a Comparison under way.
type Inquiry struct {
	comparison Comparison
	// warm is about pods that have run for a while, cold about all.
	warm, cold *trial
	step       proof
	appeal     *appeal
	bursts     burstFilter
	// before is for the windows in which the canary is alone, nil without any.
	before *before
	// forgiven says that this step has had its fresh start without a loner.
	forgiven bool
}

// Begin an inquiry. The whole release is its first step.
func (c Comparison) Begin() *Inquiry {
	i := &Inquiry{
		comparison: c,
		appeal:     newAppeal(c),
		bursts:     burstFilter{Bursts: c.Bursts, kind: c.Kind, control: c.Control},
		warm:       newTrial(c.Control, c.Questions, 0, c.required(c.Alpha*(1-grossPart))),
		cold:       newTrial(c.Control, c.Questions, gross, c.required(c.Alpha*grossPart)),
	}
	i.Step(c.Tolerated)
	return i
}

// required evidence for a failure, as a logarithm. Where it is not known how pods
// differ, the odds must be the square.
func (c Comparison) required(alpha float64) float64 {
	if !c.Known {
		return -2 * math.Log(alpha)
	}
	return max(-math.Log(alpha), room*c.Habit)
}

// Step begins anew what a pass rests on: it refutes that the canary is as bad as the
// margin, or clearly worse than tolerated where that is more.
func (i *Inquiry) Step(margin Margin) {
	i.step = newProof(margin, i.comparison)
	i.step.tolerant, i.forgiven = true, false
}

// Continue begins a step in which the evidence since the last call of Step still counts.
func (i *Inquiry) Continue() { i.step, i.forgiven = i.step.continued(), false }

// Add a window. Windows come in order.
func (i *Inquiry) Add(p Pair) {
	i.bursts.watch(p)
	p = i.bursts.apply(p)
	i.warm.setPods(p.Pods)
	i.cold.setPods(p.Pods)
	i.warm.add(p.Canary, p.Stable)
	if i.comparison.ColdToo {
		i.cold.add(p.All, p.Stable)
	}
	a := i.appeal
	was := a.ruling
	a.add(p, i.warm)
	if was != cleared && a.ruling == cleared || !i.forgiven && len(a.loners) > 0 {
		i.step.forgive()
		i.forgiven = true
	}
	i.step.add(p.without(a.loners, a.buffer))
}

// Odds of an inquiry.
type Odds struct {
	// Against the canary as the largest that there ever were, and Required for a failure.
	// Both are logarithms.
	Against, Required float64
}

// Odds that the canary is worse than tolerated.
func (i *Inquiry) Odds() Odds {
	t := i.strongest()
	return Odds{Against: t.largest, Required: t.required}
}

// Suspected says that the canary looks worse than tolerated by now, and has not failed only
// because it takes more than Alpha asks for where pods differ, or where nobody knows.
func (i *Inquiry) Suspected() bool {
	suspected := func(t *trial) bool { return t.bad >= MinBad && t.log() >= -math.Log(i.comparison.Alpha) }
	if i.Decline() != nil || i.Burst() > 0 {
		return true
	}
	if i.appeal.ruling == cleared {
		return suspected(i.cold)
	}
	return i.appeal.ruling == pending || suspected(i.warm) || suspected(i.cold)
}

// HasFailed reports whether the verdict is Fail. That is final, unless the failure IsLone.
func (i *Inquiry) HasFailed() bool {
	return i.cold.hasFailed() || i.appeal.ruling == upheld || i.IsLone() || i.FatalDecline() != nil
}

// IsLone reports whether the canary has failed because its only pod is a little worse. The failure
// stands until a second pod clears the version.
func (i *Inquiry) IsLone() bool {
	return i.appeal.ruling == pending && i.appeal.lone && !i.cold.hasFailed() && i.FatalDecline() == nil
}

// StallTime is how long a step lasts before it is worth asking whether it IsStalled.
const StallTime = 5 * time.Minute

// IsStalled reports whether the canary has one pod, and would long have passed the step if that pod
// did as the stable version does. More requests may never decide that, but a second pod can.
func (i *Inquiry) IsStalled() bool {
	const overdue = 2
	return len(i.appeal.serving) == 1 && i.Verdict() == v1alpha1.VerdictNoFailure && i.step.before+i.step.windows > overdue*i.AlikeAfter()
}

// Loners are the pods that a pass leaves out at the moment, as indices of Pair.Each.
func (i *Inquiry) Loners() []int { return i.appeal.loners }

// strongest is the trial that is nearest to a failure, or furthest beyond.
func (i *Inquiry) strongest() *trial {
	if i.cold.largest-i.cold.required > i.warm.largest-i.warm.required {
		return i.cold
	}
	return i.warm
}

// Verdict is Fail, or since the step began Pass, NoFailure or Inconclusive.
func (i *Inquiry) Verdict() v1alpha1.VerdictValue {
	switch {
	case i.HasFailed():
		return v1alpha1.VerdictFail
	case i.step.canary[0].Total < MinTotal:
		return v1alpha1.VerdictInconclusive
	case i.appeal.ruling != pending && i.Decline() == nil && i.Burst() == 0 && i.step.log() >= i.needed():
		return v1alpha1.VerdictPass
	}
	return v1alpha1.VerdictNoFailure
}

// needed evidence for a pass, as a logarithm: where pods differ so that a failure needs
// more than alpha asks for, a pass needs more than beta does, in proportion.
func (i *Inquiry) needed() float64 {
	c := i.comparison
	return -math.Log(c.Beta) * c.required(c.Alpha) / -math.Log(c.Alpha)
}

// PassAfter is how many windows of this step a pass takes in all, with those that had no
// events, if they go on as they were: infinitely many where there is nothing to count, or
// where the canary is not clearly better than the margin.
func (i *Inquiry) PassAfter() float64 {
	after := i.step.windowsFor(i.needed())
	if after > clearly*i.AlikeAfter() {
		return math.Inf(1)
	}
	return after
}

// AlikeAfter is how many it takes at the same traffic if the canary does as the stable
// version does.
func (i *Inquiry) AlikeAfter() float64 { return i.step.alike().windowsFor(i.needed()) }

// Counted is how many windows of this step there are since there is something to compare.
func (i *Inquiry) Counted() float64 { return i.step.windows }

// Worst is the question with the strongest evidence against the canary.
func (i *Inquiry) Worst() int { return i.strongest().worst() }

// Seen are the events of both versions in this step, one entry for each question.
func (i *Inquiry) Seen() (canary, stable []Counts) { return i.step.canary, i.step.stable }
