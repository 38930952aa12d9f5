package controller

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/pprof"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers/ingress/served"
)

const (
	// noAddress turns an endpoint off.
	noAddress = "0"
	// probeTimeout bounds the /readyz check.
	probeTimeout = time.Second
	// headerTimeout bounds the time to read a request's headers.
	headerTimeout = 32 * time.Second
)

// readiness forwards readiness probes to the current manager. The process is not ready while the manager
// restarts.
type readiness struct {
	check atomic.Pointer[healthz.Checker]
}

// begin installs check, and returns a function that removes it.
func (r *readiness) begin(check healthz.Checker) (end func()) {
	r.check.Store(&check)
	return func() { r.check.CompareAndSwap(&check, nil) }
}

// probe runs the installed check.
func (r *readiness) probe(request *http.Request) error {
	check := r.check.Load()
	if check == nil {
		return errors.New("the controller has not started yet")
	}
	return (*check)(request)
}

// synced returns a check that passes once the caches have synced. Until then, the process cannot take
// over as leader.
func synced(c cache.Cache) healthz.Checker {
	return func(request *http.Request) error {
		ctx, cancel := context.WithTimeout(request.Context(), probeTimeout)
		defer cancel()
		if !c.WaitForCacheSync(ctx) {
			return errors.New("the caches are not filled yet")
		}
		return nil
	}
}

// serve starts the HTTP endpoints and returns a function that stops them. They are independent of the manager,
// which cannot start during an API server outage. Failing the liveness probe then would only delay the recovery.
func serve(ctx context.Context, ready *readiness, options Options) (stop func(), err error) {
	var open []io.Closer
	stop = func() {
		for _, c := range open {
			_ = c.Close() // The process is exiting.
		}
	}
	for _, endpoint := range []struct {
		name, address string
		handler       http.Handler
	}{
		{"health", options.HealthAddress, probes(ready)},
		{"profiling", options.ProfilingAddress, profiles()},
		{"stable check", options.Ingress.StableAddress, served.Backend(served.Stable)},
		{"canary check", options.Ingress.CanaryAddress, served.Backend(served.Canary)},
	} {
		if endpoint.address == noAddress || endpoint.address == "" {
			continue
		}
		listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", endpoint.address)
		if err != nil {
			stop()
			return nil, fmt.Errorf("cannot serve the %s endpoint: %w", endpoint.name, err)
		}
		server := &http.Server{Handler: endpoint.handler, ReadHeaderTimeout: headerTimeout}
		open = append(open, server, listener) // Serve may not have registered the listener yet.
		safe.Go(func() {
			if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
				log.FromContext(ctx).Error(err, "An endpoint is served no more", "endpoint", endpoint.name)
			}
		})
	}
	return stop, nil
}

// probes returns the handler for /healthz and /readyz.
func probes(ready *readiness) http.Handler {
	mux := http.NewServeMux()
	for path, checks := range map[string]map[string]healthz.Checker{
		"/healthz": {"ping": healthz.Ping},
		"/readyz":  {"caches": ready.probe},
	} {
		handler := http.StripPrefix(path, &healthz.Handler{Checks: checks})
		mux.Handle(path, handler)
		mux.Handle(path+"/", handler) // Serves individual checks.
	}
	return mux
}

// profiles returns the pprof handler.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
