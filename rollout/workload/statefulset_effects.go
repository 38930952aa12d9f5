package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// statefulPerformers implements the effects for a StatefulSet. Each reads its objects again, because several
// may follow each other in one reconcile.
var statefulPerformers = map[decide.EffectKind]performer{
	decide.EffectLabel:           (*Client).labelStatefulSet,
	decide.EffectUnlabel:         (*Client).unlabelStatefulSet,
	decide.EffectRevertTemplate:  (*Client).revertStatefulSet,
	decide.EffectSetPartition:    (*Client).setPartition,
	decide.EffectSetRevision:     (*Client).setRevision,
	decide.EffectRestoreRevision: (*Client).restoreRevision,
	decide.EffectRelabelPod:      (*Client).relabelPod,
	decide.EffectFencePod:        (*Client).fencePod,
	decide.EffectDeletePod:       (*Client).deletePod,
	decide.EffectStartJob:        (*Client).startJob,
	decide.EffectSuspendJob:      (*Client).suspendJob,
	decide.EffectDeleteJob:       (*Client).deleteJob,
}

func (c *Client) writer(basis Basis) statefulset.Writer {
	return statefulset.Writer{Fence: &c.fence, Owner: v1alpha1.RolloutKey(client.ObjectKeyFromObject(basis.Rollout)), Token: basis.seq(), Confirm: basis.confirm}
}

// claimable reads the StatefulSet, and checks that it is the Rollout's or has no owner.
func (c *Client) claimable(ctx context.Context, basis Basis) (*appsv1.StatefulSet, error) {
	set, err := c.writer(basis).GetRolling(ctx, basis.Rollout.Spec.WorkloadRef.Name)
	if err != nil || statefulset.IsClaimed(set, basis.Rollout.Name) {
		return set, err
	}
	rings, err := listRings(ctx, c.live, set.Namespace)
	if err == nil && isForeign(set, rings) {
		return nil, unmet("StatefulSet %q belongs to a CassandraRollout", set.Name)
	}
	return set, err
}

// patchClaimed changes the StatefulSet and claims it in the same write. A user's replace may have dropped
// the claim, and a token without it would look like that of a CassandraRollout.
func (c *Client) patchClaimed(ctx context.Context, basis Basis, before, after *appsv1.StatefulSet) error {
	statefulset.Claim(after, basis.Rollout.Name)
	return c.writer(basis).Patch(ctx, before, after)
}

// confirmStatefulRaise is ConfirmRaise for a StatefulSet.
func (c *Client) confirmStatefulRaise(ctx context.Context, basis Basis) error {
	set, err := c.claimable(ctx, basis)
	if err != nil {
		return err
	}
	if set.UID != basis.Rollout.Status.Workload.UID || set.DeletionTimestamp != nil {
		return unmet("StatefulSet %q is being deleted, or is another one", set.Name)
	}
	status := &basis.Rollout.Status
	if err := statefulset.CheckTemplate(set, cmp.Or(status.Release.QueuedRevision, status.Canary.Revision)); err != nil {
		return err
	}
	return c.confirmNotDeleted(ctx, basis)
}

func (c *Client) labelStatefulSet(ctx context.Context, basis Basis, effect decide.Effect) error {
	set, err := c.claimable(ctx, basis)
	if err != nil {
		return err
	}
	after := set.DeepCopy()
	setReadyWhen(&after.ObjectMeta, effect.ReadyWhenPromoted)
	return c.patchClaimed(ctx, basis, set, after)
}

func (c *Client) unlabelStatefulSet(ctx context.Context, basis Basis, effect decide.Effect) error {
	set, err := c.writer(basis).Get(ctx, basis.Rollout.Spec.WorkloadRef.Name)
	if err != nil || !statefulset.IsClaimed(set, basis.Rollout.Name) {
		return err
	}
	revisions, err := statefulset.Revisions(ctx, c.live, set)
	if err != nil {
		return err
	}
	revision, err := c.nameTemplate(set, revisions)
	if err != nil {
		return err
	}
	if revision != effect.Revision {
		return unmet("the template of StatefulSet %q is revision %q, not %q", set.Name, revision, effect.Revision)
	}
	if revision == basis.Rollout.Status.Stable.Revision && statefulset.Partition(set) > 0 && effect.Name == "" {
		return unmet("StatefulSet %q is held again, and nobody would lower its partition", set.Name)
	}
	after := set.DeepCopy()
	statefulset.PassOn(after, effect.Name)
	if basis.BeforeUnlabel != nil {
		basis.BeforeUnlabel(ctx, after)
	}
	return c.fence.Patch(ctx, basis.confirm, set, after)
}

