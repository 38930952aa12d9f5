package main

import (
	"bufio"
	"fmt"
	"math"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// largePrefix begins the namespaces whose series the store generates.
	largePrefix = "large"
	// Each of their pods has largePaths paths, and each Service meshCallers callers.
	largePaths, meshCallers = 1000, 500
	// largeReplicas is the number of pods of each version.
	largeReplicas = 10
)

var (
	largeNamespace = regexp.MustCompile(`namespace="(` + largePrefix + `-\d+)"`)
	// meshLabels are as many and as long as those that Istio adds.
	meshLabels = func() (text string) {
		for i := range 22 {
			text += fmt.Sprintf(`,"source_attribute_%d":"web.shop.svc.cluster"`, i)
		}
		return text
	}()
)

// serveStore is the query API of a store with more series than one machine could hold. It generates the raw samples
// of the large namespaces, and passes all other queries to Prometheus.
func (e *exporter) serveStore(w http.ResponseWriter, r *http.Request) {
	query := r.FormValue("query")
	namespace := largeNamespace.FindStringSubmatch(query)
	text, length, _ := strings.Cut(strings.TrimSuffix(query, "ms]"), "}[")
	selector, err := promql.ParseSelector(text + "}")
	if namespace == nil || err != nil {
		r.Method, r.Body, r.ContentLength, r.URL.RawQuery = http.MethodGet, nil, 0, r.Form.Encode()
		httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: prometheusAddress}).ServeHTTP(w, r)
		return
	}
	end, _ := strconv.ParseFloat(r.FormValue("time"), 64)
	milliseconds, _ := strconv.ParseFloat(length, 64)
	m := &matrix{Writer: bufio.NewWriterSize(w, 64<<10), selector: selector, namespace: namespace[1], start: end - milliseconds/1000, end: end}
	_, m.err = m.WriteString(`{"status":"success","data":{"resultType":"matrix","result":[`)
	switch {
	case e.IsEndless:
		for i := 0; m.err == nil; i++ {
			m.write(`"id":"`+strconv.Itoa(i)+`"`, m.end-2*scrapeInterval.Seconds(), 1)
		}
	case selector.Name() == string(framework.GatewayRequests().Total):
		m.writeCallers(e.Callers)
	default:
		for pod, born := range e.birthsIn(m.namespace) {
			m.writePod(pod, born, e.Faults[m.namespace] != nil)
		}
	}
	_, _ = m.WriteString("]}}")
	_ = m.Flush() // The client may have given up.
}

// birthsIn returns when the pods of a namespace got ready. That is zero for the first ones.
func (e *exporter) birthsIn(namespace string) map[string]time.Time {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	births := map[string]time.Time{}
	for key, p := range e.pods {
		if key.Namespace == namespace {
			births[key.Name] = p.born
		}
	}
	return births
}

// matrix writes the answer to a range selector. Times are in seconds.
type matrix struct {
	*bufio.Writer
	selector             promql.Selector
	namespace, separator string
	start, end           float64
	err                  error
}

// longAgo is when the first pods and the callers started.
var longAgo = float64(time.Now().Add(-24 * time.Hour).Unix())

// selects reports whether the query asks for the series with two further labels.
func (m *matrix) selects(label, value, otherLabel, otherValue string) bool {
	return m.selector.Matches(map[string]string{"__name__": m.selector.Name(), "namespace": m.namespace, "handler": "/items/1", label: value, otherLabel: otherValue})
}

func (m *matrix) writeCallers(callers int) {
	for _, service := range []string{framework.Name, framework.Name + "-canary"} {
		for i := range callers {
			if pod := "caller-" + strconv.Itoa(i); m.selects("service", service, "pod", pod) {
				m.write(fmt.Sprintf(`"service":%q,"code":"200","pod":%q,"instance":%[2]q%s`, service, pod, meshLabels), longAgo, 1)
			}
		}
	}
}

func (m *matrix) writePod(pod string, bornAt time.Time, hasBadCanary bool) {
	born, rate, failing := longAgo, 0.2, 0.0
	if !bornAt.IsZero() {
		if born = float64(bornAt.Unix()); hasBadCanary {
			failing = faultyShare
		}
	}
	write := func(paths int, label, value string, share float64) {
		if !m.selects("pod", pod, label, value) {
			return
		}
		prefix := fmt.Sprintf(`"job":"pods","pod":%q,"instance":%[1]q,%q:%q,"handler":"/items/`, pod, label, value)
		for i := 0; i < paths && m.err == nil; i++ {
			m.write(prefix+strconv.Itoa(i)+`"`, born, rate*share)
		}
	}
	switch below := 0.0; m.selector.Name() {
	case "http_requests_total":
		write(largePaths, "code", "200", 1-failing)
		write(1, "code", "500", largePaths*(failing+usualErrors))
	case "http_request_duration_seconds_bucket":
		for _, b := range buckets {
			below += b.share
			write(largePaths, "le", b.value, below)
		}
	case "http_requests_in_flight":
		write(1, "container", "app", 0)
	}
}

// write writes a counter that has grown at a constant rate since it was born.
func (m *matrix) write(labels string, born, rate float64) {
	step := scrapeInterval.Seconds()
	at := max(born+step, born+step*math.Floor((m.start-born)/step+1))
	if at > m.end {
		return
	}
	text := append(m.AvailableBuffer(), m.separator+`{"metric":{"__name__":"`+m.selector.Name()+`","namespace":"`+m.namespace+`",`+labels+`},"values":[`...)
	for ; at <= m.end; at += step {
		text = append(strconv.AppendInt(append(text, '['), int64(at), 10), `.000,"`...)
		text = append(strconv.AppendInt(text, int64(rate*(at-born)), 10), `"],`...)
	}
	_, m.err = m.Write(append(text[:len(text)-1], "]}"...))
	m.separator = ","
}
