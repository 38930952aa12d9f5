package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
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
	ctx = daemon.WithLogger(ctx, options.LogLevel)
	config, err := daemon.Config(options.Kubeconfig, name)
	if err != nil {
		return err
	}
	config.QPS = -1 // Leave rate limiting to the API server.
	counts, err := telemetry.NewServer(ctrlmetrics.Registry)
	if err != nil {
		return err
	}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := runOnce(ctx, config, counts, options); ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "The server stopped and starts over", "after", restartPause.String())
		}
	}, restartPause)
	return nil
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
	if err := errors.Join(
		addSender(mgr, kinds, opener(chats, apps), faults, counts, options),
		addAsker(mgr, kinds, chats, counts, options),
		addSockets(mgr, apps, faults, counts, options),
		addPage(ctx, mgr, options),
	); err != nil {
		return err
	}
	if err := mgr.Start(ctx); err != nil {
		return fmt.Errorf("the server stopped: %w", err)
	}
	return nil
}

// newManager returns a manager that caches Rollouts, Channels and Namespace metadata.
func newManager(ctx context.Context, config *rest.Config, options Options) (manager.Manager, error) {
	lock, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, options.Namespace, name,
		resourcelock.ResourceLockConfig{Identity: daemon.Identity(name)}, rest.AddUserAgent(rest.CopyConfig(config), "leader-election"), renewDeadline)
	if err != nil {
		return nil, fmt.Errorf("cannot make the lease: %w", err)
	}
	caches := cache.Options{DefaultTransform: cache.TransformStripManagedFields(), DefaultNamespaces: daemon.CacheNamespaces(options.Namespaces)}
	mgr, err := daemon.NewManager(ctx, config, manager.Options{
		Cache:                               caches,
		LeaderElection:                      true,
		LeaderElectionResourceLockInterface: lock,
		LeaseDuration:                       new(leaseDuration),
		RenewDeadline:                       new(renewDeadline),
		RetryPeriod:                         new(retryPeriod),
		Metrics:                             metricsserver.Options{BindAddress: options.MetricsAddress},
		HealthProbeBindAddress:              options.HealthAddress,
	})
	if err != nil {
		return nil, err
	}
	if err := mgr.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return nil, fmt.Errorf("cannot serve the health of the process: %w", err)
	}
	return mgr, nil
}
