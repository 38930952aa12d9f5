package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/router"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/pods"
	"github.com/weir-dev/weir/rollout/workload"
)

const (
	// name identifies the controller in its Lease, events and user agent.
	name = "weir"
	// reconcileTimeout bounds one reconcile, so that an unresponsive API server cannot block a worker forever.
	reconcileTimeout = time.Minute
	// Backoff for failed reconciles. maxBackoff is the longest that a Rollout waits after the API server
	// recovers.
	minBackoff, maxBackoff = 50 * time.Millisecond, 15 * time.Second
	// Backoff for manager restarts. It resets once a manager has run for settledAfter.
	minRestart, maxRestart = 500 * time.Millisecond, 5 * time.Second
	settledAfter           = time.Minute
	// kindPollInterval is how often to check for kinds that were not installed at startup.
	kindPollInterval = 30 * time.Second
)

// Run runs the controller until the context ends.
//
// If the manager loses its lease or cannot reach the API server, Run restarts it in the same process.
// Exiting would leave the restart to the kubelet, whose backoff is long after a long outage. The old
// manager is canceled, and the new term fences any of its late writes.
func Run(ctx context.Context, options Options) error {
	ctx = daemon.WithLogger(ctx, options.LogLevel)
	config, err := daemon.Config(options.Kubeconfig, name)
	if err != nil {
		return err
	}
	config.QPS, config.Burst = options.QPS, options.Burst
	// Compression would need buffers for every watch. It saves little, because the API server is close
	// and most responses are small or compactly encoded.
	config.DisableCompression = true
	ready := &readiness{}
	stop, err := serve(ctx, ready, options)
	if err != nil {
		return err
	}
	defer stop()
	counts, err := telemetry.New(ctrlmetrics.Registry, time.Now)
	if err != nil {
		return fmt.Errorf("cannot register metrics: %w", err)
	}
	// The process keeps its identity across restarts, so that it does not wait for its own lease to expire.
	process, pause := daemon.Identity(name), minRestart
	for attempt := 1; ; attempt++ {
		began := time.Now()
		err := runOnce(ctx, config, counts, ready, process, attempt, options)
		// Retrying does not fix missing RBAC permissions. Later attempts do retry, because a restarted
		// API server briefly denies everything.
		if ctx.Err() != nil || attempt == 1 && apierrors.IsForbidden(err) {
			return err
		}
		if time.Since(began) > settledAfter {
			pause = minRestart
		}
		log.FromContext(ctx).Error(err, "The controller stopped and starts over", "after", pause.String())
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		pause = min(2*pause, maxRestart)
	}
}

// runOnce runs one manager until it loses the lease or ctx is done. Each call is a new term.
func runOnce(ctx context.Context, config *rest.Config, counts *telemetry.Telemetry, ready *readiness, process string, attempt int, options Options) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	depthMetric().Reset() // It still counts the requests that the last manager has dropped.
	// Contact the API server first, to fail cheaply if it is down.
	live, err := client.New(config, client.Options{})
	if err != nil {
		return fmt.Errorf("cannot make a client: %w", err)
	}
	hold, err := holdMode(ctx, live, options.Hold)
	if err != nil {
		return err
	}
	held, err := newLease(config, process, options)
	if err != nil {
		return err
	}
	reader := newKindReader()
	mgr, unlabeled, err := newManager(ctx, config, held, reader, options)
	if err != nil {
		return err
	}
	term := fmt.Sprintf("%s.%d", process, attempt)
	log.FromContext(ctx).Info("Starting", "hold", hold, "term", term, "namespaces", options.Namespaces)
	if err := setUp(ctx, mgr, unlabeled, counts, termInfo{term: term, hold: hold, lease: held, reader: reader}, options); err != nil {
		return err
	}
	defer ready.begin(synced(mgr.GetCache()))()
	defer counts.ForgetAll()
	if err := mgr.Start(ctx); err != nil {
		return fmt.Errorf("the controller stopped: %w", err)
	}
	return nil
}

