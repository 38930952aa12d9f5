package evaluate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// comparison of the two versions.
type comparison struct {
	measure
	tolerated judge.Margin
	// coldToo says that pods count while they are cold, too, if they are much worse.
	coldToo bool
}

// inquiry into a comparison, with what it rests on.
type inquiry struct {
	*judge.Inquiry
	baseline baseline
	// rows of the canary's warm pods, of the stable version, and of all pods of the canary.
	warm, stable, all [][]judge.Counts
	// pods of the canary that were warm in each row.
	pods []int
	// each reads the pods one by one, nil if they are not told apart. witness is set where a mesh counts.
	each    *tally.PodReader
	witness *judge.Witness
	// first row of the step.
	first int
}

// compare judges the canary by what the stable version does at the same moments.
func (l *look) compare(ctx context.Context, source metrics.Source, c comparison) (outcome, error) {
	return l.sound(ctx, source, c.measure, func(canary tally.Counted) (outcome, error) {
		stable, ok, err := l.control(ctx, source, c.measure, canary)
		switch {
		case err != nil:
			return outcome{}, err
		case !ok:
			return l.noControl("there is no stable version to compare with"), nil
		}
		if len(stable.Owners) == 0 {
			return l.uncounted(ctx, source, c.measure, canary.Totals > 0)
		}
		o, err := l.against(ctx, source, c, canary, stable)
		if err != nil || o.value == v1alpha1.VerdictFail {
			return o, err
		}
		return l.unlessMistaken(ctx, source, c.measure, l.unlessCountedOtherwise(c.measure, o, canary, stable), canary, stable)
	})
}

// unlessCountedOtherwise is the outcome, unless the canary counts something else than the
// stable version does: that is neither a pass nor a lack of requests.
func (l *look) unlessCountedOtherwise(m measure, o outcome, canary, stable tally.Counted) outcome {
	if label := m.Renamed(canary, stable); label != "" {
		return l.noData(metrics.NoSeries, fmt.Sprintf("the counters of the canary have no label %s, but bad selects by it and the stable version has it", label), time.Time{})
	}
	if !l.routed() && !m.PerTime {
		return l.unlessIdle(m, o, canary, stable)
	}
	weight := float64(l.request.Weight) / float64(v1alpha1.FullWeight)
	if o.step == v1alpha1.VerdictPass || l.young() || weight <= 0 || weight >= 1 || m.PerTime {
		return o
	}
	_, events := canary.Of(0).Since(l.begin())
	_, others := stable.Of(0).Since(l.begin())
	if due := others * weight / (1 - weight); due >= judge.MinTotal && events < due/10 {
		o = l.inconclusive(ReasonNoRequests, fmt.Sprintf("%s events where its share of the traffic should give %s: check that callers reach the canary, and that it uses the same metric name",
			count(events), count(due)))
		o.newest = canary.Newest
	}
	return o
}

// control are the counts of the stable version, if there is one.
func (l *look) control(ctx context.Context, source metrics.Source, m measure, canary tally.Counted) (stable tally.Counted, ok bool, err error) {
	party := l.party(m, tally.Stable).Some(stablePods)
	if len(party.Names) == 0 {
		return tally.Counted{}, false, nil
	}
	stable, err = l.count(ctx, source, m, party, canary.Newest)
	return stable, err == nil, err
}

// uncounted is the outcome while the stable version has none of the counters. Of pods that are
// scraped that is missing data, as of those that are not: nobody knows what the versions do. Only
// a service that had nothing to count before the release has little traffic. canary says that the
// new version has them.
func (l *look) uncounted(ctx context.Context, source metrics.Source, m measure, canary bool) (outcome, error) {
	party := l.party(m, tally.Stable).Some(stablePods)
	if party.Shared() {
		return l.noControl("the stable version has no such series, so there is nothing to compare with"), nil
	}
	up, err := l.count(ctx, source, measure{tally.Measure{PerTime: true}}, party, time.Time{})
	if err != nil {
		return outcome{}, err
	}
	if len(up.Owners) == 0 {
		return l.noData(metrics.NoSeries, "the source has no samples of the stable version's pods to compare with: are they scraped?", time.Time{}), nil
	}
	quiet, known, err := l.quiet(ctx, source, m)
	if err != nil {
		return outcome{}, err
	}
	if quiet {
		return l.noControl("the stable version has had nothing to count yet, so there is nothing to compare with"), nil
	}
	for _, s := range m.Total {
		why, _, err := l.sightOf(source, tally.Stable).unseen(ctx, s, m.IsHistogram())
		switch {
		case err != nil:
			return outcome{}, err
		case why != "" && canary:
			why = fmt.Sprintf("only the new version has %s, so there is nothing to compare it with: select what both have, or promote it by hand", s)
			fallthrough
		case why != "":
			o := l.noData(metrics.NoSeries, why, time.Time{})
			if known { // Else the next look goes on with the past, which may show that the service is quiet.
				o.next = l.request.Now.Add(maxPace)
			}
			return o, nil
		}
	}
	return l.inconclusive(ReasonNotSeenYet, "the counters of the stable version have only just appeared"), nil
}

