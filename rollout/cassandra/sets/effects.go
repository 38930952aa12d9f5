package sets

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// performers implements the effects on StatefulSets and pods. See decide.EffectKind for their preconditions.
var performers = map[decide.EffectKind]func(*cluster, context.Context, *v1alpha1.CassandraRollout, decide.Effect) error{
	decide.EffectHold:        (*cluster).hold,
	decide.EffectFencePod:    (*cluster).fencePod,
	decide.EffectRelease:     (*cluster).release,
	decide.EffectDeletePod:   (*cluster).deletePod,
	decide.EffectSetRevision: (*cluster).setRevision,
	decide.EffectFree:        (*cluster).free,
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
	set, err := c.writable(ctx, owner, effect.Set)
	if err != nil {
		return err
	}
	after := set.DeepCopy()
	if partitionOf(set) < effect.Partition {
		// The write that lowered the partition may also have changed the template, so hold all pods.
		setPartition(after, decide.Held)
	}
	if after.Labels == nil {
		after.Labels = map[string]string{}
	}
	after.Labels[v1alpha1.RolloutLabel] = owner.Name
	return c.patch(ctx, owner, set, after)
}

func (c *cluster) fencePod(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	pod, err := c.pod(ctx, owner, effect)
	if err != nil {
		return err
	}
	after := pod.DeepCopy()
	fence.SetToken(after, owner.Status.Record.Seq)
	return c.fence.Patch(ctx, c.confirm(owner), pod, after)
}

