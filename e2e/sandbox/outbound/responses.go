package outbound

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
)

// statusClientClosed is the code of a request whose client disconnected.
const statusClientClosed = 499

// responses holds Linkerd's request and response metrics.
type responses struct {
	started *prometheus.CounterVec
	total   *prometheus.CounterVec
	latency *prometheus.HistogramVec
}

func newResponses(registry prometheus.Registerer) *responses {
	labels := []string{"direction", "authority", "dst_service", "dst_namespace", "dst_pod", "status_code"}
	r := &responses{
		started: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "request_total", Help: "Requests, by where they were sent.",
		}, labels[:len(labels)-1]),
		total: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "response_total", Help: "Answers, by where the request was sent and by what came of it.",
		}, append(labels, "grpc_status", "classification")),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "response_latency_ms", Help: "How long answers took, by where the request was sent.",
			Buckets: []float64{1, 10, 50, 100, 200, 300, 400, 500, 1000, 5000, 10000},
		}, labels),
	}
	registry.MustRegister(r.started, r.total, r.latency)
	return r
}

// targetLabels returns the values of the labels that say where a request was sent.
func targetLabels(authority string, to proxy.Endpoint) []string {
	if authority == inbound {
		return []string{inbound, "", "", "", ""}
	}
	namespace, service := serviceOf(authority)
	return []string{"outbound", authority, service, namespace, to.Pod}
}

// start records a request to an endpoint.
func (r *responses) start(authority string, to proxy.Endpoint) {
	r.started.WithLabelValues(targetLabels(authority, to)...).Inc()
}

// count records a response from an endpoint.
func (r *responses) count(o proxy.Outcome) {
	if !o.Endpoint.Address.IsValid() || o.Code == statusClientClosed {
		return
	}
	classification := "success"
	if failed(o) {
		classification = "failure"
	}
	labels := append(targetLabels(o.Service, o.Endpoint), strconv.Itoa(o.Code))
	r.latency.WithLabelValues(labels...).Observe(float64(o.Took) / float64(time.Millisecond))
	r.total.WithLabelValues(append(labels, o.GRPCStatus, classification)...).Inc()
}

// failed reports whether Linkerd classifies o as a failure by default. For gRPC, the failures are
// Unknown, DeadlineExceeded, PermissionDenied, Internal, Unavailable and DataLoss.
func failed(o proxy.Outcome) bool {
	if o.GRPC && o.Code == http.StatusOK {
		return slices.Contains([]string{"2", "4", "7", "13", "14", "15"}, o.GRPCStatus)
	}
	return o.Code == 0 || o.Code >= http.StatusInternalServerError
}
