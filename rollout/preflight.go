package rollout

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// PreflightOptions are the parts of the controller that depend on providers.
type PreflightOptions struct {
	// NewRouter returns the router for all kinds of route. Only its Observe method is called.
	NewRouter func(client.Reader) Routes
	// CheckAccess is like [Policies.Check].
	CheckAccess func(ctx context.Context, reader client.Reader, service client.ObjectKey, copyName string) error
	// Policies are those that may apply to the namespace. Without any, providers check the kinds that they know.
	Policies []policy.List
}

// An Outlook is what the controller would find if a new version were pushed now.
type Outlook struct {
	// Problems keep the release from starting. Bypasses are those of them that concern the policies of Services.
	Problems, Bypasses []decide.Problem
	// Route is nil without routes. Warnings describe the side effects of splitting them.
	Route    *decide.Route
	Warnings []string
	// Services names those whose traffic would be split, and LoadBalancer a cloud load balancer in front of the pods.
	Services     []string
	LoadBalancer string
	// Ignored are the defaults of the class that do not fit.
	Ignored []class.Ignored
	// Unread has the failed reads for the routes, the policies and all else. The checks that need them are skipped.
	Unread struct{ Routes, Policies, Others ReadErrors }
	// Err is why the routes, the workload or its Services could not be read. Most checks are then skipped.
	Err error
}

// ReadErrors maps kinds to the errors of reading them.
type ReadErrors map[string]error

// First returns the error of the first kind that is not among the exceptions, or nil.
func (e ReadErrors) First(except ...string) error {
	for _, kind := range slices.Sorted(maps.Keys(e)) {
		if !slices.Contains(except, kind) {
			return e[kind]
		}
	}
	return nil
}

// Preflight runs the reconciler's observation for the next release of a Rollout, which need not exist. It only
// reads, one object or list at a time. It does not check the chart's values for StatefulSets and ConfigMaps.
func Preflight(ctx context.Context, reader client.Reader, rollout *v1alpha1.Rollout, options PreflightOptions) (found Outlook) {
	routes, others := newRecorder(reader), preflightReader{newRecorder(reader)}
	policies := preflightPolicies{newRecorder(reader), options}
	workloads := workload.New(others, others, nil)
	workloads.StatefulSets = true
	r := &Reconciler{
		Cached: others, Live: others, Fleet: others, Templates: others, Workload: workloads,
		Routes: options.NewRouter(routes), Analyses: &analysis.Runner{}, Now: time.Now,
	}
	if len(options.Policies) > 0 {
		r.Attached = policies
	}
	o := r.observe(ctx, withVersionDue(rollout), true)
	isClassUnknown := cmp.Or(others.failed["RolloutClass"], others.failed["Namespace"]) != nil
	known := len(o.input.Problems)
	if o.input.Unread.Workload {
		found.Err = o.readErr
	} else {
		r.Policies = policies // Their check comes last, to tell its problems from the others.
		r.observePolicies(ctx, o, nil)
	}
	for i, p := range o.input.Problems {
		// A failed read is the fault of no field.
		if p.Field == "" || p.Field == decide.ClassField && isClassUnknown || slices.Contains(found.Problems, p) {
			continue
		}
		if found.Problems = append(found.Problems, p); i >= known {
			found.Bypasses = append(found.Bypasses, p)
		}
	}
	if _, err := o.attached.Unchecked(); err != nil {
		policies.reader.failed["Policy"] = err
	}
	found.Route, found.Warnings, found.Ignored = o.input.Route, o.warnings, o.ignored
	found.Services, found.LoadBalancer = o.facts.Services(), o.input.LoadBalancer
	found.Unread.Routes, found.Unread.Policies, found.Unread.Others = routes.failed, policies.reader.failed, others.failed
	return found
}

// withVersionDue returns an idle copy of a Rollout whose stable revision differs from every template.
func withVersionDue(rollout *v1alpha1.Rollout) *v1alpha1.Rollout {
	due := *rollout
	due.Status = v1alpha1.RolloutStatus{Class: rollout.Status.Class, Conditions: rollout.Status.Conditions, Stable: v1alpha1.RevisionStatus{Revision: "stable"}}
	if due.ResourceVersion == "" { // All others came first.
		due.CreationTimestamp.Time = time.Now().Add(time.Hour)
	}
	return &due
}

// recorder is a client.Reader that records failed reads, because many checks go on after one.
type recorder struct {
	reader client.Reader
	mutex  sync.Mutex
	failed ReadErrors
}

func newRecorder(reader client.Reader) *recorder {
	return &recorder{reader: reader, failed: ReadErrors{}}
}

func (r *recorder) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	return r.read(obj, func() error { return r.reader.Get(ctx, key, obj, opts...) })
}

func (r *recorder) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return r.read(list, func() error { return r.reader.List(ctx, list, opts...) })
}

func (r *recorder) read(into runtime.Object, read func() error) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	err := read()
	if client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		r.failed[objects.KindOf(into)] = err
	}
	return err
}

// preflightReader takes the place of the caches. Its user may have fewer rights than the controller.
type preflightReader struct{ *recorder }

// List treats a list that cannot be read as empty, unless that would cause a problem.
func (r preflightReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	switch list := list.(type) {
	case *appsv1.ReplicaSetList, *appsv1.ControllerRevisionList, *corev1.PodList, *v1alpha1.ApprovalList, *v1alpha1.FreezeList:
		// They show the progress of releases, and cause no problem before one.
	case *corev1.ServiceList, *v1alpha1.MetricSourceList:
		return r.recorder.List(ctx, list, opts...)
	case *v1alpha1.RolloutList: // Only a cache has ReferenceIndex.
		options := (&client.ListOptions{}).ApplyOptions(opts)
		reference, _ := options.FieldSelector.RequiresExactMatch(ReferenceIndex)
		_ = r.recorder.List(ctx, list, client.InNamespace(options.Namespace))
		list.Items = slices.DeleteFunc(list.Items, func(other v1alpha1.Rollout) bool { return !slices.Contains(IndexReferences(&other), reference) })
	default:
		_ = r.recorder.List(ctx, list, opts...)
	}
	return nil
}

// Resolve implements Templates. Unlike the catalog, it goes on if a template or its source cannot be read.
func (r preflightReader) Resolve(ctx context.Context, rollout *v1alpha1.Rollout) (templates []metrics.Template, problems []decide.Problem, _ error) {
	for i, ref := range cmp.Or(rollout.Spec.Analysis, &v1alpha1.Analysis{}).TemplateRefs {
		if template, problem, _ := analysis.NewCatalog(r).Template(ctx, rollout.Namespace, ref, ""); problem != "" {
			problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: fmt.Sprintf("spec.analysis.templateRefs[%d]", i), Message: problem})
		} else if template.Ref != "" {
			templates = append(templates, template)
		}
	}
	return templates, problems, nil
}

// preflightPolicies implements Policies and PolicyLister without a cache.
type preflightPolicies struct {
	reader  *recorder
	options PreflightOptions
}

func (p preflightPolicies) Check(ctx context.Context, service client.ObjectKey, copyName string, _ bool) error {
	return p.options.CheckAccess(ctx, p.reader, service, copyName)
}

func (p preflightPolicies) Labels(ctx context.Context, key client.ObjectKey) (map[string]string, bool) {
	var service corev1.Service
	err := p.reader.Get(ctx, key, &service)
	return service.Labels, err == nil
}

func (p preflightPolicies) List(context.Context, string, bool) ([]policy.List, error) {
	return p.options.Policies, nil
}

func (preflightPolicies) Discover(context.Context) error { return nil }
