package plan

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// Names of the simulated series, the Services and their labels.
const (
	totalSeries     = "total"
	badSeries       = "bad"
	slowSeries      = "slow"
	durationsSeries = "durations"
	eventsSeries    = "events"
	levelSeries     = "level"

	stableName   = "stable"
	canaryName   = "canary"
	serviceLabel = "service"
	sliceLabel   = "route"
)

// stableAge is the age of the stable pods when the release begins.
const stableAge = 2 * time.Hour

// phase is a period in which the canary's share of the traffic is constant.
type phase struct {
	from time.Time
	// share is the fraction of requests that the canary gets. lost is the fraction that stable no longer gets.
	share, lost float64
	pods        int32
}

// simulation is a deterministic metrics.Source for a simulated service. Its counters hold expected values,
// which can be fractional.
type simulation struct {
	scrape time.Duration
	// rate is the number of requests per second. baseline is the fraction that fails on stable.
	rate, baseline float64
	stable         int32
	phases         []phase
	fault          faults
	probes         []metrics.Probe
	// inPlace is true if canary pods replace stable ones. keepsNames is true if they also continue their series.
	inPlace, keepsNames bool
}

// faults holds the canary's fractions of failed and slow requests, and its events per pod and second.
type faults struct{ failed, slow, events float64 }

// usage returns how many requests a pod has received by the given time, and how many seconds it has run.
func (w *simulation) usage(canary bool, pod int, at time.Time) (requests, seconds float64) {
	if !canary {
		seconds = at.Sub(begin.Add(-stableAge)).Seconds()
		requests = seconds * w.rate
	}
	for i, p := range w.phases {
		end := at
		if i+1 < len(w.phases) && w.phases[i+1].from.Before(at) {
			end = w.phases[i+1].from
		}
		lasted := max(0, end.Sub(p.from).Seconds())
		switch {
		case !canary && w.inPlace: // The remaining pods keep their load.
		case !canary:
			requests -= lasted * w.rate * p.lost
		case pod < int(p.pods):
			requests += lasted * w.rate * p.share / float64(p.pods)
			seconds += lasted
		}
	}
	if !canary {
		requests /= float64(w.stable)
	}
	return requests, seconds
}

// size returns the pod count of a version at the given time. The canary's never decreases.
func (w *simulation) size(canary bool, at time.Time) int {
	if !canary && w.inPlace {
		return int(w.stable) - w.size(true, at)
	}
	if !canary {
		return int(w.stable)
	}
	n := int32(0)
	for _, p := range w.phases {
		if !p.from.After(at) {
			n = max(n, p.pods)
		}
	}
	return int(n)
}

// pods returns the names of a version's pods at the given time.
func (w *simulation) pods(canary bool, at time.Time) []string {
	name := stableName
	if canary {
		name = canaryName
	}
	names := make([]string, w.size(canary, at))
	for i := range names {
		names[i] = name + "-" + strconv.Itoa(i)
	}
	return names
}

// value returns the value of one pod's series at the given time.
func (w *simulation) value(series string, canary bool, pod int, at time.Time) float64 {
	requests, seconds := w.usage(canary, pod, at)
	fault := faults{failed: w.baseline}
	if canary {
		fault = w.fault
	}
	switch series {
	case totalSeries:
		return requests
	case badSeries:
		return requests * fault.failed
	case slowSeries:
		return requests * fault.slow
	case eventsSeries:
		return seconds * fault.events
	default:
		return 1
	}
}

// probed returns what probes and scrapes add to a series that a pod exports. That is the same at any weight.
func (w *simulation) probed(series string, canary bool, pod int, at time.Time) (requests float64) {
	if series != totalSeries || len(w.probes) == 0 {
		return 0
	}
	_, seconds := w.usage(canary, pod, at)
	for _, p := range w.probes {
		requests += seconds / cmp.Or(p.Period, w.scrape).Seconds()
	}
	return requests
}