// noControl is the outcome where the canary cannot be compared. No time will change that.
func (l *look) noControl(why string) outcome {
	o := l.inconclusive(ReasonNoControl, why)
	o.passAt, o.next = l.after(math.Inf(1)), l.request.Now.Add(maxPace)
	o.soonest = o.passAt
	return o
}

// grounds are what a comparison rests on: what both versions did in the questions that both can
// answer, and what the stable one did before.
type grounds struct {
	comparison
	baseline       baseline
	canary, stable tally.Counted
	// each pod of the canary, for one inquiry.
	each *tally.PodReader
}

// grounds of a comparison. Those of histograms without a bucket in common have no bounds.
func (l *look) grounds(ctx context.Context, source metrics.Source, c comparison, canary, stable tally.Counted) (grounds, error) {
	b := baseline{Control: judge.Control{Tolerated: c.tolerated}, step: judge.WindowStep}
	if _, total := canary.Of(0).Since(l.request.Start); total > 0 {
		// What was before the release is read once, now that all of it has come.
		var err error
		if b, err = l.baseline(ctx, source, c, canary); err != nil {
			return grounds{}, err
		}
	}
	pods, err := l.eachPod(ctx, source, c.measure, canary)
	if err != nil {
		return grounds{}, err
	}
	if canary.Lives, err = l.lives(ctx, source, c.measure, canary, pods); err != nil {
		return grounds{}, err
	}
	whole := wholeQuestions(c.Questions(), canary, stable)
	if len(wholeQuestions(c.Questions(), canary, stable, pods)) < len(whole) {
		pods = tally.Counted{} // Their proxies have different buckets than the callers'.
	}
	if len(c.Bounds) > 0 {
		b.Control = b.WithMore(l.more(source, c.measure))
		c.Bounds, canary, stable = pick(c.Bounds, whole), only(canary, whole), only(stable, whole)
		b.Usual = pick(b.Usual, whole)
	}
	return grounds{comparison: c, baseline: b, canary: canary, stable: stable, each: pods.ByPod(whole)}, nil
}

// against judges the canary by the stable version.
func (l *look) against(ctx context.Context, source metrics.Source, c comparison, canary, stable tally.Counted) (outcome, error) {
	g, err := l.grounds(ctx, source, c, canary, stable)
	switch {
	case err != nil:
		return outcome{}, err
	case len(g.Bounds) == 0 && len(c.Bounds) > 0:
		return l.noControl("the histograms of the two versions have different buckets, so they cannot be compared"), nil
	}
	return l.found(g.comparison, l.inquire(g), g.canary, g.stable)
}

// eachPod gives counts that tell the canary's pods apart, or none if the canary is judged as a
// whole. Where a mesh counts, they are those of the pods' own proxies.
func (l *look) eachPod(ctx context.Context, source metrics.Source, m measure, canary tally.Counted) (tally.Counted, error) {
	own, hasProxies := m.ofPods(m.Bounds)
	switch {
	case m.PerTime: // A pod that crashes is the version's fault.
	case m.By == nil:
		return canary, nil
	case hasProxies:
		own.Least = m.Least
		return l.count(ctx, source, own, l.party(own, tally.Canary).Some(stablePods), time.Time{})
	}
	return tally.Counted{}, nil
}

// lives of the canary's pods. Proxies that have no usable durations still count requests.
func (l *look) lives(ctx context.Context, source metrics.Source, m measure, canary, pods tally.Counted) (map[string]tally.Life, error) {
	if _, hasProxies := m.ofPods(nil); !hasProxies {
		return canary.Lives, nil
	}
	var err error
	if len(pods.Lives) == 0 && len(m.Bounds) > 0 {
		m.Bounds = nil
		pods, err = l.eachPod(ctx, source, m, canary)
	}
	return pods.Lives, err
}

