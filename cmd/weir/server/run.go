package server

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/go-logr/logr"
	"github.com/google/uuid"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	ctrlconfig "sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/people"
)

const (
	// name identifies the server in its Lease and user agent.
	name = "weir-server"
	// Leader election timing. A failover delays only messages.
	leaseDuration, renewDeadline, retryPeriod = 15 * time.Second, 10 * time.Second, 2 * time.Second
	// restartPause is the delay before the manager restarts after losing its lease or the API server.
	// Exiting instead would leave the restart to the kubelet's backoff.
	restartPause = 2 * time.Second
)

// Run runs the server until the context ends.
func Run(ctx context.Context, options Options) error {
	logger := logr.FromSlogHandler(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: options.LogLevel}))
	log.SetLogger(logger)
	klog.SetLogger(logger)
	ctx = log.IntoContext(ctx, logger)
	config, err := restConfig(options)
	if err != nil {
		return err
	}
	counts, err := telemetry.NewServer(ctrlmetrics.Registry)
	if err != nil {
		return err
	}
	for {
		err := runOnce(ctx, config, counts, options)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // it was asked to end
		}
		logger.Error(err, "The server stopped and starts over", "after", restartPause.String())
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(restartPause):
		}
	}
}

// restConfig returns the client configuration for the API server.
func restConfig(options Options) (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = options.Kubeconfig
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("cannot find the cluster (set --kubeconfig, or run in one): %w", err)
	}
	config.UserAgent = name
	config.QPS = -1 // Leave rate limiting to the API server.
	return config, nil
}

// runOnce runs one manager until it loses the lease or ctx is done.
func runOnce(ctx context.Context, config *rest.Config, counts *telemetry.Server, options Options) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	chats, err := newEgressClient(ctx, config, options.Proxy, true)
	if err != nil {
		return err
	}
	defer chats.CloseIdleConnections()
	apps, err := newEgressClient(ctx, config, options.Proxy, false)
	if err != nil {
		return err
	}
	defer apps.CloseIdleConnections()
	mgr, err := newManager(ctx, config, options)
	if err != nil {
		return err
	}
	kinds, err := followKinds(ctx, mgr, options.Namespaces)
	if err != nil {
		return err
	}
	faults := &people.ButtonFaults{}
	if err := addSender(mgr, kinds, opener(chats, apps), faults, counts, options); err != nil {
		return err
	}
	if err := addAsker(mgr, kinds, chats, counts, options); err != nil {
		return err
	}
	if err := addSockets(mgr, apps, faults, counts, options); err != nil {
		return err
	}
	if err := addPage(ctx, mgr, options); err != nil {
		return err
	}
	if err := mgr.Start(ctx); err != nil {
		return fmt.Errorf("the server stopped: %w", err)
	}
	return nil
}

// newManager returns a manager that caches Rollouts, Channels and Namespace metadata.
func newManager(ctx context.Context, config *rest.Config, options Options) (manager.Manager, error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			return nil, fmt.Errorf("cannot register kinds: %w", err)
		}
	}
	lock, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, options.Namespace, name,
		resourcelock.ResourceLockConfig{Identity: identity()}, rest.AddUserAgent(rest.CopyConfig(config), "leader-election"), renewDeadline)
	if err != nil {
		return nil, fmt.Errorf("cannot make the lease: %w", err)
	}
	caches := cache.Options{DefaultTransform: cache.TransformStripManagedFields()}
	if len(options.Namespaces) > 0 {
		caches.DefaultNamespaces = map[string]cache.Config{}
		for _, namespace := range options.Namespaces {
			caches.DefaultNamespaces[namespace] = cache.Config{}
		}
	}
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme:                              scheme,
		Logger:                              log.FromContext(ctx),
		Cache:                               caches,
		LeaderElection:                      true,
		LeaderElectionResourceLockInterface: lock,
		LeaderElectionReleaseOnCancel:       true,
		LeaseDuration:                       ptr.To(leaseDuration),
		RenewDeadline:                       ptr.To(renewDeadline),
		RetryPeriod:                         ptr.To(retryPeriod),
		Metrics:                             metricsserver.Options{BindAddress: options.MetricsAddress},
		HealthProbeBindAddress:              options.HealthAddress,
		BaseContext:                         func() context.Context { return ctx },
		// A restarted manager reuses the controller names.
		Controller: ctrlconfig.Controller{SkipNameValidation: ptr.To(true)},
	})
	if err != nil {
		return nil, fmt.Errorf("cannot make the manager: %w", err)
	}
	if err := mgr.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return nil, fmt.Errorf("cannot serve the health of the process: %w", err)
	}
	return mgr, nil
}

// identity returns a unique lease holder name for one manager.
func identity() string {
	host, err := os.Hostname()
	if err != nil {
		host = name
	}
	return host + "_" + uuid.NewString()
}
