package sets

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// performers implements the effects on StatefulSets and pods. See decide.EffectKind for their preconditions.
var performers = map[decide.EffectKind]func(*cluster, context.Context, *v1alpha1.CassandraRollout, decide.Effect) error{
	decide.EffectHold:        (*cluster).hold,
	decide.EffectFencePod:    (*cluster).fencePod,
	decide.EffectRelease:     (*cluster).release,
	decide.EffectDeletePod:   (*cluster).deletePod,
	decide.EffectSetRevision: (*cluster).setRevision,
	decide.EffectFree:        (*cluster).free,
	decide.EffectStartJob:    (*cluster).startJob,
	EffectUnhold:             (*cluster).unhold,
}

// Apply performs one effect and is idempotent. owner must have the recorded status. Apply returns
// fence.ErrPrecondition or fence.ErrFenced if it declined to write, or an error from the API server.
func (c *Client) Apply(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	perform, ok := performers[effect.Kind]
	if !ok {
		return fmt.Errorf("effect %q is not one on StatefulSets or pods", effect.Kind)
	}
	if effect.Raise && owner.DeletionTimestamp != nil {
		return fence.Unmet("the CassandraRollout is being deleted")
	}
	in, err := c.cluster(ctx, owner, owner.Spec.ClusterOf(effect.Datacenter))
	if err != nil {
		return err
	}
	return perform(in, ctx, owner, effect)
}

func (c *cluster) hold(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	set, err := c.writer(owner).Get(ctx, effect.Set)
	if err != nil {
		return err
	}
	after := set.DeepCopy()
	if statefulset.Partition(set) < effect.Partition {
		// The write that lowered the partition may also have changed the template, so hold all pods.
		statefulset.SetPartition(after, decide.Held)
	}
	metav1.SetMetaDataLabel(&after.ObjectMeta, v1alpha1.RolloutLabel, owner.Name)
	return c.writer(owner).Patch(ctx, set, after)
}

func (c *cluster) fencePod(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	return c.writer(owner).FencePod(ctx, effect.Pod, effect.UID)
}

func (c *cluster) release(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	set, err := c.writer(owner).GetRolling(ctx, effect.Set)
	if err != nil {
		return err
	}
	if err := statefulset.CheckTemplate(set, effect.Revision); err != nil {
		return err
	}
	if at := statefulset.Partition(set); at < effect.Partition {
		return fence.Unmet("StatefulSet %q has partition %d, which is lower than %d already", set.Name, at, effect.Partition)
	}
	pods, err := statefulset.Pods(ctx, c.live, set)
	if err != nil {
		return err
	}
	found := false
	for i := range pods {
		pod := &pods[i]
		switch above := statefulset.Ordinal(pod) - statefulset.FirstOrdinal(set) - effect.Partition; {
		case above == 0:
			found = pod.Name == effect.Pod && pod.UID == effect.UID && pod.DeletionTimestamp == nil
		case above > effect.Above && pod.Labels[appsv1.StatefulSetRevisionLabel] != effect.Revision:
			return fence.Unmet("pod %q is above %q and not new: it would restart, too", pod.Name, effect.Pod)
		}
	}
	if !found {
		return fence.Unmet("pod %q is not the one that is to restart", effect.Pod)
	}
	after := set.DeepCopy()
	statefulset.SetPartition(after, effect.Partition)
	return c.writer(owner).Patch(ctx, set, after)
}

func (c *cluster) deletePod(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	pod, err := c.writer(owner).GetPod(ctx, effect.Pod, effect.UID)
	if err != nil {
		return err
	}
	set, err := c.writer(owner).GetRolling(ctx, effect.Set)
	if err != nil {
		return err
	}
	if IsReady(pod) != effect.Ready {
		return fence.Unmet("the readiness of pod %q has changed", pod.Name)
	}
	return c.writer(owner).DeletePod(ctx, set, pod, effect.Revision)
}

func (c *cluster) setRevision(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	set, err := c.writer(owner).GetRolling(ctx, effect.Set)
	if err != nil {
		return err
	}
	return c.writer(owner).SetRevision(ctx, set, effect.Revision)
}

// free stops managing a StatefulSet. It keeps the partition if any pods are old, because they would all restart.
func (c *cluster) free(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	if owner.DeletionTimestamp == nil {
		return fence.Unmet("the CassandraRollout is not being deleted")
	}
	set, err := c.writer(owner).Get(ctx, effect.Set)
	if err != nil {
		return err
	}
	pods, err := statefulset.Pods(ctx, c.live, set)
	if err != nil {
		return err
	}
	after := set.DeepCopy()
	delete(after.Labels, v1alpha1.RolloutLabel)
	delete(after.Annotations, maxReplicasAnnotation)
	hasOld := slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Labels[appsv1.StatefulSetRevisionLabel] != set.Status.UpdateRevision })
	if !hasOld && statefulset.IsObserved(set) && statefulset.IsRolling(set) {
		// While a user renames a CassandraRollout, both objects exist. Keep the hold for the new one.
		switch awaited, err := c.isAwaited(ctx, owner, set); {
		case err != nil:
			return err
		case !awaited:
			statefulset.SetPartition(after, 0)
		}
	}
	return c.writer(owner).Patch(ctx, set, after)
}

// isAwaited reports whether another CassandraRollout is about to hold a StatefulSet.
func (c *cluster) isAwaited(ctx context.Context, owner *v1alpha1.CassandraRollout, set *appsv1.StatefulSet) (bool, error) {
	list := &v1alpha1.CassandraRolloutList{}
	if err := c.local.Live.List(ctx, list, client.InNamespace(owner.Namespace)); err != nil {
		return false, fmt.Errorf("cannot list the CassandraRollouts of namespace %s: %w", owner.Namespace, err)
	}
	return slices.ContainsFunc(list.Items, func(other v1alpha1.CassandraRollout) bool {
		return other.UID != owner.UID && other.DeletionTimestamp == nil && Selects(&other, c.name, set)
	}), nil
}

// Selects reports whether a StatefulSet belongs to one of the datacenters. cluster names its
// RemoteCluster, if it has one.
func Selects(r *v1alpha1.CassandraRollout, cluster string, set client.Object) bool {
	return statefulset.IsInRing(r, cluster, set)
}

// HasOtherOwnerKind reports whether a StatefulSet is annotated as belonging to a kind other than
// CassandraRollout. No CassandraRollout may write it then, whatever name its label has.
func HasOtherOwnerKind(set client.Object) bool {
	return statefulset.HasOtherKind(set, v1alpha1.KindCassandraRollout)
}

// writer returns a Writer for the decision in owner's status.
func (c *cluster) writer(owner *v1alpha1.CassandraRollout) statefulset.Writer {
	return statefulset.Writer{
		Fence:   &c.fence,
		Owner:   v1alpha1.Key{Kind: v1alpha1.KindCassandraRollout, NamespacedName: client.ObjectKeyFromObject(owner)},
		Token:   owner.Status.Record.Seq,
		Confirm: func(ctx context.Context) error { return c.local.Confirm(ctx, owner) },
	}
}
