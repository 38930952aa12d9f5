package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// toleratedRefusals returns the share of refused requests that the canary may have. If the stable version
// refuses most requests, the canary must still serve a quarter as many.
func toleratedRefusals(stable judge.Counts) float64 {
	share := upperShare(stable)
	return min(2*share+0.05, 1-(1-share)/4)
}

// unlessRefusing returns o, unless the canary has lately refused far more requests than the stable version.
// Without a selector of refusals, that is only a notice.
func (e *evaluation) unlessRefusing(m measure, o outcome, canary, stable tally.Counted) outcome {
	if e.request.StepStart.IsZero() {
		return o
	}
	since := tally.Later(e.stepStart(), e.request.Now.Add(-tally.RefusalTime))
	own, others := refusalsOf(canary, since), refusalsOf(stable, since)
	servesNone := canary.Users(since)-own.all.Bad < 1
	if e.isAlone() || others.all.Total == 0 {
		if len(m.Refused) > 0 && servesNone && own.all.Bad >= judge.MinTotal {
			return o.idle(fmt.Sprintf("the canary has refused all of its %s requests, and the stable version has none to compare with", count(own.all.Bad)))
		}
		return o
	}
	tolerated := toleratedRefusals(others.all)
	looksWorse := func(n judge.Counts) bool { return n.Bad >= judge.MinBad && n.Bad > tolerated*n.Total }
	if !looksWorse(own.all) || own.otherPods.Total >= judge.MinTotal && !looksWorse(own.otherPods) {
		return o
	}
	// A bot that sticks to the canary adds requests. A faulty version serves fewer than its share.
	isShort := true
	if due, ok := e.dueEvents(m, others.all.Total-others.all.Bad); ok {
		missing := due - (canary.Users(since) - own.all.Bad)
		if missing < due*(own.all.Bad/own.all.Total-others.all.Bad/others.all.Total)/2 {
			return o
		}
		isShort = missing > 3*math.Sqrt(due)
	}
	text := m.sideText(own.all, " refused") + ", stable " + m.sideText(others.all, "")
	switch {
	case len(m.Refused) == 0 && e.exceeds(own.all, tolerated):
		return o.noticing("Refusals", text+": set ratio.refused to roll such a version back")
	case len(m.Refused) == 0:
		return o
	case isShort && e.exceeds(own.otherWindows, tolerated):
		o = e.unserved(o, text+". Up to "+percent(tolerated)+" is tolerated", m.fraction(own.all), m.fraction(others.all))
		o.needsSecondPod = m.By == nil && !servesNone && !looksWorse(own.otherPods)
		return o
	}
	return e.mayBeUnserved(o, text)
}

// refusals holds a version's requests, of which the refused ones are bad.
type refusals struct {
	// otherPods leaves out the pod with the most refusals, and otherWindows the scrape interval with the most.
	all, otherPods, otherWindows judge.Counts
}

func refusalsOf(version tally.Counted, since time.Time) refusals {
	var pods []judge.Counts
	step := tally.StepFor(version.Interval)
	windows := make([]judge.Counts, tally.RefusalTime/step+1)
	for _, owned := range version.Refusals {
		var pod judge.Counts
		for _, w := range owned.Windows {
			if n := (judge.Counts{Bad: w.Bad, Total: w.Total}); w.End.After(since) {
				k := min(int(w.End.Sub(since)/step), len(windows)-1)
				pod, windows[k] = pod.Plus(n), windows[k].Plus(n)
			}
		}
		pods = append(pods, pod)
	}
	return refusals{all: sumOf(pods), otherPods: sumOf(withoutWorst(pods)), otherWindows: sumOf(withoutWorst(windows))}
}

func withoutWorst(list []judge.Counts) []judge.Counts {
	slices.SortFunc(list, func(a, b judge.Counts) int { return cmp.Or(cmp.Compare(b.Bad, a.Bad), cmp.Compare(a.Total, b.Total)) })
	return list[min(1, len(list)):]
}

func sumOf(list []judge.Counts) (sum judge.Counts) {
	for _, n := range list {
		sum = sum.Plus(n)
	}
	return sum
}

// refusedSelectors returns the selectors of a Ratio's refused events.
func (e *evaluation) refusedSelectors(m v1alpha1.RatioMetric) []v1alpha1.Selector {
	switch {
	case m.Signal != "":
		return e.request.Requests.Refused
	case m.Refused != "":
		return []v1alpha1.Selector{m.Refused}
	}
	return nil
}
