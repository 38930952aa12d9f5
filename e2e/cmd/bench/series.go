package main

import (
	"fmt"
	"strconv"

	"gonum.org/v1/gonum/stat/distuv"
)

// usualErrors is the share of requests that a good version fails.
const usualErrors = 0.001

// handlers and buckets have the label values of a pod's series, each with its share of the requests.
var (
	handlers = [...]labelShare{{"/items", 0.6}, {"/cart", 0.3}, {"/checkout", 0.1}}
	buckets  = [...]labelShare{
		{"0.005", 0.03}, {"0.01", 0.1}, {"0.025", 0.3}, {"0.05", 0.3}, {"0.1", 0.18}, {"0.25", 0.07},
		{"0.5", 0.016}, {"1", 0.003}, {"2.5", 0.001}, {"5", 0}, {"10", 0}, {"+Inf", 0},
	}
)

type labelShare struct {
	value string
	share float64
}

// seriesNames lists a pod's series in the order of [counters.values].
var seriesNames = func() (names []string) {
	for _, h := range handlers {
		for _, b := range buckets {
			names = append(names, fmt.Sprintf(`http_request_duration_seconds_bucket{handler=%q,le=%q} `, h.value, b.value))
		}
		for _, format := range []string{
			`http_request_duration_seconds_count{handler=%q} `, `http_request_duration_seconds_sum{handler=%q} `,
			`http_requests_total{code="200",handler=%q} `, `http_requests_total{code="500",handler=%q} `,
		} {
			names = append(names, fmt.Sprintf(format, h.value))
		}
	}
	return append(names, "http_requests_in_flight ")
}()

// counters are the metrics of one pod.
type counters [len(handlers)]struct {
	buckets [len(buckets)]int64
	failed  int64
}

// add counts a random number of requests with the given mean, of which a share fails. It returns the failures.
func (c *counters) add(requests, failing float64) (failed int64) {
	for i, h := range handlers {
		var total float64
		for j, b := range buckets {
			if mean := requests * h.share * b.share; mean > 0 {
				n := distuv.Poisson{Lambda: mean}.Rand()
				c[i].buckets[j] += int64(n)
				total += n
			}
		}
		n := int64(distuv.Binomial{N: total, P: failing}.Rand())
		c[i].failed += n
		failed += n
	}
	return failed
}

func (c *counters) values() []int64 {
	const requestsPerBusySecond, inFlight = 20, 2
	values := make([]int64, 0, len(seriesNames))
	for _, h := range c {
		var total int64
		for _, n := range h.buckets {
			total += n
			values = append(values, total)
		}
		values = append(values, total, total/requestsPerBusySecond, total-h.failed, h.failed)
	}
	return append(values, inFlight)
}

// appendText appends the series in the text format of Prometheus, each followed by end.
func (c *counters) appendText(text []byte, end string) []byte {
	for i, value := range c.values() {
		text = append(strconv.AppendInt(append(text, seriesNames[i]...), value, 10), end...)
	}
	return text
}