func (c *cluster) release(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	set, err := c.rolling(ctx, owner, effect.Set)
	if err != nil {
		return err
	}
	switch at := partitionOf(set); {
	case !observed(set) || set.Status.UpdateRevision != effect.Revision:
		return fence.Unmet("the newest template of StatefulSet %q is not known to be %q", set.Name, effect.Revision)
	case at < effect.Partition:
		return fence.Unmet("StatefulSet %q has partition %d, which is lower than %d already", set.Name, at, effect.Partition)
	}
	pods, err := podsOf(ctx, c.live, set)
	if err != nil {
		return err
	}
	found := false
	for i := range pods {
		pod := &pods[i]
		switch above := ordinalOf(pod) - firstOf(set) - effect.Partition; {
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
	setPartition(after, effect.Partition)
	return c.patch(ctx, owner, set, after)
}

func (c *cluster) deletePod(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	pod, err := c.pod(ctx, owner, effect)
	if err != nil {
		return err
	}
	set, err := c.rolling(ctx, owner, effect.Set)
	if err != nil {
		return err
	}
	switch {
	case !metav1.IsControlledBy(pod, set):
		return fence.Unmet("pod %q does not belong to StatefulSet %q", pod.Name, set.Name)
	case IsReady(pod) != effect.Ready:
		return fence.Unmet("the readiness of pod %q has changed", pod.Name)
	case !observed(set):
		return fence.Unmet("the controller has not seen the newest StatefulSet %q", set.Name)
	}
	if next := nextRevision(set, ordinalOf(pod)); effect.Revision != "" && next != effect.Revision {
		return fence.Unmet("pod %q would return with %q instead of %q", pod.Name, next, effect.Revision)
	}
	return c.fence.Delete(ctx, c.confirm(owner), pod, metav1.DeletePropagationBackground)
}

// nextRevision returns the revision that a new pod with the given ordinal would get.
func nextRevision(set *appsv1.StatefulSet, ordinal int32) string {
	if ordinal-firstOf(set) < partitionOf(set) {
		return set.Status.CurrentRevision
	}
	return set.Status.UpdateRevision
}

func (c *cluster) setRevision(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	set, err := c.rolling(ctx, owner, effect.Set)
	if err != nil {
		return err
	}
	if partitionOf(set) < decide.Held {
		return fence.Unmet("StatefulSet %q is not held", set.Name)
	}
	known := &appsv1.ControllerRevision{}
	if err := c.live.Get(ctx, client.ObjectKey{Namespace: set.Namespace, Name: effect.Revision}, known); err != nil {
		return fmt.Errorf("cannot read ControllerRevision %q: %w", effect.Revision, fence.Missing(err))
	}
	if !metav1.IsControlledBy(known, set) {
		return fence.Unmet("ControllerRevision %q does not belong to StatefulSet %q", known.Name, set.Name)
	}
	if set.Status.CurrentRevision == effect.Revision {
		return nil
	}
	after := set.DeepCopy()
	after.Status.CurrentRevision = effect.Revision
	fence.SetToken(after, owner.Status.Record.Seq)
	return c.fence.PatchStatus(ctx, c.confirm(owner), set, after)
}

// free stops managing a StatefulSet. It keeps the partition if any pods are old, because they would all restart.
func (c *cluster) free(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	if owner.DeletionTimestamp == nil {
		return fence.Unmet("the CassandraRollout is not being deleted")
	}
	set, err := c.writable(ctx, owner, effect.Set)
	if err != nil {
		return err
	}
	pods, err := podsOf(ctx, c.live, set)
	if err != nil {
		return err
	}
	after := set.DeepCopy()
	delete(after.Labels, v1alpha1.RolloutLabel)
	allUpdated := observed(set)
	for i := range pods {
		allUpdated = allUpdated && pods[i].Labels[appsv1.StatefulSetRevisionLabel] == set.Status.UpdateRevision
	}
	if allUpdated && rolls(set) {
		// While a user renames a CassandraRollout, both objects exist. Keep the hold for the new one.
		switch awaited, err := c.isAwaited(ctx, owner, set); {
		case err != nil:
			return err
		case !awaited:
			setPartition(after, 0)
		}
	}
	return c.patch(ctx, owner, set, after)
}

// isAwaited reports whether another CassandraRollout is about to hold a StatefulSet.
func (c *cluster) isAwaited(ctx context.Context, owner *v1alpha1.CassandraRollout, set *appsv1.StatefulSet) (bool, error) {
	list := &v1alpha1.CassandraRolloutList{}
	if err := c.local.Live.List(ctx, list, client.InNamespace(owner.Namespace)); err != nil {
		return false, fmt.Errorf("cannot list the CassandraRollouts of namespace %s: %w", owner.Namespace, err)
	}
	for i := range list.Items {
		other := &list.Items[i]
		if other.UID != owner.UID && other.DeletionTimestamp == nil && Selects(other, c.name, set) {
			return true, nil
		}
	}
	return false, nil
}

// Selects reports whether a StatefulSet belongs to one of the datacenters. cluster names its
// RemoteCluster, if it has one.
func Selects(r *v1alpha1.CassandraRollout, cluster string, set client.Object) bool {
	return slices.ContainsFunc(r.Spec.Datacenters, func(d v1alpha1.CassandraDatacenter) bool {
		selector, err := metav1.LabelSelectorAsSelector(&d.Selector)
		return err == nil && r.Spec.ClusterOf(d.Name) == cluster && selector.Matches(labels.Set(set.GetLabels()))
	})
}

// HasOtherOwnerKind reports whether a StatefulSet is annotated as belonging to a kind other than
// CassandraRollout. No CassandraRollout may write it then, whatever name its label has.
func HasOtherOwnerKind(set client.Object) bool {
	kind := set.GetAnnotations()[v1alpha1.OwnerKindAnnotation]
	return kind != "" && kind != v1alpha1.KindCassandraRollout
}

// writable reads a StatefulSet that Weir may write for the owner.
func (c *cluster) writable(ctx context.Context, owner *v1alpha1.CassandraRollout, name string) (*appsv1.StatefulSet, error) {
	set := &appsv1.StatefulSet{}
	if err := c.live.Get(ctx, client.ObjectKey{Namespace: owner.Namespace, Name: name}, set); err != nil {
		return nil, fmt.Errorf("cannot read StatefulSet %q: %w", name, fence.Missing(err))
	}
	if HasOtherOwnerKind(set) {
		return nil, fence.Unmet("StatefulSet %q belongs to another kind (annotation %s)", name, v1alpha1.OwnerKindAnnotation)
	}
	if label := set.Labels[v1alpha1.RolloutLabel]; label != "" && label != owner.Name {
		return nil, fence.Unmet("StatefulSet %q has the label %s=%s", name, v1alpha1.RolloutLabel, label)
	}
	return set, fence.Check(set, owner.Status.Record.Seq)
}

// rolling is like writable, but also requires the RollingUpdate strategy. An effect that takes a pod
// down needs a partition to hold the other pods.
func (c *cluster) rolling(ctx context.Context, owner *v1alpha1.CassandraRollout, name string) (*appsv1.StatefulSet, error) {
	set, err := c.writable(ctx, owner, name)
	if err == nil && !rolls(set) {
		return nil, fence.Unmet("StatefulSet %q has update strategy %s", name, set.Spec.UpdateStrategy.Type)
	}
	return set, err
}

// pod reads the pod of an effect. It fails if the pod is terminating, replaced or fenced.
func (c *cluster) pod(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	if err := c.live.Get(ctx, client.ObjectKey{Namespace: owner.Namespace, Name: effect.Pod}, pod); err != nil {
		return nil, fmt.Errorf("cannot read pod %q: %w", effect.Pod, fence.Missing(err))
	}
	if pod.UID != effect.UID || pod.DeletionTimestamp != nil {
		return nil, fence.Unmet("pod %q is going, or another one", effect.Pod)
	}
	return pod, fence.Check(pod, owner.Status.Record.Seq)
}

// observed reports whether the controller has acted on the newest generation.
func observed(set *appsv1.StatefulSet) bool { return set.Status.ObservedGeneration == set.Generation }

// confirm returns a check that owner's status is still current.
func (c *cluster) confirm(owner *v1alpha1.CassandraRollout) fence.Confirmation {
	return func(ctx context.Context) error { return c.local.Confirm(ctx, owner) }
}

// patch writes a StatefulSet with the fencing token, unless nothing would change.
func (c *cluster) patch(ctx context.Context, owner *v1alpha1.CassandraRollout, before, after *appsv1.StatefulSet) error {
	fence.SetToken(after, owner.Status.Record.Seq)
	if partitionOf(before) == partitionOf(after) && fence.TokenOf(before) == fence.TokenOf(after) &&
		before.Labels[v1alpha1.RolloutLabel] == after.Labels[v1alpha1.RolloutLabel] {
		return nil
	}
	return c.fence.Patch(ctx, c.confirm(owner), before, after)
}

func setPartition(set *appsv1.StatefulSet, at int32) {
	if set.Spec.UpdateStrategy.RollingUpdate == nil {
		set.Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{}
	}
	set.Spec.UpdateStrategy.RollingUpdate.Partition = ptr.To(at)
}
