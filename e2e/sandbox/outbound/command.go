package outbound

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/e2e/sandbox/internal/serve"
	"github.com/weir-dev/weir/e2e/sandbox/outbound/destination"
)

// The default ports match Linkerd's proxy.
const (
	defaultPort      = "4140"
	defaultAdminPort = "4191"
	inboundPort      = "4143"
)

// shutdownTimeout is how long to wait for in-flight requests after the drain.
const shutdownTimeout = 10 * time.Second

// Config configures the proxy.
type Config struct {
	// Listen is the address for proxied requests. AdminListen serves /ready, /metrics and /debug/config,
	// which shows the applied weights.
	Listen, AdminListen string
	// Destination is the address of the destination controller.
	Destination string
	// Drain is how long the proxy keeps serving after it is asked to stop.
	Drain time.Duration
	// App, if set, is the IP:PORT of the pod's app. It gets the requests for the inbound port of that IP.
	App string
}

// FromEnv reads the configuration through getenv. destinationAddress is the default for DESTINATION.
func FromEnv(getenv func(string) string, destinationAddress string) (Config, error) {
	or := func(name, fallback string) string {
		if v := getenv(name); v != "" {
			return v
		}
		return fallback
	}
	drain := or("DRAIN", "6s")
	d, err := time.ParseDuration(drain)
	if err != nil || d < 0 {
		return Config{}, fmt.Errorf("invalid DRAIN %q: want a duration of 0 or more, such as 6s", drain)
	}
	ip := or("POD_IP", "127.0.0.1")
	return Config{
		Listen:      net.JoinHostPort(ip, or("PORT", defaultPort)),
		AdminListen: net.JoinHostPort(ip, or("ADMIN_PORT", defaultAdminPort)),
		Destination: or("DESTINATION", destinationAddress),
		Drain:       d,
		App:         getenv("APP"),
	}, nil
}

// Command returns the `outbound` command, which is configured only by environment variables.
func Command(destinationAddress string) *cobra.Command {
	return &cobra.Command{
		Use:   "outbound",
		Short: "Run the sandbox's test double for Linkerd's proxy (configured by its environment)",
		Long: `Send HTTP and gRPC requests where Linkerd's destination controller says. This is the sandbox's
test double for Linkerd's proxy, not a product; the documentation of its package says what it does and
what it does not do. It is configured by its environment:

  POD_IP, PORT  address to listen on (default 127.0.0.1 and ` + defaultPort + `)
  ADMIN_PORT    port of /ready, /metrics and /debug/config (default ` + defaultAdminPort + `)
  DESTINATION   address of the destination controller (default ` + destinationAddress + `)
  APP           IP:PORT of the pod's app, to which requests for port ` + inboundPort + ` go (default none)
  DRAIN         time it goes on serving after SIGTERM (default 6s)`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := FromEnv(os.Getenv, destinationAddress)
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return Run(ctx, cfg, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)))
		},
	}
}

// Run serves until ctx is done, and then for cfg.Drain.
func Run(ctx context.Context, cfg Config, log *slog.Logger) error {
	var dialer net.Dialer
	client, err := destination.New(cfg.Destination, dialer.DialContext, log)
	if err != nil {
		return err //nolint:wrapcheck // it says all there is to say
	}
	defer client.Close() //nolint:errcheck // nothing is left to do with the error
	registry := prometheus.NewRegistry()
	// Keep watching endpoints during the drain.
	following, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	p := New(following, client, registry)
	handler := &draining{next: p}

	admin, err := serve.Start(cfg.AdminListen, adminHandler(registry, p), new(http.Protocols))
	if err != nil {
		return fmt.Errorf("cannot serve the admin port: %w", err)
	}
	defer admin.Close() //nolint:errcheck // the process is about to end
	if cfg.App != "" {
		app, err := netip.ParseAddrPort(cfg.App)
		if err != nil {
			return fmt.Errorf("invalid APP %q: want IP:PORT: %w", cfg.App, err)
		}
		server, err := serve.Start(net.JoinHostPort(app.Addr().String(), inboundPort), p.Inbound(app), new(http.Protocols))
		if err != nil {
			return fmt.Errorf("cannot serve the inbound port: %w", err)
		}
		defer server.Close() //nolint:errcheck // the process is about to end
	}
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	data, err := serve.Start(cfg.Listen, handler, protocols)
	if err != nil {
		return fmt.Errorf("cannot serve requests: %w", err)
	}
	log.Info("serving", slog.String("address", cfg.Listen), slog.String("destination", cfg.Destination))
	return wait(ctx, cfg, handler, data, admin)
}

// wait blocks until a server fails, or shuts down gracefully once ctx is done.
func wait(ctx context.Context, cfg Config, handler *draining, data, admin *serve.Server) error {
	done, end := ctx.Done(), (<-chan time.Time)(nil)
	for {
		select {
		case err := <-data.Failed:
			return fmt.Errorf("cannot serve %s: %w", cfg.Listen, err)
		case err := <-admin.Failed:
			return fmt.Errorf("cannot serve %s: %w", cfg.AdminListen, err)
		case <-done:
			handler.began.Store(true)
			done, end = nil, time.After(cfg.Drain)
		case <-end:
			last, stop := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
			defer stop()
			if err := data.Shutdown(last); err != nil {
				return fmt.Errorf("cannot finish the last requests: %w", errors.Join(err, data.Close()))
			}
			return nil
		}
	}
}

// draining closes each connection after its next response once the drain has begun. Closing idle
// connections immediately would race with incoming requests.
type draining struct {
	next  http.Handler
	began atomic.Bool
}

func (d *draining) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// In HTTP/2, this header would make net/http refuse calls already sent on the connection.
	if d.began.Load() && r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
	d.next.ServeHTTP(w, r)
}

// adminHandler serves the metrics, readiness and debug endpoints.
func adminHandler(registry *prometheus.Registry, p *Proxy) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("/ready", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ok\n")) })
	mux.HandleFunc("/debug/config", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		// This fails only if the client has disconnected.
		_ = json.NewEncoder(w).Encode(p.Describe())
	})
	return mux
}
