package judge

import "math"

const (
	// rareTrouble is the probability that a pod has trouble of its own. Evidence against one pod,
	// however strong, says no more than that about its version.
	rareTrouble = 1.0 / 30
	// leastOdds against the other pods confirm a failure, whatever Alpha is.
	leastOdds = 3
	// acquittal is the evidence, as a logarithm, that clears the other pods: odds of 5. They can
	// still confirm the failure later.
	acquittal = 1.6
)

// ruling is the state of an appeal.
type ruling int

const (
	// unaccused: the canary as a whole has not failed.
	unaccused ruling = iota
	// pending: it has, and its other pods have not shown yet whether the version is to blame.
	pending
	// cleared: they are fine so far.
	cleared
	// upheld: the version is to blame. That is final.
	upheld
)

// appeal decides whether a failure of the canary is the fault of its version or of a few pods. It
// leaves out the worst pods, and asks the others to confirm the failure.
type appeal struct {
	lineup
	ruling ruling
	// rest is the trial of the pods that are not suspects, and required the evidence with which it
	// confirms a failure.
	rest     *trial
	required float64
	charge   charge
	// lone says that the canary was down to one pod while the appeal was pending.
	lone   bool
	buffer []Counts
}

// charge is what the worst pod did when the canary failed.
type charge struct {
	question int
	// pod and stable are the shares of bad events.
	pod, stable float64
	// doubt is the evidence that the other pods are like the stable version, and not like that pod.
	doubt float64
}

// weigh events of the other pods.
func (c *charge) weigh(others Counts, control Control) {
	gain := others.Total*(c.pod-c.stable) - others.Bad*math.Log(c.pod/c.stable)
	c.doubt = max(-acquittal, c.doubt+gain/control.usual(c.question).Dispersion)
}

func newAppeal(c Comparison) *appeal {
	return &appeal{
		lineup: lineup{kind: c.Kind}, buffer: make([]Counts, c.Questions),
		rest: newTrial(c.Control, c.Questions, 0, c.required(c.Alpha)), required: math.Log(max(leastOdds, rareTrouble/c.Alpha)),
	}
}

// add a window that the trial of the whole canary has just seen.
func (a *appeal) add(p Pair, whole *trial) {
	if a.ruling == upheld {
		return
	}
	a.lineup.add(p, whole.control)
	if a.ruling == cleared && len(a.serving) < 2 {
		a.suspects = nil // The pod that is left has to speak for the version.
	}
	rest := p.without(a.suspects, a.buffer)
	a.rest.setPods(rest.Pods)
	a.rest.add(rest.Canary, p.Stable)
	switch {
	case a.ruling == unaccused && whole.hasFailed():
		a.accuse(whole)
	case a.ruling == pending && !whole.outage:
		a.charge.weigh(rest.Canary[a.charge.question], whole.control)
	}
	switch {
	case a.ruling != unaccused && a.rest.log() >= a.required:
		a.ruling = upheld
	case a.ruling == pending && a.charge.doubt >= acquittal:
		a.ruling = cleared
	case a.ruling == pending && len(a.serving) == 1:
		a.lone = true
	}
}

// accuse opens the appeal, if the worst pod may have trouble of its own.
func (a *appeal) accuse(whole *trial) {
	a.ruling = upheld
	if len(a.suspects) == 0 || a.suspects[0] != a.serving[0] {
		return
	}
	q, worst := whole.worst(), a.forms[a.suspects[0]]
	own := worst.recent[q]
	if own.Bad <= worst.expected[q] {
		return
	}
	a.ruling = pending
	// The stable version may have no bad events at all, and one of the other pods must not be fatal.
	a.charge = charge{question: q, pod: own.Bad / own.Total, stable: max(worst.expected[q], own.Bad/farthest) / own.Total}
	a.charge.weigh(a.others(q), whole.control)
}
