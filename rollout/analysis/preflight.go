package analysis

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/rollout/class"
)

const (
	// reasonNothingToFind means that a metric can never match a series, and reasonNothingFoundYet that it
	// has not matched yet.
	reasonNothingToFind   = "NothingToFind"
	reasonNothingFoundYet = "NothingFoundYet"

	// preflightRetryInterval is the interval between preflight checks while a template is unused or has no data.
	// preflightInterval is the interval after a successful check.
	preflightRetryInterval, preflightInterval = time.Minute, 30 * time.Minute
	// preflightTimeout limits the duration of one check, and maxPreflightWorkloads the number of workloads
	// it covers.
	preflightTimeout      = 10 * time.Second
	maxPreflightWorkloads = 3
)

// preflight checks that a template's metrics have data for the Rollouts that use it, so that typos surface
// before the first release. It skips Rollouts with a release in progress, which are evaluated anyway. An
// unavailable source leaves ready unchanged.
func (s *TemplateStatus) preflight(ctx context.Context, obj client.Object, template metrics.Template, from *v1alpha1.MetricSource, ready *metav1.Condition) (again time.Duration, err error) {
	users, err := s.users(ctx, obj)
	if err != nil || len(users) == 0 {
		return preflightRetryInterval, err
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	source, err := s.Sources(ctx, template.Spec.MetricSourceName)
	if err != nil {
		return preflightRetryInterval, nil //nolint:nilerr // The MetricSource's status reports the error.
	}
	// Other teams can read this status, and the messages quote the names and labels of series.
	isShared := s.Cluster && from.Spec.Prometheus != nil && from.Spec.Prometheus.NamespaceIsolation != nil
	again, worst := preflightInterval, evaluate.CountsProbes
	for _, u := range users {
		template.Args = u.args
		empty, known, err := evaluate.PreflightPods(ctx, source, template, u.Owners, time.Now())
		switch {
		case err != nil, !known: // The source may reject only this namespace.
			again = preflightRetryInterval
			continue
		case empty == nil && isShared:
			continue
		case empty == nil:
			findings, _ := evaluate.Diagnose(ctx, source, template, u.Owners, probes.Default(), time.Now()) // A release checks the same.
			for _, f := range findings {
				if f.Kind >= worst {
					worst, ready.Message = f.Kind, fmt.Sprintf("metric %s for %s/%s: %s", f.Metric, u.Namespace, u.Workload, f.Message)
				}
			}
			continue
		case empty.Sure:
			ready.Status, ready.Reason = metav1.ConditionFalse, reasonNothingToFind
		default:
			ready.Reason = reasonNothingFoundYet
		}
		if isShared {
			empty.Why = "the MetricSource isolates namespaces, so only that Rollout shows the cause, during a release"
		}
		ready.Message = fmt.Sprintf("metric %s finds no data for %s/%s: %s", empty.Metric, u.Namespace, u.Workload, empty.Why)
		return preflightRetryInterval, nil
	}
	return again, nil
}

// user is a workload that uses a template.
type user struct {
	metrics.Owners
	args map[string]string
}

// users returns up to maxPreflightWorkloads workloads that use a template and have no release in progress.
func (s *TemplateStatus) users(ctx context.Context, obj client.Object) ([]user, error) {
	list := &v1alpha1.RolloutList{}
	if err := s.Catalog.reader.List(ctx, list, client.InNamespace(obj.GetNamespace()), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list the Rollouts that use %q: %w", obj.GetName(), err)
	}
	classes := &v1alpha1.RolloutClassList{}
	if slices.ContainsFunc(list.Items, func(r v1alpha1.Rollout) bool { return r.Status.Class.Name != "" }) {
		if err := s.Catalog.reader.List(ctx, classes); err != nil {
			return nil, fmt.Errorf("cannot list the RolloutClasses that use %q: %w", obj.GetName(), err)
		}
	}
	var users []user
	for i := 0; i < len(list.Items) && len(users) < maxPreflightWorkloads; i++ {
		r := class.Effective(&list.Items[i], class.Find(classes.Items, list.Items[i].Status.Class.Name))
		if r.Spec.Analysis == nil || r.Status.Release.Stage.UnderWay() {
			continue
		}
		refs := r.Spec.Analysis.TemplateRefs
		at := slices.IndexFunc(refs, func(ref v1alpha1.TemplateReference) bool { return kind(ref) == s.kind() && ref.Name == obj.GetName() })
		if at < 0 {
			continue
		}
		ref := r.Spec.WorkloadRef
		u := user{Owners: metrics.Owners{Namespace: r.Namespace, Workload: ref.Name, WorkloadKind: ref.Kind}, args: map[string]string{}}
		for _, arg := range refs[at].Args {
			u.args[arg.Name] = arg.Value
		}
		users = append(users, u)
	}
	return users, nil
}