// wholeQuestions are those that all histograms of both versions can answer. A version may
// have buckets of its own, and clients merge those of a native histogram when these become
// too many.
func wholeQuestions(number int, versions ...tally.Counted) []int {
	var whole []int
	for i := range number {
		if !slices.ContainsFunc(versions, func(c tally.Counted) bool { return i < len(c.Torn) && c.Torn[i] }) {
			whole = append(whole, i)
		}
	}
	return whole
}

// only some of the questions.
func only(c tally.Counted, questions []int) tally.Counted {
	c.Windows, c.Warm, c.Culprits = pick(c.Windows, questions), pick(c.Warm, questions), pick(c.Culprits, questions)
	return c
}

// pick elements, of a list that may be empty.
func pick[T any](list []T, indices []int) []T {
	if len(list) == 0 {
		return nil
	}
	picked := make([]T, len(indices))
	for i, index := range indices {
		picked[i] = list[index]
	}
	return picked
}

// inquire judges all windows since the release began.
func (l *look) inquire(g grounds) inquiry {
	c, b, canary, stable := g.comparison, g.baseline, g.canary, g.stable
	number := int64(l.request.Now.Sub(l.request.Start)/b.step) + 1
	rows := func(w []judge.Windows) [][]judge.Counts { return tally.Spread(w, c.Questions(), b.step, number) }
	i := inquiry{baseline: b, warm: rows(canary.Warm), stable: rows(stable.Warm), all: rows(canary.Windows)}
	if i.each = g.each; c.By != nil {
		i.witness = &judge.Witness{}
	}
	i.pods = make([]int, len(i.warm))
	for k := range i.pods {
		end := l.request.Start.Add(time.Duration(k) * b.step)
		cold := false
		if i.pods[k], cold = canary.Serving(end.Add(-b.step), end, min(l.request.WarmUp, tally.LongestWarmUp)); cold && c.By != nil {
			clear(i.warm[k]) // Nobody knows which of these requests the cold ones had.
		}
	}
	i.first = int(max(0, l.request.StepStart.Sub(l.request.Start)+b.step-1) / b.step)
	i.Inquiry = l.judgement(c, b.Control).Begin()
	i.walk(l.passing(b))
	return i
}

// judgement is the question of a comparison.
func (l *look) judgement(c comparison, control judge.Control) judge.Comparison {
	return judge.Comparison{Control: control, Alpha: l.alpha, Beta: beta, Kind: c.Kind(), Questions: c.Questions(), ColdToo: c.coldToo}
}

// walk through the windows, of which those from first on are the step's.
func (i *inquiry) walk(passing judge.Margin) {
	for k := range i.warm {
		if k == i.first {
			i.Step(passing)
		}
		p := judge.Pair{Canary: i.warm[k], All: i.all[k], Stable: i.stable[k], Pods: i.pods[k]}
		if i.each != nil {
			p.Each = i.each.Next(i.baseline.step, time.Duration(k+1)*i.baseline.step)
		}
		if i.witness != nil {
			i.witness.Reconcile(p.Canary, p.Each)
		}
		i.Add(p)
	}
	if i.first >= len(i.warm) {
		i.Step(passing)
	}
}

// found puts into words what an inquiry has found.
func (l *look) found(c comparison, i inquiry, canary, stable tally.Counted) (outcome, error) {
	worst := i.Worst()
	c.tolerated = i.baseline.Margin(worst)
	if bad, total := canary.Of(worst).Since(l.request.Start); bad > total && !c.PerTime {
		return outcome{}, contradiction(bad, total)
	}
	warm, control := i.Seen()
	seen, step := sides{canary: warm[worst], stable: control[worst]}, sidesOf(canary, stable, worst, l.request.StepStart)
	o := outcome{step: i.Verdict(), newest: canary.Newest, next: l.request.Now.Add(pace(canary.Interval))}
	switch {
	case o.step == v1alpha1.VerdictFail:
		seen = sidesOf(canary, stable, worst, l.request.Start)
		o.reason = ReasonWorseThanStable
		o.message = c.worseText(worst, seen, l.leastTimes(c, i, worst), canary.Culprits[worst])
	case o.step == v1alpha1.VerdictPass:
		o.reason, o.message = ReasonMetricsPassed, c.seenText(worst, seen)
	case o.step == v1alpha1.VerdictInconclusive:
		seen = step
		o.reason, o.message = l.tooFew(c, step.canary, o.newest)
	case step.stable.Total == 0 && !l.young():
		o.step, o.reason = v1alpha1.VerdictInconclusive, ReasonNoControl
		o.message = "the stable version has counted nothing in this step, so there is nothing to compare with"
	default:
		o.reason, o.message = ReasonNotProven, c.seenText(worst, seen)+c.unsureText(seen, i.Suspected())
	}
	if o.step != v1alpha1.VerdictFail {
		o.message += lonersText(pick(i.each.Names, i.Loners()))
	}
	o.lone = i.IsLone() || l.request.Now.Sub(l.begin()) >= judge.StallTime && i.IsStalled()
	o.passAt, o.soonest = l.outlook(i, step)
	o.value, o.canary, o.stable = o.step, c.fraction(seen.canary), c.fraction(seen.stable)
	if seen.canary.Total > 0 {
		o.message += c.nameless(canary, stable)
	}
	return o, nil
}

