package evaluate

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/feed"
)

// rollingSignal evaluates a signal during a rolling update, in which callers cannot tell the versions apart.
// It compares the Services with their past, and the versions by their pods' own proxies, if they have any.
func (e *evaluation) rollingSignal(metric v1alpha1.Metric) outcome {
	pods := e.orNoData(e.compareProxies(metric)) // After an error, the Services may still fail.
	services, _ := feed.Derive(e.evidence, servicesKey, func() (*evaluation, error) { return e.ofServices(), nil })
	// Cold pods may be arbitrarily slow, so no margin can allow for them.
	if pods.value == v1alpha1.VerdictFail || metric.Latency != nil && services.hasColdPods {
		return pods
	}
	o := services.events(metric)
	if pods.value == v1alpha1.VerdictNoData && !o.blocks() {
		return pods
	}
	o.figures = o.figures.noting("the new version's value includes the remaining stable pods")
	return o
}

// ofServices returns the evaluation that compares the Services in the rolling update with their past.
func (e *evaluation) ofServices() *evaluation {
	r := e.request
	r.Start, r.StepStart, r.StableUntil, r.RollingSince = r.RollingSince, r.RollingSince, r.Start, time.Time{}
	r.WarmUp = 0 // Pods start all the time.
	if r.Requests != nil {
		r.Requests = new(*r.Requests)
		r.Requests.PodTotal, r.Requests.PodFailed, r.Requests.PodDurations = nil, nil, nil
	}
	services := e.with(r, e.comparison)
	services.hasColdPods = e.request.WarmUp > 0
	return services
}

// compareProxies compares the versions in a signal as the pods' own proxies count it.
func (e *evaluation) compareProxies(metric v1alpha1.Metric) (outcome, error) {
	none := e.noControl("the signal cannot tell the versions apart during the rolling update")
	pods, err := feed.Derive(e.evidence, proxiesKey, func() (*evaluation, error) {
		c, err := e.parseEvents(metric)
		own, ok := c.perPodMeasure(c.IsHistogram())
		if err != nil || !ok || c.limit != "" {
			return nil, err
		}
		own.Least = c.Least
		c.measure, c.started = own, nil
		return e.with(e.request, c), nil
	})
	if pods == nil {
		return none, err
	}
	judge := (*evaluation).runChecks
	if pods.comparison.IsHistogram() {
		if pods, err = pods.withThresholds(); len(pods.comparison.Bounds) == 0 {
			return none, err
		}
		judge = (*evaluation).allowForJVM
	}
	o := judge(pods)
	if o.value == v1alpha1.VerdictNoData && o.err == nil {
		return none, nil // Signals do not require that the pods' proxies are scraped.
	}
	return o, nil
}
