package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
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

// checkRefusals finds that the canary has lately refused far more requests than the stable version.
// Without a selector of refusals, that is only a notice.
func checkRefusals(e *evaluation) (finding, error) {
	m := e.comparison.measure
	canary, stable, ok, err := e.versions()
	if !ok || m.Kind() != judge.Errors {
		return finding{}, err
	}
	since := tally.Later(e.stepStart(), e.request.Now.Add(-tally.RefusalTime))
	own := refusalsOf(canary, since)
	if e.request.StepStart.IsZero() || own.all.Bad < judge.MinBad {
		return finding{}, nil
	}
	control, successes := refusalsOf(stable, since).all, m.successes(canary, since)
	served, due, isDueKnown := e.dueSuccesses(m, canary, stable)
	if e.request.IsAlone() {
		past, rate, err := e.pastRefusals(m)
		if err != nil {
			return finding{}, err
		}
		control, served, isDueKnown = past, successes, true
		due = dueAlone(e.readPart(m)*rate*canary.Span(since).Seconds(), own.all.Total*(1-upperShare(past)))
	}
	own, control = e.refusalsOfUsers(own, control, since)
	if control.Total == 0 {
		if len(m.Refused) > 0 && successes < 1 && own.all.Bad >= judge.MinTotal {
			return foundIdle(fmt.Sprintf("the canary has refused all of its %s requests, and the stable version has none to compare with", count(own.all.Bad))), nil
		}
		return finding{}, nil
	}
	tolerated := toleratedRefusals(control)
	// A flood raises the tolerance so far that it would hide a fault, so a smaller difference delays the step.
	suspicious := min(tolerated, 1-(1-maxShortfall)*(1-upperShare(control)))
	if !own.areAbove(suspicious) {
		return finding{}, nil
	}
	if isUsual, err := e.mayBeUsualRefusals(own.all, control); isUsual || err != nil {
		return finding{}, err
	}
	if _, isAccepted := e.identify(v1alpha1.FindingVersionSkew, ""); isAccepted {
		if isExcused, _ := e.mayBeSkew(canary, stable, since); isExcused {
			return finding{}, nil
		}
	}
	// A bot that sticks to the canary adds requests. A faulty version serves fewer than its share.
	shortfall := min(maxShortfall, (own.all.Bad/own.all.Total-control.Bad/control.Total)/2)
	text := m.sideText(own.all, " refused") + ", stable " + m.sideText(control, "")
	f := sides{canary: own.all, stable: control, isPast: e.request.IsAlone()}.shares(" refused")
	f.answers = v1alpha1.FindingRefused
	excuse := ""
	switch {
	case due > 0 && served > (1-shortfall)*due:
		excuse = ", but the canary serves its share of other requests"
	case len(m.Refused) == 0:
		excuse = ": set ratio.refused to roll such a version back"
	case isDueKnown && served >= fewestOf(due, shortfall), !e.exceeds(own.otherWindows, tolerated):
		// A proven loss does not expire, or floods could carry a faulty version through all steps.
		if e.splits(e.request.Weight) && served < fewestOf(due, maxShortfall) && e.exceeds(own.otherWindows, suspicious) {
			return finding{suspect, outcome{message: text + ": a verdict needs more data", figures: f}}, nil
		}
		return e.mayBeUnserved(f, text), nil
	default:
		isExcused, hint := e.mayBeSkew(canary, stable, since)
		if isExcused {
			wait := evidence.Wait{Until: e.stepStart().Add(maxSuspicion), For: "more requests, to see why the canary refuses some"}
			return finding{suspect, outcome{message: text + ": a verdict needs more data", figures: f, wait: wait}}, nil
		}
		o := e.unserved(f, text+". Up to "+percent(tolerated)+" is tolerated"+hint, m.fraction(own.all), m.fraction(control))
		mayBeOnePod := successes >= 1 && !isAbove(own.otherPods, suspicious)
		canComparePods := m.By == nil && !e.request.IsAlone()
		o.needsSecondPod = mayBeOnePod && canComparePods
		return found(o), nil
	}
	if e.exceeds(own.all, tolerated) {
		return noticed("Refusals", text+excuse), nil
	}
	return finding{}, nil
}

