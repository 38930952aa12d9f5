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

// responses holds Linkerd's response metrics.
type responses struct {
	total   *prometheus.CounterVec
	latency *prometheus.HistogramVec
}

func newResponses(registry prometheus.Registerer) *responses {
	labels := []string{"direction", "authority", "dst_service", "dst_namespace", "dst_pod", "status_code"}
	r := &responses{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "response_total", Help: "Answers, by where the request was sent and by what came of it.",
		}, append(labels, "grpc_status_code", "classification")),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "response_latency_ms", Help: "How long answers took, by where the request was sent.",
			Buckets: []float64{1, 10, 50, 100, 200, 300, 400, 500, 1000, 5000, 10000},
		}, labels),
	}
	registry.MustRegister(r.total, r.latency)
	return r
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
	namespace, service := serviceOf(o.Service)
	labels := []string{"outbound", o.Service, service, namespace, o.Endpoint.Pod, strconv.Itoa(o.Code)}
	if o.Service == inbound {
		labels = []string{inbound, "", "", "", "", strconv.Itoa(o.Code)}
	}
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