// scrapes invokes call for each scrape in (start, end] at which owner exists. The owner is a pod, or a
// Service, whose values are the sum of its pods.
func (w *simulation) scrapes(owner string, start, end time.Time, call func(at time.Time, sum func(series string) float64)) {
	name, number, isPod := strings.Cut(owner, "-")
	canary := name == canaryName
	pod, _ := strconv.Atoi(number) // It is zero for a Service.
	// Stagger the scrapes of different pods.
	first := begin.Add(time.Duration(pod) * w.scrape / 10 % w.scrape)
	for at := first.Add(start.Sub(first).Truncate(w.scrape) - w.scrape); !at.After(end); at = at.Add(w.scrape) {
		pods := w.size(canary, at)
		if !at.After(start) || at.Before(begin.Add(-stableAge)) || pod >= pods && !w.keepsNames {
			continue
		}
		call(at, func(series string) float64 {
			if isUpdated := canary && pod < pods; isPod {
				return w.value(series, isUpdated, pod, at) + w.probed(series, isUpdated, pod, at)
			}
			sum := 0.0
			for i := range pods {
				sum += w.value(series, canary, i, at)
			}
			return sum
		})
	}
}

func labels(series, owner string) map[string]string {
	return map[string]string{"__name__": series, "instance": owner, sliceLabel: "/"}
}

// Counters implements metrics.Source.
func (w *simulation) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	if strings.Contains(string(selector), absentSeries) {
		return nil, nil
	}
	parsed, err := promql.ParseSelector(string(selector))
	if err != nil {
		return nil, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	if owners.Workload != "" {
		return w.usualRequests(parsed.Name(), start, end), nil
	}
	var all []metrics.Series
	for _, owner := range owners.Names {
		s := metrics.Series{Owner: owner, Labels: labels(parsed.Name(), owner)}
		w.scrapes(owner, start, end, func(at time.Time, sum func(string) float64) {
			s.Samples = append(s.Samples, metrics.Sample{Time: at, Value: sum(parsed.Name())})
		})
		if len(s.Samples) > 0 {
			all = append(all, s)
		}
	}
	return all, nil
}

// usualRequests returns the requests of the whole workload before the release, which have had the same rate for days.
func (w *simulation) usualRequests(series string, start, end time.Time) []metrics.Series {
	if series != totalSeries {
		return nil
	}

	const age = 7 * 24 * time.Hour

	s := metrics.Series{Owner: stableName, Labels: labels(series, stableName)}
	for at := start; !at.After(end); at = at.Add(time.Minute) {
		requests := math.Floor(w.rate * at.Sub(begin.Add(-age)).Seconds())
		s.Samples = append(s.Samples, metrics.Sample{Time: at, Value: requests})
	}

	return []metrics.Series{s}
}

// shares is the fraction of requests in each latency bucket, fastest first.
var shares = [...]float64{0.5, 0.3, 0.15, 0.04, 0.008, 0.002}

// Histograms implements metrics.Source. Slow requests fall into the last bucket.
func (w *simulation) Histograms(_ context.Context, _ v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	var all []metrics.Histogram
	for _, owner := range owners.Names {
		h := metrics.Histogram{Owner: owner, Labels: labels(durationsSeries, owner)}
		w.scrapes(owner, start, end, func(at time.Time, sum func(string) float64) {
			count, slow := sum(totalSeries), sum(slowSeries)
			d := metrics.Distribution{Time: at, Count: count}
			for i, share := range shares {
				requests, upper := share*(count-slow), float64(i+1)
				if i == len(shares)-1 {
					requests, upper = requests+slow, math.Inf(1)
				}
				d.Buckets = append(d.Buckets, metrics.Bucket{Lower: float64(i), Upper: upper, Count: requests})
			}
			h.Samples = append(h.Samples, d)
		})
		if len(h.Samples) > 0 {
			all = append(all, h)
		}
	}
	return all, nil
}

// Values implements metrics.Source. The query must be a number, which is returned as the value.
func (w *simulation) Values(_ context.Context, _, query string, queryRange metrics.QueryRange) ([]metrics.Value, error) {
	value, err := strconv.ParseFloat(query, 64)
	if err != nil {
		return nil, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	values := make([]metrics.Value, queryRange.Count)
	for i := range values {
		values[i] = metrics.Value{Time: queryRange.Start.Add(time.Duration(i) * queryRange.Step), Value: value}
	}
	return values, nil
}

// RequestsByService implements metrics.Source.
func (w *simulation) RequestsByService(context.Context, string, []string, time.Time, time.Time) ([]metrics.Series, bool, error) {
	return nil, false, nil
}