// newManager returns the manager and a second cache for objects without the Rollout label, because a
// cache allows only one selector per kind. The manager opens no listener until it starts, so it can be
// discarded before then.
func newManager(ctx context.Context, config *rest.Config, held *lease, reader *kindReader, options Options) (manager.Manager, cache.Cache, error) {
	caches := cacheOptions(options.Namespaces)
	caches.NewInformer = reader.newInformer
	mgr, err := daemon.NewManager(ctx, config, manager.Options{
		Cache:                               caches,
		Client:                              client.Options{Cache: &client.CacheOptions{Unstructured: true}},
		LeaderElection:                      options.LeaderElection,
		LeaderElectionResourceLockInterface: held,
		LeaseDuration:                       &options.LeaseDuration,
		RenewDeadline:                       new(renewDeadline(options)),
		RetryPeriod:                         new(options.LeaseDuration / 7),
		Metrics:                             metricsserver.Options{BindAddress: options.MetricsAddress},
	})
	if err != nil {
		return nil, nil, err
	}
	reader.cached, reader.live = mgr.GetCache(), mgr.GetAPIReader()
	unlabeledOpts := unlabeledOptions(cacheOptions(options.Namespaces))
	unlabeledOpts.Scheme, unlabeledOpts.Mapper, unlabeledOpts.HTTPClient = mgr.GetScheme(), mgr.GetRESTMapper(), mgr.GetHTTPClient()
	unlabeled, err := cache.New(config, unlabeledOpts)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot make the cache of unlabeled objects: %w", err)
	}
	if err := mgr.Add(unlabeled); err != nil {
		return nil, nil, fmt.Errorf("cannot add the cache of unlabeled objects: %w", err)
	}
	return mgr, unlabeled, nil
}

// termInfo holds the values that are fixed for one term.
type termInfo struct {
	term   string
	hold   v1alpha1.HoldMode
	lease  *lease
	reader *kindReader
}

// guard returns a reconciler that works only while the lease is held, if there is an election.
func (t termInfo) guard(reconciler reconcile.Reconciler, options Options) reconcile.Reconciler {
	if !options.LeaderElection {
		return reconciler
	}
	return whileHeld(t.lease, reconciler)
}

// setUp adds all controllers and background tasks to the manager.
func setUp(ctx context.Context, mgr manager.Manager, unlabeled cache.Cache, counts *telemetry.Telemetry, self termInfo, options Options) error {
	indexes := mgr.GetFieldIndexer()
	if err := errors.Join(
		indexes.IndexField(ctx, &v1alpha1.Rollout{}, rollout.ReferenceIndex, rollout.IndexReferences),
		indexes.IndexField(ctx, &appsv1.ReplicaSet{}, workload.OwnerIndex, workload.IndexOwners),
	); err != nil {
		return fmt.Errorf("cannot index the caches: %w", err)
	}
	direct, err := client.NewWithWatch(mgr.GetConfig(), client.Options{Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(), HTTPClient: mgr.GetHTTPClient()})
	if err != nil {
		return fmt.Errorf("cannot make the client for pods: %w", err)
	}

	call := &trigger{kind: v1alpha1.KindRollout}
	evidence := newEvidence(ctx, mgr, self.reader, options)
	classes := newClasses(self.reader, call, counts)
	watcher := pods.New(direct, call.call)
	var runner *analysis.Runner
	runner = analysis.New(evidence.evaluator, evidence.measure, watcher, counts, func(owner v1alpha1.Key) {
		answer, _ := runner.Answer(owner)
		call.add(answerPriority(answer), owner.NamespacedName)
	})
	runner.Calls, runner.Probes, runner.Labels = callCounters(watcher), watcher.Probes, watcher.Labels
	live := newCoalescingReader(liveReader{mgr.GetAPIReader(), self.reader, missingKindTTL})
	workloads := workload.New(self.reader, live, mgr.GetClient())
	workloads.RunsJobs, workloads.StatefulSets = options.JobGates, options.StatefulSets
	if workloads.ReadLog, err = newLogReader(mgr); err != nil {
		return err
	}
	routes, err := newRouter(mgr, self.reader, options)
	if err != nil {
		return err
	}
	ingresses, err := newIngressProvider(mgr, func(owner v1alpha1.Key) { call.add(normal, owner.NamespacedName) }, options)
	if err != nil {
		return err
	}
	policies, err := newMeshPolicies(ctx, mgr, self.reader, unlabeled, call, options)
	if err != nil {
		return err
	}
	reconciler := &rollout.Reconciler{
		Decide:       decide.Decide,
		Cached:       self.reader,
		Live:         live,
		Writer:       mgr.GetClient(),
		Workload:     workloads,
		Routes:       router.ByKind{Ingresses: ingresses, ALB: newALBProvider(mgr, options), Others: routes},
		RouteOwner:   ingresses,
		Templates:    evidence.catalog,
		Policies:     policies,
		Analyses:     runner,
		Pods:         watcher,
		Events:       newEventRecorder(ctx, mgr.GetClient(), mgr.GetEventRecorder(name)),
		Telemetry:    counts,
		Fleet:        self.reader,
		Queue:        classes.slots,
		Hold:         self.hold,
		ReadyWhen:    options.ReadyWhen,
		StatefulSets: options.StatefulSets,
		Term:         self.term,
		Now:          time.Now,
	}
	if reconciler.Attached, err = newPolicyCache(ctx, mgr, policies, call, reconciler.ReadLive, options); err != nil {
		return err
	}
	regions := newRegions(mgr, options)
	if reconciler.Predecessors, err = newPredecessors(ctx, mgr, self.reader, regions, call, options); err != nil {
		return err
	}
	if err := addRollouts(ctx, mgr, unlabeled, call, classes, self.guard(reconciler, options), reconciler.ReadLive, routes.Kinds(), options); err != nil {
		return err
	}
	if err := addCassandra(ctx, mgr, counts, evidence, regions, self, options); err != nil {
		return err
	}
	if err := addBudgets(ctx, mgr, self, options); err != nil {
		return err
	}
	pruner := approvalPruner{client: mgr.GetClient(), live: mgr.GetAPIReader(), retention: options.ApprovalRetention}
	return errors.Join(enableConfigMaps(mgr, direct, reconciler, call, options), mgr.Add(watcher), mgr.Add(pruner), mgr.Add(runner), mgr.Add(newSweeper(mgr, routes.Kinds(), options)), evidence.addStatuses(mgr))
}

