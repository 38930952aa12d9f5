package workload

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// MaxStatefulSetReplicas is the size of the largest StatefulSet that a Rollout releases.
const MaxStatefulSetReplicas = statefulset.MaxReplicas

// StatefulSetProblems returns the reasons why a Rollout cannot release a StatefulSet, which may be a
// manifest without defaults. rings are the CassandraRollouts of its namespace.
func StatefulSetProblems(set *appsv1.StatefulSet, rings []v1alpha1.CassandraRollout) []decide.Problem {
	problems := ownerProblems(set, rings)
	if strategy := set.Spec.UpdateStrategy.Type; strategy != "" && !statefulset.IsRolling(set) {
		problems = append(problems, unsupported(
			"StatefulSet %q has spec.updateStrategy.type %s, so any pod that restarts gets the new template: set it to RollingUpdate", set.Name, strategy))
	}
	if limit := set.Spec.RevisionHistoryLimit; limit != nil && *limit == 0 {
		problems = append(problems, unsupported(
			"StatefulSet %q has spec.revisionHistoryLimit 0, so updating the last pod would delete the stable version: set it to 1 or more", set.Name))
	}
	if n := replicas(set.Spec.Replicas); n > statefulset.MaxReplicas {
		problems = append(problems, unsupported(
			"StatefulSet %q has spec.replicas %d, but Weir releases at most %d: scale it down, or split it", set.Name, n, statefulset.MaxReplicas))
	}
	return problems
}

// ownerProblems returns a problem if an object of another kind wants the StatefulSet. A CassandraRollout in
// another cluster shows only by its label and fencing token.
func ownerProblems(set *appsv1.StatefulSet, rings []v1alpha1.CassandraRollout) []decide.Problem {
	for i := range rings {
		if statefulset.IsInRing(&rings[i], "", set) {
			return []decide.Problem{unsupported(
				"StatefulSet %q is selected by CassandraRollout %q: delete this Rollout, or change the selectors in spec.datacenters of the CassandraRollout", set.Name, rings[i].Name)}
		}
	}
	label, kind := set.Labels[v1alpha1.RolloutLabel], set.Annotations[v1alpha1.OwnerKindAnnotation]
	evidence := v1alpha1.OwnerKindAnnotation
	if kind == "" && label != "" && label != v1alpha1.RolloutOff && fence.TokenOf(set) > 0 {
		kind, evidence = v1alpha1.KindCassandraRollout, v1alpha1.SeqAnnotation
	}
	if kind == "" || kind == v1alpha1.KindRollout {
		return nil
	}
	return []decide.Problem{unsupported(
		"StatefulSet %q belongs to %.63s %q, which may be in another cluster: delete this Rollout, or if that owner is gone, "+
			"set the label %s to off, remove the annotation %s, and then remove the label", set.Name, kind, label, v1alpha1.RolloutLabel, evidence)}
}

// isForeign reports whether no Rollout may write a StatefulSet. One that came before the CassandraRollout
// can still roll back and let go.
func isForeign(set *appsv1.StatefulSet, rings []v1alpha1.CassandraRollout) bool {
	return set.Annotations[v1alpha1.OwnerKindAnnotation] != v1alpha1.KindRollout && len(ownerProblems(set, rings)) > 0
}

// listRings returns the CassandraRollouts of a namespace, or none if Weir is installed without them.
func listRings(ctx context.Context, from client.Reader, namespace string) ([]v1alpha1.CassandraRollout, error) {
	list := &v1alpha1.CassandraRolloutList{}
	err := from.List(ctx, list, client.InNamespace(namespace))
	if client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("cannot list the CassandraRollouts of namespace %q: %w", namespace, err)
	}
	return list.Items, nil
}

// statefulWarnings is Warnings for a StatefulSet.
func (c *Client) statefulWarnings(ctx context.Context, rollout *v1alpha1.Rollout, s *statefulSnapshot) ([]string, error) {
	warnings := needWarnings(droppedNeeds(s.stableTemplate(), &s.set.Spec.Template))
	var autoscalers []autoscalingv2.HorizontalPodAutoscaler
	var err error
	if rollout.Spec.OnFailure == v1alpha1.FailureHold {
		autoscalers, err = c.autoscalersOf(ctx, statefulSetKind, s.set)
	}
	for i := range autoscalers {
		warnings = append(warnings, StatefulSetAutoscalerWarning(&autoscalers[i]))
	}
	warnings = append(warnings, PartitionWarning(rollout, s.set))
	return slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), err
}

// StatefulSetAutoscalerWarning returns the warning about an autoscaler that targets a StatefulSet with onFailure
// Hold, or "" if it keeps a fixed size.
func StatefulSetAutoscalerWarning(autoscaler *autoscalingv2.HorizontalPodAutoscaler) string {
	if replicas(autoscaler.Spec.MinReplicas) == autoscaler.Spec.MaxReplicas {
		return ""
	}
	return fmt.Sprintf("HorizontalPodAutoscaler %q scales StatefulSet %q, and with onFailure Hold, pods that it adds during a step get the new version: "+
		"to prevent that, make spec.minReplicas and spec.maxReplicas equal during a release", autoscaler.Name, autoscaler.Spec.ScaleTargetRef.Name)
}
