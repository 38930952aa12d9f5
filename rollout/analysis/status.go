package analysis

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/words"
)

// Reasons of the Ready condition of templates and sources.
const (
	reasonUsable      = "Usable"
	reasonInvalid     = "InvalidQuery"
	reasonNoSource    = "SourceNotFound"
	reasonMismatch    = "SourceMismatch"
	reasonForbidden   = "Forbidden"
	reasonSelector    = "InvalidSelector"
	reasonAnswering   = "Answering"
	reasonUnreachable = "Unreachable"
)

// Intervals between probes of a MetricSource. A release may begin until a probe has found an outage, and waits until one
// has found its end. So a failing source is probed more often, and so is Prometheus, where a probe costs almost nothing.
const (
	probeInterval      = time.Minute
	shortProbeInterval = 15 * time.Second
	maxMessage         = 512
)

// Prober checks that a MetricSource responds to a trivial query.
type Prober interface {
	Probe(ctx context.Context, source *v1alpha1.MetricSource) error
}

// TemplateStatus maintains the Ready condition of AnalysisTemplates, or of ClusterAnalysisTemplates if
// Cluster is true.
type TemplateStatus struct {
	Catalog *Catalog
	Writer  client.Client
	Cluster bool
	// Sources is used for preflight checks. If it is nil, they are skipped.
	Sources evaluate.Sources
}

// Reconcile updates the status of one template if it has changed.
func (s *TemplateStatus) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ref := v1alpha1.TemplateReference{Kind: s.kind(), Name: request.Name}
	obj, spec, err := s.Catalog.read(ctx, request.Namespace, ref)
	if apierrors.IsNotFound(err) {
		return reconcile.Result{}, nil
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	ready, again, err := s.ready(ctx, obj, spec)
	if err != nil {
		return reconcile.Result{}, err
	}
	changed := obj.DeepCopyObject().(client.Object)
	set(templateStatus(changed), ready)
	if !equality.Semantic.DeepEqual(templateStatus(obj), templateStatus(changed)) {
		if err := writeStatus(ctx, s.Writer, changed); err != nil {
			return reconcile.Result{}, err
		}
	}
	return reconcile.Result{RequeueAfter: again}, nil
}

func (s *TemplateStatus) kind() string {
	if s.Cluster {
		return kindClusterTemplate
	}
	return kindTemplate
}

// ready returns a template's Ready condition and the delay until the next check.
func (s *TemplateStatus) ready(ctx context.Context, obj client.Object, spec *v1alpha1.AnalysisTemplateSpec) (ready metav1.Condition, again time.Duration, err error) {
	ready = metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: obj.GetGeneration()}
	template := metrics.Template{Ref: s.kind() + "/" + obj.GetName(), Spec: *spec}
	source, problem, err := FindSource(ctx, s.Catalog.reader, spec.MetricSourceName)
	forbidden, mismatch := "", ""
	if source != nil {
		mismatch = s.Catalog.fitProblem(source, obj, template, obj.GetNamespace())
	}
	if source != nil && !s.Cluster {
		forbidden, err = s.Catalog.accessProblem(ctx, source, obj, template, obj.GetNamespace())
	}
	switch unparsed := s.Catalog.validate(obj, spec); {
	case err != nil:
		return ready, 0, err
	case unparsed != "":
		ready.Reason, ready.Message = reasonInvalid, unparsed
	case problem != "":
		ready.Reason, ready.Message = reasonNoSource, problem
	case forbidden != "":
		ready.Reason, ready.Message, again = reasonForbidden, forbidden, preflightRetryInterval // A change of the Namespace causes no reconcile.
	case mismatch != "":
		ready.Reason, ready.Message = reasonMismatch, mismatch
	default:
		ready.Status, ready.Reason, ready.Message = metav1.ConditionTrue, reasonUsable, "all queries are valid and the MetricSource exists"
		if warnings := evaluate.Suspect(*spec, field.NewPath("spec")); len(warnings) > 0 {
			ready.Message = warnings[0].Field + ": " + warnings[0].Detail
		}
		if s.Sources != nil {
			again, err = s.preflight(ctx, obj, template, source, &ready)
		}
	}
	return ready, again, err
}

func templateStatus(obj client.Object) *v1alpha1.AnalysisTemplateStatus {
	if t, ok := obj.(*v1alpha1.ClusterAnalysisTemplate); ok {
		return &t.Status
	}
	return &obj.(*v1alpha1.AnalysisTemplate).Status
}

// set stores the Ready condition in a template's status.
func set(status *v1alpha1.AnalysisTemplateStatus, ready metav1.Condition) {
	status.ObservedGeneration = ready.ObservedGeneration
	ready.Message = words.Clip(ready.Message, maxMessage)
	meta.SetStatusCondition(&status.Conditions, ready)
}

// SourceStatus maintains the Ready condition of MetricSources.
type SourceStatus struct {
	Reader client.Reader
	Writer client.Client
	Prober Prober
}

// Reconcile probes one source and updates its status if it has changed. It always requeues, so that an
// outage is visible before it affects a release.
func (s *SourceStatus) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	source := &v1alpha1.MetricSource{}
	switch err := s.Reader.Get(ctx, request.NamespacedName, source); {
	case apierrors.IsNotFound(err):
		return reconcile.Result{}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("cannot read MetricSource %q: %w", request.Name, err)
	}
	ready := metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: reasonAnswering,
		Message: "answers queries", ObservedGeneration: source.Generation,
	}
	if source.Spec.HTTP != nil {
		ready.Message = "accepts connections"
	}
	interval := probeInterval
	if source.Spec.Prometheus != nil {
		interval = shortProbeInterval
	}
	if _, problem := namespaceSelector(source); problem != "" {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionFalse, reasonSelector, words.Clip(problem, maxMessage)
	} else if err := s.Prober.Probe(ctx, source); err != nil {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionFalse, reasonUnreachable, words.Clip(err.Error(), maxMessage)
		interval = shortProbeInterval
	}
	changed := source.DeepCopy()
	changed.Status.ObservedGeneration = source.Generation
	meta.SetStatusCondition(&changed.Status.Conditions, ready)
	if !equality.Semantic.DeepEqual(source.Status, changed.Status) {
		if err := writeStatus(ctx, s.Writer, changed); err != nil {
			return reconcile.Result{}, err
		}
	}
	return reconcile.Result{RequeueAfter: interval}, nil
}

// Outage returns the Ready condition of a source whose latest probe has failed, or nil. source may be nil.
func Outage(source *v1alpha1.MetricSource) *metav1.Condition {
	if source == nil {
		return nil
	}
	ready := meta.FindStatusCondition(source.Status.Conditions, v1alpha1.ConditionReady)
	if ready == nil || ready.Reason != reasonUnreachable {
		return nil
	}
	return ready
}

// writeStatus updates the status with optimistic locking. A conflict causes another reconcile.
func writeStatus(ctx context.Context, writer client.Client, obj client.Object) error {
	if err := writer.Status().Update(ctx, obj); err != nil {
		return fmt.Errorf("cannot write the status of %q: %w", obj.GetName(), err)
	}
	return nil
}