// revertStatefulSet restores the stable template, including unknown fields, and ends the hold in one write.
func (c *Client) revertStatefulSet(ctx context.Context, basis Basis, effect decide.Effect) error {
	if basis.Rollout.DeletionTimestamp == nil {
		return unmet("the Rollout is not being deleted")
	}
	set, err := c.claimable(ctx, basis)
	if err != nil {
		return err
	}
	revision, err := c.writer(basis).GetRevision(ctx, set, effect.Revision)
	if err != nil {
		return err
	}
	stable, err := template.FromRevision(revision)
	if err != nil {
		return err
	}
	whole, err := c.digests.ReadWhole(ctx, statefulSetKind, set)
	if err != nil {
		return err
	}
	whole.SetResourceVersion(set.ResourceVersion) // The checks were made on this version.
	after := whole.DeepCopy()
	if err := errors.Join(
		unstructured.SetNestedMap(after.Object, stable, "spec", "template"),
		unstructured.SetNestedField(after.Object, int64(0), "spec", "updateStrategy", "rollingUpdate", "partition"),
	); err != nil {
		return fmt.Errorf("cannot copy the template of ControllerRevision %q: %w", revision.Name, err)
	}
	typed, err := template.DecodeRevision(revision)
	if err != nil {
		return err
	}
	recordRevert(after, typed)
	return c.fence.Patch(ctx, basis.confirm, whole, after)
}

func (c *Client) setPartition(ctx context.Context, basis Basis, effect decide.Effect) error {
	set, err := c.claimable(ctx, basis)
	if err != nil {
		return err
	}
	if effect.TokenOnly {
		effect.Partition = statefulset.Partition(set)
	}
	if effect.Partition < statefulset.Partition(set) {
		if err := statefulset.CheckTemplate(set, effect.Revision); err != nil {
			return err
		}
		if have := countedReplicas(set); have != effect.Size {
			return unmet("StatefulSet %q has %d replicas, not %d", set.Name, have, effect.Size)
		}
	}
	if err := c.copyBeforeRaise(ctx, basis, effect, set); err != nil {
		return err
	}
	after := set.DeepCopy()
	statefulset.SetPartition(after, effect.Partition)
	if effect.Partition < statefulset.Partition(set) {
		statefulset.SetPin(after, "", 0)
	}
	switch status := &basis.Rollout.Status; {
	case effect.Revision == decide.PendingRevision:
	case decide.IsRolledBack(status, effect.Revision):
		metav1.SetMetaDataAnnotation(&after.ObjectMeta, v1alpha1.RolledBackAnnotation, effect.Revision)
	case status.Release.Stage.GoesUp() && effect.Revision == status.Canary.Revision:
		delete(after.Annotations, v1alpha1.RolledBackAnnotation)
	}
	return c.patchClaimed(ctx, basis, set, after)
}

func (c *Client) setRevision(ctx context.Context, basis Basis, effect decide.Effect) error {
	set, err := c.claimable(ctx, basis)
	if err != nil {
		return err
	}
	if effect.Generation != 0 && effect.Generation != set.Generation {
		return unmet("StatefulSet %q has generation %d, not %d", set.Name, set.Generation, effect.Generation)
	}
	if err := c.copyBeforeRaise(ctx, basis, effect, set); err != nil {
		return err
	}
	claimed := set.DeepCopy()
	if effect.Raise {
		statefulset.SetPin(claimed, effect.Revision, effect.Partition)
	}
	if effect.Raise || !statefulset.IsClaimed(set, basis.Rollout.Name) {
		if err := c.patchClaimed(ctx, basis, set, claimed); err != nil {
			return err
		}
	}
	return c.writer(basis).SetRevisionUnobserved(ctx, claimed, effect.Revision)
}

func (c *Client) relabelPod(ctx context.Context, basis Basis, effect decide.Effect) error {
	if _, err := c.claimable(ctx, basis); err != nil {
		return err
	}
	return c.writer(basis).LabelPod(ctx, effect.Name, effect.UID, map[string]string{appsv1.StatefulSetRevisionLabel: decide.RolledBackRevision})
}

func (c *Client) fencePod(ctx context.Context, basis Basis, effect decide.Effect) error {
	return c.writer(basis).FencePod(ctx, effect.Name, effect.UID)
}

func (c *Client) deletePod(ctx context.Context, basis Basis, effect decide.Effect) error {
	pod, err := c.writer(basis).GetPod(ctx, effect.Name, effect.UID)
	if err != nil {
		return err
	}
	set, err := c.claimable(ctx, basis)
	if err != nil {
		return err
	}
	if set.DeletionTimestamp != nil {
		return unmet("StatefulSet %q is being deleted, so pod %q would not return", set.Name, pod.Name)
	}
	if objects.IsPodReady(pod) {
		pods, err := statefulset.Pods(ctx, c.live, set)
		if err != nil {
			return err
		}
		for _, other := range statefulFacts(set, pods, c.now()).Pods {
			if !other.Available && other.UID != pod.UID {
				return unmet("pod %q is not available, so pod %q has to stay", other.Name, pod.Name)
			}
		}
	}
	return c.writer(basis).DeletePod(ctx, set, pod, effect.Revision)
}