// pastRefusals returns the stable version's refusals before the release, and the other requests per second.
func (e *evaluation) pastRefusals(m measure) (refused judge.Counts, servedRate float64, err error) {
	past, err := e.evidence.Past()
	if err != nil {
		return judge.Counts{}, 0, err
	}
	servedRate = past.Rate * float64(len(e.request.Past(m.Measure).Names)) / float64(max(1, len(past.Pods)))
	if !m.OmitsRefused {
		servedRate *= 1 - upperShare(past.Refusals)
	}
	return past.Refusals, servedRate, nil
}

// dueAlone returns the requests that a healthy canary with all traffic serves at least. usual is the number at
// the rate of the past, and offered the number if it refused no more than the stable version did.
func dueAlone(usual, offered float64) float64 {
	if math.Abs(offered-usual) < usual/5 { // Bots would have added requests.
		return usual * 3 / 4
	}
	return usual / 4 // Traffic may have fallen since.
}

// dueSuccesses returns the canary's recent successes, and the number that those of the stable version imply.
// Without a route, each pod has about the same number.
func (e *evaluation) dueSuccesses(m measure, canary, stable tally.Counted) (got, due float64, ok bool) {
	since, weight := e.recentStart(canary, stable), cmp.Or(e.request.Weight, e.request.SessionWeight)
	got, due = m.successes(canary, since), m.successes(stable, since)*e.scrapedPart(m, canary, stable, since)
	switch pods := len(stable.Owners) - stable.Gone; {
	case !e.routed() && pods > 0:
		return got, due * float64(e.canaryReplicas()) / float64(pods), true
	case e.splits(weight):
		return got, e.dueEvents(m, weight, due), true
	}
	return got, 0, false
}

// successes returns the recent requests of users that a version has neither failed nor refused.
func (m measure) successes(version tally.Counted, since time.Time) float64 {
	unserved, _ := version.Of(0).Since(since)
	if !m.OmitsRefused {
		unserved += refusalsOf(version, since).all.Bad
	}
	return max(0, version.Users(since)-unserved)
}

// refusals holds a version's requests, of which the refused ones are bad.
type refusals struct {
	// otherPods leaves out the pod with the most refusals, and otherWindows the scrape interval with the most.
	all, otherPods, otherWindows judge.Counts
}

// areAbove reports whether the refusals exceed a share, also without the pod that has most of them.
func (r refusals) areAbove(share float64) bool {
	return isAbove(r.all, share) && (r.otherPods.Total < judge.MinTotal || isAbove(r.otherPods, share))
}

// isAbove reports whether more than a few events are bad, and more than a share of all.
func isAbove(n judge.Counts, share float64) bool {
	return n.Bad >= judge.MinBad && n.Bad > share*n.Total
}

// refusalsOfUsers subtracts the probes from the requests of two versions behind a route. Fewer may be counted than
// assumed, so the canary keeps the requests that its weight implies.
func (e *evaluation) refusalsOfUsers(own refusals, control judge.Counts, since time.Time) (refusals, judge.Counts) {
	canary, stable, _, _ := e.versions() // The caller has them.
	if a, _ := e.countAnswers(canary, stable); a.isRouted && a.ratio > 0 {
		control.Total -= probesSince(stable, since)
		probes := max(0, min(probesSince(canary, since), own.all.Total-a.ratio*control.Total))
		part := probes / max(1, own.all.Total-own.all.Bad)
		for _, n := range []*judge.Counts{&own.all, &own.otherPods, &own.otherWindows} {
			n.Total -= part * (n.Total - n.Bad)
		}
	}
	return own, control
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
	return refusals{all: judge.Sum(pods), otherPods: judge.Sum(withoutWorst(pods)), otherWindows: judge.Sum(withoutWorst(windows))}
}

func withoutWorst(list []judge.Counts) []judge.Counts {
	slices.SortFunc(list, func(a, b judge.Counts) int { return cmp.Or(cmp.Compare(b.Bad, a.Bad), cmp.Compare(a.Total, b.Total)) })
	return list[min(1, len(list)):]
}