// addRollouts adds the controller of Rollouts.
func addRollouts(ctx context.Context, mgr manager.Manager, unlabeled cache.Cache, call *trigger, classes classes, reconciler reconcile.Reconciler,
	serviceCreated func(types.NamespacedName), routes []split.Kind, options Options,
) error {
	w := watches{cached: mgr.GetCache(), serviceCreated: serviceCreated}
	c, err := ctrlcontroller.New("rollout", mgr, w.controllerOptions(ctx, reconciler, options.Concurrency))
	if err != nil {
		return fmt.Errorf("cannot make the controller: %w", err)
	}
	for _, s := range slices.Concat(w.sources(mgr.GetCache(), unlabeled), jobs(mgr.GetCache(), options), w.ingresses(mgr.GetCache(), options), []source.Source{call}) {
		if err := c.Watch(s); err != nil {
			return fmt.Errorf("cannot watch: %w", err)
		}
	}
	if err := errors.Join(w.watchStatefulSets(ctx, mgr, c, classes.reader, options), classes.watch(ctx, mgr, c)); err != nil {
		return err
	}
	for _, kind := range routes {
		if err := w.watchRoute(ctx, mgr, c, kind); err != nil {
			return err
		}
	}
	return nil
}

// watchRoute watches a kind of route in its served version, as soon as it is installed.
func (w watches) watchRoute(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller, kind split.Kind) error {
	route := &unstructured.Unstructured{}
	watch := func() error {
		log.FromContext(ctx).V(1).Info("Watching routes", "kind", kind.Kind, "version", route.GroupVersionKind().Version)
		return c.Watch(source.Kind[client.Object](mgr.GetCache(), route, handler.EnqueueRequestsFromMapFunc(w.byRoute(kind.Kind))))
	}
	return whenAvailable(ctx, mgr, kind.Kind, watch, func(context.Context) (bool, error) {
		served, err := kind.Served(mgr.GetRESTMapper())
		if meta.IsNoMatchError(err) {
			return false, nil
		}
		route.SetGroupVersionKind(served)
		return err == nil, err
	})
}
