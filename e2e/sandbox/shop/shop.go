// Package shop is the sandbox's demo app: one small HTTP server whose version,
// error rate and latency come from its environment, so that a "bad release" is
// a change of environment in a Deployment.
//
// Every path returns the version, pod and revision as JSON, and sets X-Version and X-Pod. The
// exceptions, which are not counted as requests, are /healthz for readiness and /metrics, which serves
// http_requests_total by code and http_request_duration_seconds as a native and classic histogram.
// Requests with content type application/grpc get a unary gRPC response with the version in the
// metadata, so GRPCRoutes can be tested without generated code.
package shop

import (
	"cmp"
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	// VersionHeader names the version that served an HTTP or gRPC request.
	VersionHeader = "X-Version"
	// PodHeader names the pod that answered.
	PodHeader = "X-Pod"
)

// App is the HTTP handler of the demo app. It is safe for concurrent use.
type App struct {
	cfg      Config
	draws    *draws
	started  time.Time
	draining atomic.Bool
	load     meter
	caller   *caller
	mux      *http.ServeMux
	requests *prometheus.CounterVec
	duration prometheus.Histogram

	processing *prometheus.HistogramVec
}

// New returns the app that cfg describes; its start delay counts from now.
func New(cfg Config) *App {
	a := &App{
		cfg:     cfg,
		draws:   newDraws(cfg.Even),
		caller:  newCaller(cfg),
		started: time.Now(),
		mux:     http.NewServeMux(),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "http_requests_total",
			Help: "Requests answered, by HTTP status code.",
		}, []string{"code"}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "http_request_duration_seconds",
			Help:    "Time from the arrival of a request to the end of its answer.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
			// With each bucket 10% wider than the last, 160 buckets cover 10 µs to 10 s.
			NativeHistogramBucketFactor:     1.1,
			NativeHistogramMaxBucketNumber:  160,
			NativeHistogramMinResetDuration: time.Hour,
		}),
		processing: newProcessing(),
	}
	// Initialize both counters, because rate() misses the first increment of a new series.
	a.requests.WithLabelValues("200")
	a.requests.WithLabelValues("500")
	registry := prometheus.NewRegistry()
	// Without a label for the endpoint, an analysis must assume that the counts include probes and scrapes.
	// The same is true of the value "/", which some routers give to /healthz too.
	prometheus.WrapRegistererWith(prometheus.Labels{"handler": "/shop"}, registry).MustRegister(a.requests, a.duration)
	registry.MustRegister(a.processing, a.caller.client, a.caller.server)
	a.mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true})) // It is scraped every second.
	a.mux.HandleFunc("/healthz", a.health)
	a.mux.HandleFunc("/", a.answer)
	return a
}

// ServeHTTP implements http.Handler.
func (a *App) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// In HTTP/2, this header would make net/http refuse calls already sent on the connection.
	if a.draining.Load() && r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
	a.mux.ServeHTTP(w, r)
}

// drain makes the app close each connection after its next response.
func (a *App) drain() { a.draining.Store(true) }

func (a *App) health(w http.ResponseWriter, _ *http.Request) {
	switch {
	case a.cfg.NeverReady:
		http.Error(w, "not ready: READY is false", http.StatusServiceUnavailable)
	case time.Since(a.started) < a.cfg.StartDelay:
		http.Error(w, "not ready: starting", http.StatusServiceUnavailable)
	default:
		_, _ = w.Write([]byte("ok\n"))
	}
}

// answer handles all paths except /healthz and /metrics. An error differs from a success only in its
// status code, unless an outage sets its latency.
func (a *App) answer(w http.ResponseWriter, r *http.Request) {
	start := time.Now()
	outcome, share := a.draws.next()
	code := http.StatusOK
	if outcome < a.errorRate(start) {
		code = http.StatusInternalServerError
	} else if outcome >= 1-a.cfg.MovedRate {
		code = http.StatusMovedPermanently
		w.Header().Set("Location", "/moved")
	}
	delay := a.delay(share)
	if code == http.StatusInternalServerError {
		o, _ := a.outage()
		delay = cmp.Or(o.latency, delay)
	}
	if !wait(r, delay) {
		return // the client disconnected, so there is no response to count
	}
	w.Header().Set(VersionHeader, a.cfg.Version)
	w.Header().Set(PodHeader, a.cfg.Pod)
	if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		a.answerGRPC(w, r, code)
	} else {
		a.answerJSON(w, code)
	}
	a.duration.Observe(time.Since(start).Seconds())
	a.requests.WithLabelValues(strconv.Itoa(code)).Inc()
	a.caller.served(r.Context(), code, time.Since(start))
}

// body is the JSON response body.
type body struct {
	Version  string `json:"version"`
	Pod      string `json:"pod"`
	Revision string `json:"revision,omitempty"`
}

func (a *App) answerJSON(w http.ResponseWriter, code int) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	// This fails only if the client has disconnected.
	_ = json.NewEncoder(w).Encode(body{Version: a.cfg.Version, Pod: a.cfg.Pod, Revision: a.cfg.Revision})
}

// delay returns the given quantile of the configured latency distribution.
func (a *App) delay(share float64) time.Duration {
	if a.cfg.Spread > 0 {
		return time.Duration(float64(a.cfg.Latency) * math.Pow(a.cfg.Spread, normal(share)))
	}
	return a.cfg.Latency + time.Duration((2*share-1)*float64(a.cfg.Jitter))
}

// wait sleeps for d and reports whether the client is still connected.
func wait(r *http.Request, d time.Duration) bool {
	if d <= 0 {
		return true
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-r.Context().Done():
		return false
	}
}
