package main

import (
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// proxies holds the series of Istio's sidecars, by pod.
type proxies map[string]*proxy

// proxyPool reuses labels and sample buffers, which take megabytes in each release.
var proxyPool = sync.Pool{New: func() any { return proxies{} }}

// proxy holds the series of one sidecar: those of each neighbor, and then those of incoming requests.
type proxy struct {
	series []metrics.Series
	// matching caches the series that each selector matches.
	matching map[v1alpha1.Selector][]*metrics.Series
}

func neighborName(index int) string { return "neighbor" + strconv.Itoa(index) }

func newProxy(pod string) *proxy {
	p := &proxy{matching: map[v1alpha1.Selector][]*metrics.Series{}}
	add := func(reporter, service string) {
		common := map[string]string{"instance": pod, "reporter": reporter, "destination_service_name": service, "destination_service_namespace": "shop"}
		for _, labels := range []map[string]string{
			{"__name__": "istio_requests_total", "response_code": "200"},
			{"__name__": "istio_requests_total", "response_code": "404"},
			{"__name__": "istio_requests_total", "response_code": "503"},
			{"__name__": "istio_request_duration_milliseconds_sum"},
		} {
			maps.Copy(labels, common)
			p.series = append(p.series, metrics.Series{Owner: pod, Labels: labels})
		}
	}
	for i := range synthetic.Neighbors {
		add("source", neighborName(i))
	}
	add("destination", stableName)
	return p
}

// add stores one scrape of a version's pods.
func (x proxies) add(at time.Duration, version string, pods []synthetic.Proxy) {
	now := epoch.Add(at - lag)
	for i := range pods {
		if pods[i].Missed {
			continue
		}
		pod := podName(version, i)
		if x[pod] == nil {
			x[pod] = newProxy(pod)
		}
		series := x[pod].series
		sample := func(r synthetic.Responses) {
			for _, value := range [...]float64{r.OK, r.Refused, r.Failed, 1000 * r.Seconds} {
				if value > 0 {
					series[0].Samples = append(series[0].Samples, metrics.Sample{Time: now, Value: value})
				}
				series = series[1:]
			}
		}
		for _, calls := range &pods[i].Calls {
			sample(calls)
		}
		sample(pods[i].Served)
	}
}

// find returns a pod's series that match the selector with the given text.
func (x proxies) find(pod string, text v1alpha1.Selector, selector promql.Selector) []*metrics.Series {
	p := x[pod]
	if p == nil {
		return nil
	}
	found, ok := p.matching[text]
	if !ok {
		for i := range p.series {
			if selector.Matches(p.series[i].Labels) {
				found = append(found, &p.series[i])
			}
		}
		p.matching[text] = found
	}
	return found
}

// recycle deletes all samples and returns x to the pool.
func (x proxies) recycle() {
	for _, p := range x {
		for i := range p.series {
			p.series[i].Samples = p.series[i].Samples[:0]
		}
	}
	proxyPool.Put(x)
}
