package controller

import (
	"context"
	"errors"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/egress"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/analysis"
)

// probeWorkers is how many MetricSources are probed at a time. One that hangs must not delay the releases that wait
// for another.
const probeWorkers = 8

// evidence groups the components of the analysis: metric sources, the template catalog and the evaluator.
type evidence struct {
	sources   *sources
	catalog   *analysis.Catalog
	evaluator *evaluate.Evaluator
}

// newEvidence creates the analysis components, and closes their clients when ctx is done. It allows
// private and loopback addresses, because metrics servers are usually Services or sidecars, and only
// administrators create MetricSources.
func newEvidence(ctx context.Context, mgr manager.Manager, cached *kindReader, options Options) evidence {
	guard := egress.New(egress.Options{AllowPrivate: true, AllowLoopback: true, Proxy: options.Proxy})
	s := newSources(cached, mgr.GetAPIReader(), options.Namespace, guard.DialContext)
	context.AfterFunc(ctx, s.close)
	return evidence{
		sources:   s,
		catalog:   analysis.NewCatalog(cached),
		evaluator: evaluate.NewAsync(s.Source),
	}
}

// addStatuses adds the status controllers for analysis templates and MetricSources.
func (e evidence) addStatuses(mgr manager.Manager) error {
	w := watches{cached: mgr.GetCache()}
	addTemplates := func(name string, kind client.Object, list client.ObjectList, isCluster bool) error {
		return builder.ControllerManagedBy(mgr).Named(name).
			For(kind, builder.WithPredicates(specChanged())).
			Watches(&v1alpha1.MetricSource{}, handler.EnqueueRequestsFromMapFunc(w.templates(list)), builder.WithPredicates(specChanged())).
			Complete(&analysis.TemplateStatus{Catalog: e.catalog, Writer: mgr.GetClient(), Sources: e.sources.Source, Cluster: isCluster})
	}
	err := errors.Join(
		addTemplates("analysistemplate", &v1alpha1.AnalysisTemplate{}, &v1alpha1.AnalysisTemplateList{}, false),
		addTemplates("clusteranalysistemplate", &v1alpha1.ClusterAnalysisTemplate{}, &v1alpha1.ClusterAnalysisTemplateList{}, true),
		builder.ControllerManagedBy(mgr).Named("metricsource").
			For(&v1alpha1.MetricSource{}, builder.WithPredicates(specChanged())).
			WithOptions(ctrlcontroller.Options{MaxConcurrentReconciles: probeWorkers}).
			Complete(e.sources.pruned(&analysis.SourceStatus{Reader: mgr.GetCache(), Writer: mgr.GetClient(), Prober: e.sources})),
	)
	if err != nil {
		return fmt.Errorf("cannot make the controllers of templates and sources: %w", err)
	}
	return nil
}

// pruned wraps a MetricSource reconciler so that it first closes the clients of deleted sources. A
// deletion also triggers a reconcile.
func (s *sources) pruned(next reconcile.Reconciler) reconcile.Reconciler {
	return reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		if err := s.prune(ctx); err != nil {
			return reconcile.Result{}, err
		}
		return next.Reconcile(ctx, request)
	})
}
