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
	// coldStable also has the stable pods that are cold.
	coldStable [][]judge.Counts
	// pods of the canary that were warm in each row.
	pods []int
	// each reads the pods one by one, nil if they are not told apart. witness is set where a mesh counts.
	each    *tally.PodReader
	witness *judge.Witness
	// first row of the step.
	first int
	// alone are the rows in which the canary is compared with the past, nil if there is none.
	alone []bool
	// lacksPast says that the canary is alone, and there is too little to compare it with.
	lacksPast bool
}

// compare judges the canary by what the stable version does at the same moments.
func (l *look) compare(ctx context.Context, source metrics.Source, c comparison) (outcome, error) {
	return l.sound(ctx, source, c.measure, func(canary tally.Counted) (outcome, error) {
		stable, ok, err := l.control(ctx, source, c.measure, canary)
		switch {
		case err != nil:
			return outcome{}, err
		case l.isReplaced() && len(l.party(c.measure, tally.Stable).Names) > 0:
			return l.against(ctx, source, c, canary, stable)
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
	if len(party.Names) == 0 || l.isReplaced() {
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
	if all := c.Bounds; len(all) > 0 {
		b.Control = b.WithMore(l.more(source, c.measure))
		c.Bounds, canary, stable = pick(c.Bounds, whole), only(canary, whole), only(stable, whole)
		b.Usual = pick(b.Usual, whole)
		if len(whole) < len(all) {
			b.rows = slices.Clone(b.rows)
			for k, row := range b.rows {
				b.rows[k] = pick(row, whole)
			}
		}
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
		return l.count(ctx, source, own, l.canary(own), time.Time{})
	}
	return tally.Counted{}, nil
}

// lives of all pods of the canary. Durations are read of some only, and proxies that have no usable
// ones still count requests.
func (l *look) lives(ctx context.Context, source metrics.Source, m measure, canary, pods tally.Counted) (map[string]tally.Life, error) {
	if _, hasProxies := m.ofPods(nil); !hasProxies {
		return canary.Lives, nil
	}
	var err error
	if len(pods.Lives) < len(l.request.CanaryPods) && len(m.Bounds) > 0 {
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
	i := inquiry{baseline: b, warm: rows(canary.Warm), stable: rows(stable.Warm), all: rows(canary.Windows), coldStable: rows(stable.Windows)}
	if i.each = g.each; c.By != nil {
		i.witness = &judge.Witness{}
	}
	i.pods = make([]int, len(i.warm))
	warmUp := min(l.request.WarmUp, tally.LongestWarmUp)
	for k := range i.pods {
		from := l.request.Start.Add(time.Duration(k) * b.step)
		i.pods[k], _ = canary.Serving(from.Add(-b.step), from, warmUp)
		// Callers count the requests of a pod up to a window before it is scraped itself.
		if c.By != nil && warmUp > 0 && canary.HasBirth(from.Add(-warmUp), from.Add(2*b.step)) {
			clear(i.warm[k]) // Nobody knows which of these requests the cold ones had.
		}
	}
	i.first = int(max(0, l.request.StepStart.Sub(l.request.Start)+b.step-1) / b.step)
	since := len(i.all)
	if l.isAlone() {
		since = i.first
	}
	i.findAlone(since, int(max(0, stable.Newest.Sub(l.request.Start))/b.step), warmUp)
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
	firstAlone := slices.Index(i.alone, true)
	for k := range i.warm {
		// Pods that were released a moment ago have only been cold. That tolerates more, if anything.
		if k == firstAlone && !i.Recall(slices.Concat(i.baseline.rows, i.stable[:k]), i.baseline.step) && !i.Recall(i.coldStable[:k], i.baseline.step) {
			i.alone, i.lacksPast = nil, i.isAlone(len(i.all)-1)
		}
		switch {
		case k == 0, k == i.first && i.isAlone(k): // With all traffic, a version has to prove itself anew.
			i.Step(passing)
		case k == i.first:
			i.Continue()
		}
		p := judge.Pair{Canary: i.warm[k], All: i.all[k], Stable: i.stable[k], Pods: i.pods[k]}
		if i.each != nil {
			p.Each = i.each.Next(i.baseline.step, time.Duration(k+1)*i.baseline.step)
		}
		if i.witness != nil {
			i.witness.Reconcile(p.Canary, p.Each)
		}
		if i.isAlone(k) {
			i.AddAlone(p)
		} else {
			i.Add(p)
		}
	}
	if i.first >= len(i.warm) {
		i.Step(passing)
	}
}

// isAlone reports whether the canary is compared with the past in a row.
func (i *inquiry) isAlone(row int) bool { return row < len(i.alone) && i.alone[row] }
