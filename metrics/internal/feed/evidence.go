package feed

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// Evidence holds what has been read for one metric in one evaluation. Each method returns one part.
type Evidence struct {
	reader  *Reader
	request Request
	// measure defines the events that are counted, if any.
	measure tally.Measure
	// source is nil before Open, and if sourceErr is set.
	source    metrics.Source
	sourceErr error
	// sourceName names the MetricSource.
	sourceName string
	parts      map[any]*part
}

// Evidence returns empty Evidence for a metric. Only Open may be called on it.
func (r *Reader) Evidence(request metrics.Request) *Evidence {
	return &Evidence{reader: r, request: Request{Request: request, Extent: r.extent}, parts: map[any]*part{}}
}

// Request returns the request that e is about.
func (e *Evidence) Request() Request { return e.request }

// For returns empty Evidence from the same source for another request or measure.
func (e *Evidence) For(request Request, m tally.Measure) *Evidence {
	other := *e
	other.request, other.measure, other.parts = request, m, map[any]*part{}
	return &other
}

// Open returns the Evidence from the source of a template. Its request is set back by the delay of the source, so
// a metric gets the outcome that it would have had then without a delay. See also SourceError.
func (e *Evidence) Open(template metrics.Template) (*Evidence, error) {
	return get(e, "source", func(ctx context.Context) (*Evidence, error) {
		opened := &Evidence{reader: e.reader, request: e.request, sourceName: template.Spec.MetricSourceName, parts: map[any]*part{}}
		source, err := e.reader.feed.sources(ctx, opened.sourceName)
		if err != nil {
			opened.sourceErr = &metrics.Error{Failure: metrics.SourceUnavailable, Message: err.Error()}
			return opened, nil
		}
		if opened.source = source; metrics.DelayOf(source) > 0 {
			opened.request = opened.rewind(metrics.DelayOf(source))
		}
		opened.source = metrics.ForTemplate(source, template)
		return opened, nil
	})
}

// SourceError returns why there is no client for the source. Only Calls and AllCounters may be called after an error.
func (e *Evidence) SourceError() error { return e.sourceErr }

// rewind records the request, and returns it with the pods and the step of an earlier time. Those come from the
// first request since that time, which is a later one after a restart.
func (e *Evidence) rewind(delay time.Duration) Request {
	requests, entry := lock[[]metrics.Request](e, "")
	defer entry.mutex.Unlock()
	past, at := e.request.Request, e.request.Now.Add(-delay)
	*requests = slices.DeleteFunc(*requests, func(old metrics.Request) bool { return old.Now.Before(at) || !old.Now.Before(past.Now) })
	*requests = append(*requests, past)
	old := &(*requests)[0]
	past.Now, past.StepStart, past.RollingSince = at, old.StepStart, old.RollingSince
	past.StablePods, past.CanaryPods, past.StableReplicas, past.CanaryReplicas = old.StablePods, old.CanaryPods, old.StableReplicas, old.CanaryReplicas
	past.Weight, past.SessionWeight, past.AllTraffic = old.Weight, old.SessionWeight, old.AllTraffic
	if past.StepStart.After(at) {
		past.StepStart = time.Time{}
	}
	if past.RollingSince.After(at) {
		past.RollingSince = time.Time{}
	}
	return Request{Request: past, Delay: delay, Extent: e.request.Extent}
}

// Lately is the period within which every running pod is expected to have been scraped.
const Lately = 2 * time.Minute

// StablePods returns the stable version's pods. If the request lacks them because they are gone, the source names them.
func (e *Evidence) StablePods() ([]string, error) {
	r := &e.request
	if _, ok := e.source.(metrics.ConditionSource); ok || !r.IsReplaced() && !r.IsRolling() || len(r.StablePods) > 0 {
		return r.StablePods, nil
	}
	return get(e, "stable pods", func(ctx context.Context) ([]string, error) {
		pods, err := e.findPods(ctx, r.PastEnd(), Lately)
		return slices.DeleteFunc(slices.Clone(pods), func(pod string) bool { return r.IsRolling() && slices.Contains(r.CanaryPods, pod) }), err
	})
}

// findPods returns the names of the workload's pods that have samples in the period before end, or nil. Once found,
// they are kept for each length of the period.
func (e *Evidence) findPods(ctx context.Context, end time.Time, period time.Duration) ([]string, error) {
	pods, entry := lock[[]string](e, period.String())
	defer entry.mutex.Unlock()
	for _, selector := range PodSelectors(e.request.Templates) {
		if *pods != nil {
			break
		}
		series, err := e.source.Counters(ctx, selector, e.request.workload(), end.Add(-period), end)
		if err != nil {
			return nil, err
		}
		found := map[string]bool{}
		for _, s := range series {
			found[s.Owner] = true
		}
		*pods = slices.Sorted(maps.Keys(found))
	}
	return *pods, nil
}

// PodSelectors returns selectors whose series can reveal pod names, most reliable first.
func PodSelectors(templates []metrics.Template) []v1alpha1.Selector {
	selectors := []v1alpha1.Selector{"up"}
	for _, t := range templates {
		for _, m := range t.Spec.Metrics {
			switch {
			case m.Ratio != nil && m.Ratio.Signal == "":
				selectors = append(selectors, m.Ratio.Total)
			case m.Neighbors != nil && m.Neighbors.Signal == "":
				selectors = append(selectors, m.Neighbors.Calls)
			case m.Count != nil:
				selectors = append(selectors, m.Count.Events)
			case m.Gauge != nil:
				selectors = append(selectors, m.Gauge.Value)
			}
		}
	}
	return selectors
}
