package evaluate

import (
	"errors"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/internal/skew"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// A failed request is fast, uses little CPU and calls nobody. So a version that fails, or that users go back from, is
// a standard only for failed requests. This file sets the other comparisons aside: they are shown as if advisory.

// Why a metric is set aside.
const (
	revertNote        = "not judged, because a revert fails only by failed requests"
	stableFailingNote = "not judged, because the stable version fails requests"
)

// comparesOtherThanFailures reports whether a metric measures the canary by the stable version, in something other
// than failed requests.
func comparesOtherThanFailures(m v1alpha1.Metric) bool {
	return m.Ratio == nil && m.Condition == nil && !metrics.FindsLeak(m)
}

// whySetAside returns why a metric has no part in the verdict although its role gives it one, or "".
func (a *analysis) whySetAside(m v1alpha1.Metric) string {
	switch {
	case m.Role == v1alpha1.RoleAdvisory:
		return ""
	case a.request.IsRevert && (comparesOtherThanFailures(m) || m.Condition != nil):
		return revertNote
	case a.mayHarmStable && m.Neighbors != nil:
		return ""
	case a.isStableUnfit && comparesOtherThanFailures(m):
		return stableFailingNote
	}

	return ""
}

// inEffect returns m with the role that it has in this evaluation.
func (a *analysis) inEffect(m v1alpha1.Metric) v1alpha1.Metric {
	if a.whySetAside(m) != "" {
		m.Role = v1alpha1.RoleAdvisory
	}

	return m
}

// requestInEffect returns the request with the roles that its metrics have in this evaluation.
func (a *analysis) requestInEffect() metrics.Request {
	r := a.request
	r.Templates = slices.Clone(r.Templates)
	for i := range r.Templates {
		spec := &r.Templates[i].Spec
		spec.Metrics = slices.Clone(spec.Metrics)
		for k, m := range spec.Metrics {
			spec.Metrics[k] = a.inEffect(m)
		}
	}

	return r
}

// setAside returns o for display only.
func (o outcome) setAside(why string) outcome {
	if o.value == v1alpha1.VerdictFail || o.step == v1alpha1.VerdictFail { // That would read as the end of the release.
		o.value, o.step = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive
	}

	o.message = why + ": " + o.message
	o.figures = o.figures.noting(why)
	o.samples, o.counters, o.notices, o.slices = evidence.SamplesUnknown, nil, nil, nil

	return o
}

// findStableUnfit reports whether a required Ratio shows that the stable version is no standard. isPending is true
// while only the read of its past can tell.
func (a *analysis) findStableUnfit() (isUnfit, isPending bool) {
	if a.request.HasStableFailed || a.request.IsRevert {
		return true, false
	}

	// Without a sign of harm, the past is not worth a query.
	mayReadPast := slices.ContainsFunc(a.metrics, func(m *analyzedMetric) bool {
		o := &m.outcome
		showsHarm := o.value == v1alpha1.VerdictFail || o.excess > 0 || o.looksWorse
		return showsHarm && m.Role != v1alpha1.RoleAdvisory && comparesOtherThanFailures(m.Metric)
	})

	for _, m := range a.metrics {
		e := m.outcome.counted.requests
		if m.Ratio == nil || m.Role == v1alpha1.RoleAdvisory || e == nil {
			continue
		}

		isUnfit, err := e.isStableUnfit(mayReadPast)
		if isUnfit {
			return true, false
		}
		isPending = isPending || errors.Is(err, feed.ErrUnread)
	}

	return false, isPending
}

// findHarmToStable reports whether the canary's calls may be why the stable version fails: they differ from its calls,
// and it did well until this release. More traffic would then be no fix.
func (a *analysis) findHarmToStable() bool {
	callsDiffer := slices.ContainsFunc(a.metrics, func(m *analyzedMetric) bool {
		return m.Neighbors != nil && m.Role != v1alpha1.RoleAdvisory && len(m.outcome.notices) > 0
	})
	if !callsDiffer || !a.isStableUnfit || a.request.HasStableFailed || a.request.IsRevert {
		return false
	}

	return !slices.ContainsFunc(a.metrics, func(m *analyzedMetric) bool {
		e := m.outcome.counted.requests
		return m.Ratio != nil && m.Role != v1alpha1.RoleAdvisory && e != nil && e.mayHaveFailedBefore()
	})
}

// mayHaveFailedBefore reports whether the stable version's failure may have begun before the release.
func (e *evaluation) mayHaveFailedBefore() bool {
	past, err := e.pastIfAny()

	return err != nil || skew.Share(e.stableTimeline(tally.Counted{}, past).last()) >= failingShare
}

// isStableUnfit reports whether the stable version fails so many more requests than the canary that it is no standard.
// The error is that of reading the past, which counts only if the stable version has no traffic.
func (e *evaluation) isStableUnfit(mayReadPast bool) (bool, error) {
	if e.request.HasStableFailed {
		return true, nil
	}

	if mayReadPast && e.request.IsAlone() {
		return feed.Derive(e.evidence, unfitPastKey, func() (bool, error) {
			past, err := e.pastIfAny()
			return err == nil && e.failsMoreThanCanary(past), err
		})
	}

	return feed.Derive(e.evidence, unfitKey, func() (bool, error) { return e.failsMoreThanCanary(&tally.Past{}), nil })
}

// failsMoreThanCanary implements isStableUnfit.
func (e *evaluation) failsMoreThanCanary(past *tally.Past) bool {
	canary, stable, _, err := e.versions()
	if err != nil {
		return false // checkTotal reports it, and missing data must not hide a failure.
	}

	own, others := usersOf(canary), e.stableTimeline(stable, past)
	if others.endsFailing(e.alpha) && failsLess(own.last(), others.last()) {
		return true
	}

	return e.hadOutageAlone(usersOf(stable), own)
}

// failsLess reports whether the canary may fail far less than the stable version. That takes no proof, so that a fix
// is safe from its first request on. Versions that fail alike can be compared.
func failsLess(canary, stable judge.Counts) bool {
	const alike = 0.75

	return skew.Share(canary) <= min(alike*lowerShare(stable), skew.Share(stable)-failingShare)
}

// hadOutageAlone reports whether only the stable version failed a large part of its requests for some minutes of this
// release. Comparisons cover the whole release, so they would fail the canary once the stable version has recovered.
func (e *evaluation) hadOutageAlone(stable, canary timeline) bool {
	const largeShare = 0.25

	minutes := int64(e.request.Now.Sub(e.request.Start)/time.Minute) + 1
	others := tally.Spread([]judge.Windows{stable.Windows}, 1, time.Minute, minutes)
	own := tally.Spread([]judge.Windows{canary.Windows}, 1, time.Minute, minutes)

	for k := 1; k < len(others); k++ {
		failed, meanwhile := others[k-1][0].Plus(others[k][0]), own[k-1][0].Plus(own[k][0])
		if meanwhile.Total >= judge.MinTotal && failsLess(meanwhile, failed) && isProvenAbove(failed, largeShare, e.alpha) {
			return true
		}
	}

	return false
}

// mayBeUsualRefusals reports whether an unfit stable version would refuse as many requests as the canary, if it did not
// fail them first. The arguments count each version's refusals.
func (e *evaluation) mayBeUsualRefusals(own, control judge.Counts) (bool, error) {
	// A canary that refuses more than this share may only have turned errors into refusals.
	const mostRefused = 1.0 / 3

	isUnfit, err := e.isStableUnfit(true)
	if !isUnfit {
		return false, err
	}

	last, err := e.stableLast()
	control.Total = max(1, control.Bad, control.Total*(1-skew.Share(last)))

	return lowerShare(own) <= min(mostRefused, toleratedRefusals(control)), err
}

// usualOpen returns how many open requests a canary pod may have merely because it takes longer to serve a request
// than an unfit stable version takes to fail it.
func (e *evaluation) usualOpen(canary tally.Counted, pods int) (float64, error) {
	const slowAnswer = 5 * time.Second

	if e.request.IsRevert { // It has a rule of its own, in ifServesLess.
		return 0, nil
	}

	isUnfit, err := e.isStableUnfit(true)
	if !isUnfit {
		return 0, err
	}

	period := max(time.Minute, tally.StepFor(canary.Interval))
	_, answered := canary.Of(0).Since(canary.Newest.Add(-period))

	return answered / float64(pods) * slowAnswer.Seconds() / period.Seconds(), nil
}

// stableLast returns how the stable version did last, in this release or before it.
func (e *evaluation) stableLast() (judge.Counts, error) {
	_, stable, _, err := e.versions()
	if err != nil {
		return judge.Counts{}, err
	}

	past, err := e.pastIfAny()
	if err != nil {
		return judge.Counts{}, err
	}

	return e.stableTimeline(stable, past).last(), nil
}

// pastIfAny returns the stable version's past, which is empty if none of its pods is known.
func (e *evaluation) pastIfAny() (*tally.Past, error) {
	if len(e.request.Past(e.comparison.Measure).Names) == 0 {
		return &tally.Past{}, nil
	}

	return e.evidence.Past()
}