// sides are the events of both versions.
type sides struct{ canary, stable judge.Counts }

// sidesOf a question since a time.
func sidesOf(canary, stable tally.Counted, question int, since time.Time) sides {
	of := func(version tally.Counted) judge.Counts {
		bad, total := version.Of(question).Since(since)
		return judge.Counts{Bad: bad, Total: total}
	}
	return sides{canary: of(canary), stable: of(stable)}
}

// outlook is when a pass can be expected, and when it could be at the soonest. Both are zero
// after a verdict, and of a canary that looks worse: it does not lack requests alone.
func (l *look) outlook(i inquiry, step sides) (passAt, soonest time.Time) {
	if v := i.Verdict(); v == v1alpha1.VerdictFail || v == v1alpha1.VerdictPass || i.Suspected() {
		return time.Time{}, time.Time{}
	}
	passAt = l.passAt(i, i.PassAfter(), step)
	return passAt, tally.Earlier(passAt, l.passAt(i, i.AlikeAfter(), step))
}

// passAt is when a pass can be expected that takes so many windows.
func (l *look) passAt(i inquiry, windows float64, step sides) time.Time {
	young := (i.Counted()-1)*float64(i.baseline.step) < float64(soundStep)
	switch {
	case step.stable.Total == 0 || step.canary.Total == 0 && !young:
		return l.after(math.Inf(1))
	case young:
		return time.Time{}
	case math.IsInf(windows, 1) && step.canary.Total < judge.MinTotal:
		return l.enough(step.canary.Total)
	case math.IsInf(windows, 1):
		return time.Time{}
	}
	return l.request.Start.Add(time.Duration((float64(i.first) + windows) * float64(i.baseline.step)))
}

// enough is when so many events have become enough for any verdict. Until then a few bad
// ones do not say that there will be no pass.
func (l *look) enough(total float64) time.Time { return l.after(judge.MinTotal / total) }

// young tells whether a step has not lasted long enough for its traffic to say something.
func (l *look) young() bool { return l.request.Now.Sub(l.begin()) < soundStep }

// after is when the step has lasted so many times as long as it has.
func (l *look) after(times float64) time.Time {
	if l.young() {
		return time.Time{}
	}
	begin := l.begin()
	if far := float64(l.request.Now.Sub(begin)) * times; far < float64(metrics.Never(begin).Sub(begin)) {
		return begin.Add(time.Duration(far))
	}
	return metrics.Never(l.request.Now)
}

// soundStep is how long a step has to last before its traffic says something.
const soundStep = time.Minute

// passing is the margin that a pass refutes: the less traffic the next step gives the
// canary, the wider.
func (l *look) passing(b baseline) judge.Margin {
	next := 1.0
	if l.request.NextWeight > 0 {
		next = float64(l.request.NextWeight) / float64(v1alpha1.FullWeight)
	}
	return judge.Passing(b.rate, next)
}

// leastTimes is how many times as bad the canary is at least in a question, by the same
// evidence.
func (l *look) leastTimes(c comparison, i inquiry, question int) float64 {
	c.Bounds = nil
	only := func(rows [][]judge.Counts) (one [][]judge.Counts) {
		for _, row := range rows {
			one = append(one, row[question:question+1])
		}
		return one
	}
	control := i.baseline.Control
	control.Usual = pick(control.Usual, []int{question})
	again := inquiry{all: only(i.all), warm: only(i.warm), stable: only(i.stable), pods: i.pods}
	low, high := math.Log(control.Margin(0).Relative), math.Log(mostTimes)
	for range 10 {
		middle := (low + high) / 2
		control.Tolerated.Relative = math.Exp(middle)
		again.Inquiry = l.judgement(c, control).Begin()
		again.walk(control.Tolerated)
		if again.Verdict() == v1alpha1.VerdictFail {
			low = middle
		} else {
			high = middle
		}
	}
	return math.Exp(low)
}
