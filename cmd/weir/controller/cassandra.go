package controller

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/egress"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/cassandra"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/region"
)

// newRegions returns the connections to other clusters.
func newRegions(mgr manager.Manager, options Options) *region.Clusters {
	// Allow private addresses: API servers often have them, and only administrators create RemoteClusters.
	guard := egress.New(egress.Options{AllowPrivate: true, AllowLoopback: true, Proxy: options.Proxy})
	return region.New(mgr.GetAPIReader(), options.Namespace, guard.DialContext)
}

// addCassandra adds the controllers of CassandraRollouts and RemoteClusters.
func addCassandra(ctx context.Context, mgr manager.Manager, counts *telemetry.Telemetry, metrics evidence, regions *region.Clusters, self termInfo, options Options) error {
	rings := func() error { return watchCassandra(mgr, counts, metrics, regions, self, options) }
	clusters := func() error {
		return builder.ControllerManagedBy(mgr).Named("remotecluster").
			For(&v1alpha1.RemoteCluster{}, builder.WithPredicates(specChanged())).
			WithOptions(ctrlcontroller.Options{MaxConcurrentReconciles: options.Concurrency}).
			Complete(&region.Status{Clusters: regions, Writer: mgr.GetClient()})
	}
	return errors.Join(
		self.reader.whenListable(ctx, mgr, rings, options.Namespaces, &v1alpha1.CassandraRollout{}, statefulSetMetadata()),
		self.reader.whenListable(ctx, mgr, clusters, nil, &v1alpha1.RemoteCluster{}),
	)
}

// watchCassandra adds the controller of CassandraRollouts.
func watchCassandra(mgr manager.Manager, counts *telemetry.Telemetry, metrics evidence, regions *region.Clusters, self termInfo, options Options) error {
	statefulSets := sets.New(mgr.GetAPIReader(), mgr.GetClient())
	statefulSets.Regions = regions
	rings := &cassandra.Reconciler{
		Decide:    decide.Decide,
		Live:      mgr.GetAPIReader(),
		Writer:    mgr.GetClient(),
		Sets:      statefulSets,
		Templates: metrics.catalog,
		Freezes:   self.reader,
		Nodes:     nodes.New(&net.Dialer{}),
		Events:    mgr.GetEventRecorder(name),
		Telemetry: counts,
		Hold:      self.hold,
		Now:       time.Now,
		Pace:      options.Cassandra,
	}
	call := &trigger{kind: v1alpha1.KindCassandraRollout}
	runner := analysis.New(metrics.evaluator, metrics.measure, rings, counts, call.call)
	rings.Analyses = runner
	if err := mgr.Add(runner); err != nil {
		return fmt.Errorf("cannot add the analysis of CassandraRollouts: %w", err)
	}
	c, err := ctrlcontroller.New("cassandrarollout", mgr, ctrlcontroller.Options{
		Reconciler:              self.guard(rings, options),
		MaxConcurrentReconciles: options.Concurrency,
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minBackoff, maxBackoff),
		ReconciliationTimeout:   reconcileTimeout,
	})
	if err != nil {
		return fmt.Errorf("cannot make the controller of CassandraRollouts: %w", err)
	}
	// These watches only trigger reconciles. The reconciler does its own reads.
	w := watches{cached: mgr.GetCache()}
	changed := predicate.Or[client.Object](specChanged(), predicate.LabelChangedPredicate{})
	for _, s := range []source.Source{
		call,
		source.Kind[client.Object](mgr.GetCache(), &v1alpha1.CassandraRollout{}, &handler.EnqueueRequestForObject{}, specChanged()),
		source.Kind[client.Object](mgr.GetCache(), statefulSetMetadata(), handler.EnqueueRequestsFromMapFunc(w.byStatefulSet), changed),
		source.Kind(mgr.GetCache(), &v1alpha1.Approval{}, approvalHandler(v1alpha1.KindCassandraRollout)),
	} {
		if err := c.Watch(s); err != nil {
			return fmt.Errorf("cannot watch for CassandraRollouts: %w", err)
		}
	}
	return nil
}

// byStatefulSet maps a StatefulSet to the CassandraRollouts that select it and to the CassandraRollout
// that its label names. The latter need not exist, so that the reconciler can report the orphan.
func (w watches) byStatefulSet(ctx context.Context, obj client.Object) []reconcile.Request {
	list := &v1alpha1.CassandraRolloutList{}
	if err := w.cached.List(ctx, list, client.InNamespace(obj.GetNamespace())); err != nil {
		log.FromContext(ctx).Error(err, "Cannot find the CassandraRollouts that a change concerns", "kind", statefulSetKind, "name", obj.GetName())
		return nil
	}
	var out []reconcile.Request
	label := obj.GetLabels()[v1alpha1.RolloutLabel]
	if sets.HasOtherOwnerKind(obj) {
		label = "" // It does not name a CassandraRollout.
	}
	if label != "" && label != v1alpha1.RolloutOff {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: obj.GetNamespace(), Name: label}})
	}
	for i := range list.Items {
		if r := &list.Items[i]; r.Name != label && sets.Selects(r, "", obj) {
			out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(r)})
		}
	}
	return out
}
