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
)

const (
	// reasonBlind is of a template with a metric that can find nothing, and reasonUnseen of one
	// whose metric has found nothing so far.
	reasonBlind  = "NothingToFind"
	reasonUnseen = "NothingFoundYet"

	// foreseePace is how often it is looked whether metrics find something, as long as they do not
	// or nobody uses the template, and soundPace how often afterwards.
	foreseePace, soundPace = time.Minute, 30 * time.Minute
	// foreseeTimeout bounds one look, and mostForeseen the workloads that it is about.
	foreseeTimeout = 10 * time.Second
	mostForeseen   = 3
)

// foresee looks whether the metrics of a template find something among the pods of the Rollouts
// that use it, so that a typing error shows before the first release. It leaves those alone that are
// in a release: that has looks of its own. A source that does not answer says nothing here.
func (s *TemplateStatus) foresee(ctx context.Context, obj client.Object, template metrics.Template, from *v1alpha1.MetricSource, ready *metav1.Condition) (again time.Duration, err error) {
	users, err := s.users(ctx, obj)
	if err != nil || len(users) == 0 {
		return foreseePace, err
	}
	ctx, cancel := context.WithTimeout(ctx, foreseeTimeout)
	defer cancel()
	source, err := s.Sources(ctx, template.Spec.MetricSourceName)
	if err != nil {
		return foreseePace, nil //nolint:nilerr // The status of the source says so.
	}
	again = soundPace
	for _, u := range users {
		template.Args = u.args
		blind, known, err := evaluate.Foresee(ctx, source, template, u.namespace, u.workload, time.Now())
		switch {
		case err != nil, !known: // The source may refuse this namespace alone.
			again = foreseePace
			continue
		case blind == nil:
			continue
		case blind.Sure:
			ready.Status, ready.Reason = metav1.ConditionFalse, reasonBlind
		default:
			ready.Reason = reasonUnseen
		}
		if p := from.Spec.Prometheus; s.Cluster && p != nil && p.NamespaceIsolation != nil {
			// Other teams can read this status, and the reason quotes the names and labels of series.
			blind.Why = "the MetricSource isolates namespaces, so only that Rollout shows the cause, during a release"
		}
		ready.Message = fmt.Sprintf("metric %s finds no data for %s/%s: %s", blind.Metric, u.namespace, u.workload, blind.Why)
		return foreseePace, nil
	}
	return again, nil
}

// user is a workload whose releases a template judges.
type user struct {
	namespace, workload string
	args                map[string]string
}

// users of a template that are not in a release.
func (s *TemplateStatus) users(ctx context.Context, obj client.Object) ([]user, error) {
	list := &v1alpha1.RolloutList{}
	if err := s.Catalog.reader.List(ctx, list, client.InNamespace(obj.GetNamespace())); err != nil {
		return nil, fmt.Errorf("cannot list the Rollouts that use %q: %w", obj.GetName(), err)
	}
	var users []user
	for i := range list.Items {
		r := &list.Items[i]
		if r.Spec.Analysis == nil || r.Status.Release.Stage.UnderWay() || len(users) == mostForeseen {
			continue
		}
		refs := r.Spec.Analysis.TemplateRefs
		at := slices.IndexFunc(refs, func(ref v1alpha1.TemplateReference) bool { return kind(ref) == s.kind() && ref.Name == obj.GetName() })
		if at < 0 {
			continue
		}
		u := user{namespace: r.Namespace, workload: r.Spec.WorkloadRef.Name, args: map[string]string{}}
		for _, arg := range refs[at].Args {
			u.args[arg.Name] = arg.Value
		}
		users = append(users, u)
	}
	return users, nil
}
