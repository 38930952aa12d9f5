package evaluate

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// basis holds the counts behind the figures of a Ratio, Latency or Count. A curve draws them.
type basis struct {
	*evaluation
	// experiment is the comparison of the versions, at the thresholds of compared.
	experiment *experiment
	compared   comparison
	// events replaces experiment if the canary was tested against a fixed limit.
	events judge.Windows
}

// drawOutcome fills in the counts and the limit that o rests on. If named is set, it replaces the threshold of o.
func drawOutcome(o outcome, named string, into *Curve) error {
	b := o.figures.basis
	if b == nil || b.experiment == nil && len(b.comparison.Bounds) > 0 {
		into.Missing = o.message
		return nil
	}
	into.Start, into.Kind = b.request.Start, b.comparison.Kind()
	for _, held := range b.request.Holding { // The finding has ended with the canary's traffic.
		if held.Metric == b.name && statusVerbs[held.Type] != "" {
			o.figures.answers, o.figures.slice = held.Type, held.Subject
		} else if held.Metric == b.name && held.Type == v1alpha1.FindingUncounted {
			o.figures.isApart, o.message = true, "requests that the canary has not counted cannot be plotted: see the evidence"
		}
	}
	s, f := b.shownSlice(o.figures)
	switch {
	case o.figures.answers != "":
		return b.drawAnswers(o.figures, into)
	case s != nil:
		b.drawSlice(s, f, named, into)
	case o.figures.isApart:
		into.Missing = o.message
	case b.experiment != nil:
		b.drawExperiment(o.figures, named, into)
	default:
		return b.drawEvents(o.reason == ReasonStableFailsToo, into)
	}
	return nil
}

// caption returns what c counts at a threshold. It mentions named if that is another.
func (c comparison) caption(threshold int, named string) string {
	switch {
	case threshold == tally.Refused:
		return "refused events"
	case c.PerTime:
		return "events of a pod"
	case len(c.Bounds) == 0:
		return "bad events"
	}
	bound := c.Bounds[threshold]
	own, others := c.duration(c.CanaryThreshold(bound)), c.duration(bound)
	switch {
	case named != "" && named != own:
		return "slower than " + own + " (cannot plot the verdict's threshold, " + named + ")"
	case own != others:
		return "slower than " + own + ", stable slower than " + others
	}
	return "slower than " + own
}

// thresholdNamed returns the index of the canary's threshold with the given text, or else otherwise.
func (c comparison) thresholdNamed(text string, otherwise int) int {
	if i := slices.IndexFunc(c.Bounds, func(bound float64) bool { return c.duration(c.CanaryThreshold(bound)) == text }); i >= 0 {
		return i
	}
	return otherwise
}

// add adds w, which is row k of a table with the given step, to its window.
func (c *Curve) add(k int, step time.Duration, w Window) {
	at := &c.Windows[min(k/int(c.Step/step), len(c.Windows)-1)]
	*at = at.Plus(w)
}

// drawExperiment draws the windows as the experiment has judged them.
func (b *basis) drawExperiment(shown figures, named string, into *Curve) {
	c, i := b.compared, b.experiment
	threshold := c.thresholdNamed(named, c.thresholdNamed(shown.threshold, i.Worst()))
	into.What = c.caption(threshold, named)
	into.Limit = Limit{Tolerated: i.baseline.MarginOf(threshold, i.canaryPods), ByWindow: true}
	switch {
	case shown.isExcused:
		into.What += " (" + shown.note + ")"
	case i.isAlone(len(i.all) - 1):
		into.What += " (compared with the past)"
	case len(i.Outliers()) > 0 || i.InBursts() > 0:
		into.What += " (with outliers, which the verdict leaves out)"
	}
	rows := i.warm
	if c.coldToo && (i.FailedCold() || i.Verdict() == v1alpha1.VerdictInconclusive || cmp.Or(i.FatalDecline(), i.Decline()) != nil) {
		rows = i.all
	}
	b.allocateWindows(into, i.baseline.step)
	var control []judge.Counts // The latest counts of the stable version stand in for a window without any.
	for k, row := range rows {
		if control == nil || i.stable[k][0].Total > 0 {
			control = i.stable[k]
		}
		w := Window{Canary: row[threshold], Stable: i.stable[k][threshold]}
		share, ok := i.Allowed(judge.Pair{Canary: i.warm[k], All: row, Stable: control, Pods: i.pods[k], Load: i.loads[k]}, threshold, i.isAlone(k))
		if ok && !shown.isExcused {
			w.Allowed = judge.Counts{Bad: share * w.Canary.Total, Total: w.Canary.Total}
		}
		into.add(k, i.baseline.step, w)
	}
}

