package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/bounds"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// observeSpec adds the problem with the class, if any, and the validation errors that the CRD schema cannot express.
func (o *observation) observeSpec() {
	if o.checkDeletedClass(); o.classProblem != "" {
		o.problem(v1alpha1.ReasonInvalidSpec, decide.ClassField, o.classProblem)
	}
	for _, err := range v1alpha1.ValidateSpec(&o.rollout.Spec) {
		o.problem(v1alpha1.ReasonInvalidSpec, err.Field, err.ErrorBody())
	}
	// A rollback restores the Services that the status names.
	if n, most := len(o.facts.Services()), bounds.MaxServices(); n > most && o.rollout.Spec.Traffic != nil {
		o.problem(v1alpha1.ReasonUnsupported, "spec.traffic", fmt.Sprintf("the traffic goes through %d Services, and Weir can split at most %d: use fewer Services, routes or rules", n, most))
	}
}

// observeOthers checks for conflicts with other Rollouts. A workload, or a Service behind a route, can
// have only one Rollout. The first Rollout wins, and the later one reports a problem.
func (r *Reconciler) observeOthers(ctx context.Context, o *observation) error {
	list := &v1alpha1.RolloutList{}
	if err := r.Cached.List(ctx, list, client.InNamespace(o.rollout.Namespace), client.MatchingFields{ReferenceIndex: workloadReference(o.rollout)}, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list Rollouts: %w", err)
	}
	for i := range list.Items {
		if other := &list.Items[i]; o.hasWorkload(other) {
			o.problem(v1alpha1.ReasonInvalidSpec, "spec.workloadRef.name", fmt.Sprintf(
				"%s %q already has Rollout %q, which came first: delete one of the two",
				o.rollout.Spec.WorkloadRef.Kind, o.rollout.Spec.WorkloadRef.Name, other.Name))
			return nil
		}
	}
	if o.rollout.Spec.Traffic == nil {
		return nil
	}
	for _, ref := range o.rollout.Spec.Traffic.RouteRefs {
		if err := r.observeRouteClaims(ctx, o, ref); err != nil {
			return err
		}
	}
	return nil
}

// hasWorkload reports whether other has claimed the workload. The workload's label takes precedence over
// age, because creation times are only accurate to a second.
func (o *observation) hasWorkload(other *v1alpha1.Rollout) bool {
	switch label := o.facts.Target.Label; {
	case other.UID == o.rollout.UID || label == o.rollout.Name || o.facts.Unclaimed:
		return false
	case label == other.Name:
		return true
	default:
		return older(other, o.rollout)
	}
}

// observeRouteClaims checks for an older Rollout on the same rules of a route. Rollouts may share a
// route if each has its own backends.
func (r *Reconciler) observeRouteClaims(ctx context.Context, o *observation, ref v1alpha1.RouteReference) error {
	list := &v1alpha1.RolloutList{}
	if err := r.Cached.List(ctx, list, client.InNamespace(o.rollout.Namespace), client.MatchingFields{ReferenceIndex: Reference(ref.Kind, ref.Name)}, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list Rollouts: %w", err)
	}
	for i := range list.Items {
		other := &list.Items[i]
		if !older(other, o.rollout) || !ClaimsRoutes(other) {
			continue
		}
		if shared := o.sharedWith(other, ref); shared != "" {
			o.problem(v1alpha1.ReasonInvalidSpec, "spec.traffic.routeRefs", fmt.Sprintf(
				"%s %q: %s already has Rollout %q, which came first: name other rules or Services, or delete one of the two",
				ref.Kind, ref.Name, shared, other.Name))
			return nil
		}
	}
	return nil
}

// ClaimsRoutes reports whether a Rollout keeps younger ones from its routes. It does not once it has cleaned up
// after a workload that is gone, so that the Rollout of a renamed workload takes over.
func ClaimsRoutes(rollout *v1alpha1.Rollout) bool {
	ready := conditions.Find(rollout.Status.Conditions, v1alpha1.ConditionReady)
	return ready.Reason != v1alpha1.ReasonWorkloadNotFound || rollout.Status.Release.Stage.UnderWay()
}

// sharedWith returns the rule or Service that both Rollouts would split on a route, or "".
func (o *observation) sharedWith(other *v1alpha1.Rollout, ref v1alpha1.RouteReference) string {
	their := routes(other)
	theirs := their[slices.IndexFunc(their, func(theirs v1alpha1.RouteReference) bool {
		return theirs.Kind == ref.Kind && theirs.Name == ref.Name
	})]
	for _, rule := range ref.RuleNames {
		if slices.Contains(theirs.RuleNames, rule) {
			return fmt.Sprintf("rule %q", rule)
		}
	}
	if len(ref.RuleNames) > 0 && len(theirs.RuleNames) > 0 {
		return "" // Different rules may have the same backend.
	}
	for _, service := range o.facts.Services() {
		if slices.Contains(other.Status.Traffic.Services, service) {
			return fmt.Sprintf("Service %q", service)
		}
	}
	return ""
}

// older reports whether a was created before b. The UID breaks ties.
func older(a, b *v1alpha1.Rollout) bool {
	if a.UID == b.UID {
		return false
	}
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.UID, b.UID)) < 0
}

// ReferenceIndex is the name of the cache index of Rollouts by the objects that
// they refer to. Register it with IndexReferences.
const ReferenceIndex = "references"

// IndexReferences returns the index keys of a Rollout's workload, routes, Services, ConfigMaps and analysis templates.
func IndexReferences(obj client.Object) []string {
	rollout, ok := obj.(*v1alpha1.Rollout)
	if !ok {
		return nil
	}
	refs := []string{workloadReference(rollout)}
	for _, ref := range routes(rollout) {
		refs = append(refs, Reference(ref.Kind, ref.Name))
	}
	for _, port := range rollout.Status.Traffic.Ports {
		service, _, _ := strings.Cut(port, ":")
		refs = append(refs, Reference("Service", service))
	}
	if rollout.Spec.Analysis != nil {
		for _, ref := range rollout.Spec.Analysis.TemplateRefs {
			refs = append(refs, Reference(ref.Kind, ref.Name))
		}
	}
	if len(rollout.Spec.VersionedConfigMaps) > 0 {
		refs = append(refs, anyConfigMap)
	}
	return refs
}

// Reference returns an object's key in ReferenceIndex.
func Reference(kind, name string) string { return kind + "/" + name }

func workloadReference(rollout *v1alpha1.Rollout) string {
	return Reference(rollout.Spec.WorkloadRef.Kind, rollout.Spec.WorkloadRef.Name)
}
