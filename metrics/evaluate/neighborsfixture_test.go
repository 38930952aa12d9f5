package evaluate

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// calling describes a pod's calls to one host in one second. failed and refused are shares.
type calling struct{ perRequest, perSecond, failed, refused, seconds float64 }

// behavior changes the calls of a pod at a time. The host "" stands for the requests that it serves.
type behavior func(pod string, t float64, hosts map[string]*calling)

// when returns a behavior that changes the calls to a host in the interval [from, to), for the pods whose
// names have a prefix.
func when(prefix string, from, to float64, host string, change func(*calling)) behavior {
	return func(pod string, t float64, hosts map[string]*calling) {
		if strings.HasPrefix(pod, prefix) && t >= from && t < to {
			hosts[host] = cmp.Or(hosts[host], &calling{})
			change(hosts[host])
		}
	}
}

// callers is a source with client metrics. Its pods call payments once per request and poll flags.
type callers struct {
	fixture
	// counts holds the cumulative counts by pod, series and second of the pod's life.
	counts []map[callSeries][]float64
	// lag is the ingestion delay in seconds.
	lag float64
}

type callSeries struct{ name, host, code string }

// callersEnd is the last simulated second.
const callersEnd = 700

// newCallers returns three stable pods of the given age, and canary pods that serve a sixth as many requests.
func newCallers(age float64, canaries []string, behaviors ...behavior) *callers {
	f := &callers{fixture: fixture{scrape: 15}}
	for _, name := range []string{"s1", "s2", "s3"} {
		f.simulate(steady(name, 10-age, 30, 0), 30, behaviors)
	}
	for _, name := range canaries {
		f.simulate(steady(name, 10, 5, 0), 5, behaviors)
	}
	return f
}

func (f *callers) simulate(p pod, rate float64, behaviors []behavior) {
	counts, length := map[callSeries][]float64{}, int(callersEnd-p.born)+1
	for i := range length {
		t := p.born + float64(i)
		hosts := map[string]*calling{"": {perRequest: 1, seconds: 0.05}, "payments": {perRequest: 1, failed: 0.001, seconds: 0.01}, "flags": {perSecond: 2, seconds: 0.01}}
		for _, change := range behaviors {
			change(p.name, t, hosts)
		}
		for host, c := range hosts {
			name, calls := "client_seconds", c.perRequest*rate*(1+0.2*math.Sin(t/20))+c.perSecond
			if host == "" {
				name = "server_seconds"
			}
			for code, share := range map[string]float64{"200": 1 - c.failed - c.refused, "503": c.failed, "429": c.refused} {
				for suffix, unit := range map[string]float64{"_count": 1, "_sum": c.seconds} {
					key := callSeries{name + suffix, host, code}
					if counts[key] == nil {
						counts[key] = make([]float64, length)
					}
					counts[key][i] = calls * share * unit
				}
			}
		}
	}
	for _, list := range counts {
		for i := 1; i < length; i++ {
			list[i] += list[i-1]
		}
	}
	f.pods, f.counts = append(f.pods, p), append(f.counts, counts)
}

func (f *callers) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	all, err := f.fixture.Counters(ctx, selector, owners, start, end)
	if err != nil {
		return nil, err
	}
	s, _ := promql.ParseSelector(string(selector))
	for i, p := range f.pods {
		for key, counts := range f.counts[i] {
			series := metrics.Series{Owner: p.name, Labels: map[string]string{"__name__": key.name, "pod": p.name, "server_address": key.host, "http_response_status_code": key.code}}
			maps.DeleteFunc(series.Labels, func(_, value string) bool { return value == "" })
			if !s.Matches(series.Labels) || !slices.Contains(owners.Names, p.name) && owners.Workload == "" {
				continue
			}
			for _, t := range f.scrapes(i, start, end) {
				value := counts[int(t-p.born)]
				if strings.HasSuffix(key.name, "_count") {
					value = math.Floor(value)
				}
				if value > 0 && t <= f.now-f.lag {
					series.Samples = append(series.Samples, metrics.Sample{Time: after(t), Value: value})
				}
			}
			if len(series.Samples) > 0 {
				all = append(all, series)
			}
		}
	}
	return all, nil
}

func (f *callers) Names(context.Context, metrics.Owners, time.Time) ([]string, error) {
	return []string{"up", "client_seconds_count", "client_seconds_sum", "server_seconds_count", "server_seconds_sum"}, nil
}

func (f *callers) evaluator() *Evaluator {
	return New(func(context.Context, string) (metrics.Source, error) { return f, nil })
}

// request returns a request with the default warm-up, for the given metrics or else clientCalls.
func (f *callers) request(seconds float64, list ...v1alpha1.Metric) metrics.Request {
	if len(list) == 0 {
		list = append(list, clientCalls())
	}
	r := f.fixture.request(seconds, template(list...))
	r.WarmUp = time.Minute
	return r
}

func clientCalls() v1alpha1.Metric {
	return v1alpha1.Metric{Name: "neighbors", Type: v1alpha1.MetricNeighbors, Neighbors: &v1alpha1.NeighborsMetric{
		Calls: "client_seconds_count", Failed: `client_seconds_count{http_response_status_code=~"5.."}`, Served: "server_seconds_count",
	}}
}

// useCallsSignal makes a request read the same series as the signal Calls.
func useCallsSignal(r *metrics.Request) {
	of := func(name v1alpha1.Selector) evidence.Counters {
		return evidence.Counters{
			Total: []v1alpha1.Selector{name + "_count"}, Time: []v1alpha1.Selector{name + "_sum"},
			Failed: []v1alpha1.Selector{name + `_count{http_response_status_code="503"}`},
		}
	}
	r.Templates[0].Spec.Metrics[0].Neighbors = &v1alpha1.NeighborsMetric{Signal: v1alpha1.SignalCalls}
	r.Calls = &evidence.CallCounters{Calls: of("client_seconds"), Served: of("server_seconds"), By: []string{"server_address"}}
}