// shownSlice returns the test of a slice that shown describes, or nil.
func (b *basis) shownSlice(shown figures) (*sliceComparison, sliceFinding) {
	if shown.slice == "" {
		return nil, sliceFinding{}
	}
	if s, _ := b.compareSlices(); s != nil { // The outcome has reported the error.
		for _, f := range s.found {
			if own := s.sliceFigures(f); own.slice == shown.slice && own.canary == shown.canary {
				return s, f
			}
		}
	}
	return nil, sliceFinding{}
}

// drawSlice draws the merged windows that the test of a slice has judged.
func (b *basis) drawSlice(s *sliceComparison, f sliceFinding, named string, into *Curve) {
	threshold := s.thresholdNamed(named, f.threshold)
	into.What, into.Limit = f.name()+": "+s.caption(threshold, named), Limit{Tolerated: s.margin(threshold)}
	b.allocateWindows(into, s.step)
	for k, w := range s.merged(s.canaryWindows(f.key, threshold), s.stableWindows(f.key, threshold)) {
		into.add(s.from+k, s.step, Window{Canary: w.canary, Stable: w.stable})
	}
}

// drawAnswers draws the requests with the class of status that shown describes.
func (b *basis) drawAnswers(shown figures, into *Curve) error {
	canary, stable, _, err := b.versions()
	own, others := canary.Answers, stable.Answers
	into.What, into.Limit = statusVerbs[shown.answers]+" requests", Limit{ByWindow: true}
	for key := range stable.Slices {
		if (sliceFinding{key: key}).name() == shown.slice {
			own, others, into.What = canary.Slices[key].Answers, stable.Slices[key].Answers, shown.slice+": "+into.What
		}
	}
	b.allocateWindows(into, tally.StepFor(max(canary.Interval, stable.Interval)))
	for k := range into.Windows {
		from, to := time.Duration(k)*into.Step, time.Duration(k+1)*into.Step
		into.Windows[k] = Window{Canary: withStatus(shown.answers, own(from, to)), Stable: withStatus(shown.answers, others(from, to))}
	}
	return err
}

// drawEvents draws counts that were not compared with the stable version. They have only a fixed limit, if any.
// bothFail is true if the stable version breaks it too.
func (b *basis) drawEvents(bothFail bool, into *Curve) error {
	canary, stable, _, err := b.versions()
	if len(canary.Windows) == 0 && err != nil {
		return err
	}
	c, events := b.comparison, b.events
	into.What, into.Limit = c.caption(0, ""), Limit{ByWindow: true}
	if c.limit != "" {
		into.Limit = Limit{Fixed: &c.maxRatio}
	}
	if b.judgesRevert() {
		if last, _ := b.stableLast(); last.Total > 0 { // The outcome has reported the error.
			into.Limit = Limit{Fixed: new(min(1, b.revertTolerance(last)))}
		}
	}
	if bothFail {
		into.Limit.Tolerated = c.tolerated
	}
	if len(events.Windows) == 0 {
		events = canary.Of(0)
	}
	if canary.HasProbes() && len(stable.Windows) > 0 && c.limit != "" {
		stable = stable.WithoutProbes(judge.Errors)
	}
	b.allocateWindows(into, tally.StepFor(max(canary.Interval, stable.Interval)))
	rows := func(of judge.Windows) [][]judge.Counts {
		return tally.Spread([]judge.Windows{of}, 1, into.Step, int64(len(into.Windows)))
	}
	others := rows(stable.Of(0))
	for k, row := range rows(events) {
		into.Windows[k] = Window{Canary: row[0], Stable: others[k][0]}
	}
	return nil
}
