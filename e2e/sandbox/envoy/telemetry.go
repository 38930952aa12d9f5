package envoy

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// unknown is Istio's placeholder for a missing label value.
const unknown = "unknown"

// telemetry produces Istio's request metrics.
type telemetry struct {
	// outbound and inbound hold the fixed labels of each direction.
	outbound, inbound prometheus.Labels
	requests          *prometheus.CounterVec
	duration          *prometheus.HistogramVec
}

// newTelemetry registers the metrics for requests that p sends or receives.
func newTelemetry(registry prometheus.Registerer, p pod) *telemetry {
	app := cmp.Or(p.labels["app"], unknown)
	t := &telemetry{
		outbound: prometheus.Labels{"reporter": "source", "source_workload": p.name, "source_workload_namespace": p.namespace, "source_app": app},
		inbound: prometheus.Labels{
			"reporter": "destination", "source_workload": unknown, "source_workload_namespace": unknown, "source_app": unknown,
			"destination_service":      app + "." + p.namespace + ".svc.cluster.local",
			"destination_service_name": app, "destination_service_namespace": p.namespace,
		},
	}
	labels := []string{
		"reporter", "source_workload", "source_workload_namespace", "source_app",
		"destination_service", "destination_service_name", "destination_service_namespace",
		"request_protocol", "response_code", "grpc_response_status", "response_flags",
	}
	t.requests = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "istio_requests_total", Help: "Requests, by what came of them.",
	}, labels)
	t.duration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "istio_request_duration_milliseconds", Help: "Time from the arrival of a request to the end of its answer.",
		Buckets: []float64{.5, 1, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 30000, 60000},
	}, labels)
	registry.MustRegister(t.requests, t.duration)
	return t
}

// request is a line of Envoy's access log. Missing values are null or omitted.
type request struct {
	Cluster      string  `json:"cluster"`
	ContentType  string  `json:"contentType"`
	Code         int     `json:"code"`
	GRPCStatus   *int    `json:"grpcStatus"`
	Flags        string  `json:"flags"`
	Milliseconds float64 `json:"milliseconds"`
}

// follow counts the requests in log. EOF is an error, because it means that Envoy has exited.
func (t *telemetry) follow(log io.Reader) error {
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		var r request
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			return fmt.Errorf("cannot read %q: %w", lines.Text(), err)
		}
		t.count(r)
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("cannot read the log of requests: %w", err)
	}
	return io.ErrUnexpectedEOF
}

func (t *telemetry) count(r request) {
	labels := prometheus.Labels{
		"request_protocol": "http", "response_code": strconv.Itoa(r.Code), "grpc_response_status": "", "response_flags": cmp.Or(r.Flags, "-"),
	}
	if strings.HasPrefix(r.ContentType, "application/grpc") {
		labels["request_protocol"] = "grpc"
		if r.GRPCStatus != nil {
			labels["grpc_response_status"] = strconv.Itoa(*r.GRPCStatus)
		}
	}
	if r.Cluster == "inbound" {
		maps.Copy(labels, t.inbound)
	} else {
		labels["destination_service"], labels["destination_service_name"], labels["destination_service_namespace"] = destination(r.Cluster)
		maps.Copy(labels, t.outbound)
	}
	t.requests.With(labels).Inc()
	t.duration.With(labels).Observe(r.Milliseconds)
}

// destination extracts the Service from an Istio cluster name, DIRECTION|PORT|SUBSET|HOST.
func destination(cluster string) (host, name, namespace string) {
	parts := strings.Split(cluster, "|")
	host = parts[len(parts)-1]
	words := strings.Split(host, ".")
	if len(parts) != 4 || len(words) < 3 || words[2] != "svc" {
		return unknown, unknown, unknown
	}
	return host, words[0], words[1]
}

func metricsHandler(registry *prometheus.Registry) http.Handler {
	mux := http.NewServeMux()
	mux.Handle(MetricsPath, promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	return mux
}
