package statefulset

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
)

// The label weir.dev/rollout has only the name of a StatefulSet's owner. A Rollout adds the annotation
// weir.dev/owner-kind before it writes anything else. A CassandraRollout does not.

// HasOtherKind reports whether set is annotated as belonging to a kind other than the given one.
func HasOtherKind(set client.Object, kind string) bool {
	has := set.GetAnnotations()[v1alpha1.OwnerKindAnnotation]
	return has != "" && has != kind
}

// IsClaimed reports whether set has the label and the annotation of the named Rollout.
func IsClaimed(set client.Object, rollout string) bool {
	return set.GetLabels()[v1alpha1.RolloutLabel] == rollout && set.GetAnnotations()[v1alpha1.OwnerKindAnnotation] == v1alpha1.KindRollout
}

// Claim marks set as belonging to the named Rollout, in memory.
func Claim(set *appsv1.StatefulSet, rollout string) {
	metav1.SetMetaDataLabel(&set.ObjectMeta, v1alpha1.RolloutLabel, rollout)
	metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.OwnerKindAnnotation, v1alpha1.KindRollout)
}

// Unclaim removes a Rollout's labels and annotations from set, in memory. If the template stays held, a
// later Rollout can still tell that it was rolled back.
func Unclaim(set *appsv1.StatefulSet) {
	delete(set.Labels, v1alpha1.RolloutLabel)
	delete(set.Labels, v1alpha1.ReadyWhenLabel)
	for _, key := range []string{v1alpha1.OwnerKindAnnotation, v1alpha1.SeqAnnotation, v1alpha1.ChangedByAnnotation, pinAnnotation} {
		delete(set.Annotations, key)
	}
	if Partition(set) == 0 {
		delete(set.Annotations, v1alpha1.RolledBackAnnotation)
	}
}

// PassOn gives set to another Rollout, in memory. Without one, it is like [Unclaim].
func PassOn(set *appsv1.StatefulSet, rollout string) {
	if rollout == "" {
		Unclaim(set)
		return
	}
	Claim(set, rollout)
}

// AwaitsRollout reports whether a user has labeled set for a Rollout that has not claimed it yet.
func AwaitsRollout(ctx context.Context, live client.Reader, set client.Object) (bool, error) {
	if fence.TokenOf(set) > 0 {
		return false, nil
	}
	rollout, name := &v1alpha1.Rollout{}, set.GetLabels()[v1alpha1.RolloutLabel]
	if err := live.Get(ctx, client.ObjectKey{Namespace: set.GetNamespace(), Name: name}, rollout); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("cannot read Rollout %q: %w", name, err)
	}
	return rollout.Spec.IsStatefulSet() && rollout.Spec.WorkloadRef.Name == set.GetName(), nil
}

// IsInRing reports whether a datacenter of r selects set. cluster names its RemoteCluster, if it has one.
func IsInRing(r *v1alpha1.CassandraRollout, cluster string, set client.Object) bool {
	return slices.ContainsFunc(r.Spec.Datacenters, func(d v1alpha1.CassandraDatacenter) bool {
		selector, err := metav1.LabelSelectorAsSelector(&d.Selector)
		return err == nil && r.Spec.ClusterOf(d.Name) == cluster && selector.Matches(labels.Set(set.GetLabels()))
	})
}
