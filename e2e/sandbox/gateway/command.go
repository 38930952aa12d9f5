package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	gwv1 "sigs.k8s.io/gateway-api/apis/v1"
	gatewayclient "sigs.k8s.io/gateway-api/pkg/client/clientset/versioned"

	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
	"github.com/weir-dev/weir/e2e/sandbox/internal/serve"
)

// ControllerName is the controller name of the GatewayClasses that the gateway
// serves.
const ControllerName = "weir.dev/sandbox-gateway"

type flags struct {
	kubeconfig, listen, adminListen, address string
	controllerNames                          []string
	routeDelay, endpointDelay                time.Duration
}

// Command returns the `gateway` command.
func Command() *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use:   "gateway",
		Short: "Run the sandbox's test double for a Gateway API implementation",
		Long: `Proxy HTTP and gRPC requests as the HTTPRoutes and GRPCRoutes in the API server say, and write
their status. This is the sandbox's test double for a Gateway API implementation, not a product; the
documentation of its package says what it does and what it does not do.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return f.run(ctx, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)))
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&f.kubeconfig, "kubeconfig", "", "kubeconfig file (default that of the pod it runs in)")
	fs.StringVar(&f.listen, "listen", "10.0.0.3:80", "address to serve Gateways on")
	fs.StringVar(&f.adminListen, "admin-listen", "10.0.0.3:9100", "address of /metrics, /healthz, /readyz and /debug/config")
	fs.StringVar(&f.address, "address", "", "address stated in the status of Gateways (default the host of --listen)")
	fs.StringSliceVar(&f.controllerNames, "controller-name", []string{ControllerName}, "controller names of the GatewayClasses to serve")
	fs.DurationVar(&f.routeDelay, "route-delay", 0, "time from accepting a route to applying it")
	fs.DurationVar(&f.endpointDelay, "endpoint-delay", 0, "time until a ready endpoint of a routed Service gets requests")
	return cmd
}

// run serves until ctx is done.
func (f *flags) run(ctx context.Context, log *slog.Logger) error {
	config, err := clientcmd.BuildConfigFromFlags("", f.kubeconfig)
	if err != nil {
		return fmt.Errorf("cannot read the kubeconfig %q: %w", f.kubeconfig, err)
	}
	// Disable client-side throttling, which would delay the gateway. The API server has its own limits.
	config.QPS = -1
	core, err := kubernetes.NewForConfig(protobuf(config))
	if err != nil {
		return fmt.Errorf("cannot make a client: %w", err)
	}
	gw, err := gatewayclient.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("cannot make a client: %w", err)
	}
	o, err := f.options(log)
	if err != nil {
		return err
	}
	return f.serve(ctx, core, gw, o)
}

// protobuf returns a copy of config that uses protobuf, which only built-in kinds support.
func protobuf(config *rest.Config) *rest.Config {
	c := rest.CopyConfig(config)
	c.AcceptContentTypes = "application/vnd.kubernetes.protobuf,application/json"
	c.ContentType = "application/vnd.kubernetes.protobuf"
	return c
}

func (f *flags) options(log *slog.Logger) (options, error) {
	host, text, err := net.SplitHostPort(f.listen)
	if err != nil {
		return options{}, fmt.Errorf("invalid --listen %q: want HOST:PORT", f.listen)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return options{}, fmt.Errorf("invalid --listen %q: want a port from 1 to 65535", f.listen)
	}
	if f.routeDelay < 0 || f.endpointDelay < 0 {
		return options{}, fmt.Errorf("invalid --route-delay %s or --endpoint-delay %s: want 0s or more", f.routeDelay, f.endpointDelay)
	}
	if f.address != "" {
		host = f.address
	}
	return options{
		controllerNames: f.controllerNames, address: host, port: gwv1.PortNumber(port), log: log,
		routeDelay: f.routeDelay, endpointDelay: f.endpointDelay,
	}, nil
}

// serve runs the controller and the servers. It accepts traffic only after the first configuration is
// applied, so that no request sees an empty table.
func (f *flags) serve(ctx context.Context, core kubernetes.Interface, gw gatewayclient.Interface, o options) error {
	registry := prometheus.NewRegistry()
	p := proxy.New(registry, "sandbox_gateway")
	c, err := newController(core, gw, p, o)
	if err != nil {
		return fmt.Errorf("cannot watch: %w", err)
	}
	var ready readiness
	admin, err := serve.Start(f.adminListen, adminHandler(registry, p, &ready), new(http.Protocols))
	if err != nil {
		return fmt.Errorf("cannot serve the admin port: %w", err)
	}
	defer admin.Close() //nolint:errcheck // the process is about to end

	if err := c.sync(ctx); err != nil {
		return err
	}
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	data, err := serve.Start(f.listen, p, protocols)
	if err != nil {
		return fmt.Errorf("cannot serve Gateways: %w", err)
	}
	o.log.Info("serving", slog.String("address", f.listen))
	ready.set()

	// Exit if either server fails.
	var failure error
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		select {
		case err := <-data.Failed:
			failure = fmt.Errorf("cannot serve %s: %w", f.listen, err)
		case err := <-admin.Failed:
			failure = fmt.Errorf("cannot serve %s: %w", f.adminListen, err)
		case <-ctx.Done():
		}
	})
	c.run(ctx)
	watching.Wait()

	last, stop := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer stop()
	return errors.Join(failure, data.Shutdown(last))
}

// adminHandler serves the metrics, health and debug endpoints.
func adminHandler(registry *prometheus.Registry, p *proxy.Proxy, ready *readiness) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true})) // It is scraped every second.
	mux.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ok\n")) })
	mux.Handle("/readyz", ready)
	mux.HandleFunc("/debug/config", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		// This fails only if the client has disconnected.
		_ = json.NewEncoder(w).Encode(p.Describe())
	})
	return mux
}
