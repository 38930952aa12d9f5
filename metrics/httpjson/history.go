package httpjson

import (
	"slices"
	"sync"
	"time"

	"github.com/weir-dev/weir/metrics"
)

const (
	// staleAfter is how much older than one interval a value may be.
	staleAfter = 2 * time.Minute
	// maxSkew is how far the endpoint's clock may be ahead.
	maxSkew = 10 * time.Second
)

// reading is a value from one response.
type reading struct {
	value    float64
	received time.Time
	// age is zero without an Age header. measured is the result of the time expression, if hasTime is true.
	age      time.Duration
	measured time.Time
	hasTime  bool
}

// history holds the latest measurements of one Condition.
type history struct {
	mutex  sync.Mutex
	values []metrics.Value
	// next is when a request is due.
	next time.Time
	// last is the latest reading that was counted.
	last reading
	// problem explains the latest missing value.
	problem string
}

// advance reports whether a request is due, and returns the end of its interval.
func (h *history) advance(q metrics.ConditionQuery) (end time.Time, isDue bool) {
	r := &q.Request
	switch {
	case r.Now.Before(h.next):
		return end, false
	case r.Now.Sub(h.next) > staleAfter: // This includes the first request.
		h.next, h.values = r.Now, nil
	}
	end = h.next.Add(r.Now.Sub(h.next).Truncate(q.Interval))
	h.next = end.Add(q.Interval)
	return end, true
}

// add records the result of a request, unless it repeats a value that was counted already.
func (h *history) add(q metrics.ConditionQuery, end time.Time, r reading, err error) {
	measured, isNew := r.received, true
	switch {
	case r.hasTime:
		measured, isNew = r.measured, r.measured.After(h.last.measured)
	case r.age > 0:
		// Assume the earliest time. The request was sent after end.
		measured = end.Add(-r.age)
		isNew = measured.After(h.last.received)
	}
	if err == nil {
		err = checkTime(q, measured, r.received)
	}
	v := metrics.Value{Time: end}
	switch {
	case err != nil:
		v.Missing, h.problem = reasonOf(err), err.Error()
	case !isNew:
		return
	default:
		if v.Value, h.last = r.value, r; measured.Before(end) {
			v.Time = measured
		}
	}
	h.values = append(h.values, v)
	h.values = slices.Delete(h.values, 0, max(0, len(h.values)-q.Count))
}

// checkTime returns an error unless a value is recent and belongs to the release.
func checkTime(q metrics.ConditionQuery, measured, now time.Time) error {
	switch maxAge := q.Interval + staleAfter; {
	case now.Sub(measured) > maxAge:
		return failure(metrics.StaleData, "the value is older than %s: check that the endpoint still measures, and that no cache answers for it", maxAge)
	case measured.Before(q.Request.Start):
		return failure(metrics.StaleData, "the value was measured before the analysis began")
	case measured.Sub(now) > maxSkew:
		return failure(metrics.StaleData, "http.time is in the future: check its unit and the endpoint's clock")
	}
	return nil
}

func (h *history) measurements(q metrics.ConditionQuery) metrics.Measurements {
	m := metrics.Measurements{Values: slices.Clone(h.values), Message: h.problem, Next: h.next}
	if names := Placeholders(*q.Metric.HTTP); slices.Contains(names, "start") || slices.Contains(names, "startUnix") {
		m.Window = q.Interval
	}
	return m
}
