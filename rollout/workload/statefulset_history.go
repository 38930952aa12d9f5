package workload

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Kubernetes may prune the stable ControllerRevision once no pod has it. So each Rollout owns one copy,
// which the StatefulSet controller ignores. The annotation weir.dev/revision names the original.

func copyName(rollout *v1alpha1.Rollout) string { return "weir-" + string(rollout.UID) }

// readCopy returns the Rollout's copy, or nil, and whether it is that of the stable revision.
func (c *Client) readCopy(ctx context.Context, rollout *v1alpha1.Rollout) (saved *appsv1.ControllerRevision, isStable bool, err error) {
	saved = &appsv1.ControllerRevision{}
	if err := c.live.Get(ctx, key(rollout, copyName(rollout)), saved); client.IgnoreNotFound(err) != nil {
		return nil, false, fmt.Errorf("cannot read ControllerRevision %q: %w", copyName(rollout), err)
	}
	if !metav1.IsControlledBy(saved, rollout) {
		return nil, false, nil
	}
	return saved, saved.Annotations[v1alpha1.RevisionAnnotation] == rollout.Status.Stable.Revision, nil
}

// copyBeforeRaise calls copyStable if an effect gives the canary more pods. If a role or a quota forbids the
// copy, the release goes on, unless it would prune the stable revision.
func (c *Client) copyBeforeRaise(ctx context.Context, basis Basis, effect decide.Effect, set *appsv1.StatefulSet) error {
	if !effect.Raise {
		return nil
	}
	refusal := c.copyStable(ctx, basis)
	if !apierrors.IsForbidden(refusal) {
		return refusal
	}
	revisions, err := statefulset.Revisions(ctx, c.live, set)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(revisions, func(r appsv1.ControllerRevision) bool { return r.Name == basis.Rollout.Status.Stable.Revision })
	needed := len(revisions) - 1 - at // The template's revision is the newest, and does not count.
	if limit := set.Spec.RevisionHistoryLimit; limit != nil && *limit >= 0 && int(*limit) < needed {
		return fmt.Errorf("spec.revisionHistoryLimit %d would prune the stable revision: set it to %d or more, or let Weir keep a copy: %w", *limit, needed, refusal)
	}
	return nil
}

// copyStable makes sure that the Rollout has a copy of the stable revision, unless that is gone already.
func (c *Client) copyStable(ctx context.Context, basis Basis) error {
	rollout, stable := basis.Rollout, &appsv1.ControllerRevision{}
	old, isStable, err := c.readCopy(ctx, rollout)
	if err != nil || isStable {
		return err
	}
	if err := c.live.Get(ctx, key(rollout, rollout.Status.Stable.Revision), stable); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot read ControllerRevision %q: %w", rollout.Status.Stable.Revision, err)
	} else if err != nil {
		return nil
	}
	if old != nil { // Its data is immutable.
		if err := c.fence.Delete(ctx, basis.confirm, old, metav1.DeletePropagationBackground); err != nil {
			return err
		}
	}
	return c.fence.Create(ctx, basis.confirm, &appsv1.ControllerRevision{Data: stable.Data, ObjectMeta: metav1.ObjectMeta{
		Namespace: rollout.Namespace, Name: copyName(rollout), Annotations: map[string]string{v1alpha1.RevisionAnnotation: stable.Name},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(rollout, v1alpha1.GroupVersion.WithKind(v1alpha1.KindRollout))},
	}})
}

// prunedStable returns the stable revision from its copy if revisions lack it, and otherwise nil. It is
// numbered as the newest, because the oldest would be pruned again.
func (c *Client) prunedStable(ctx context.Context, rollout *v1alpha1.Rollout, set *appsv1.StatefulSet, revisions []appsv1.ControllerRevision) (*appsv1.ControllerRevision, error) {
	name := rollout.Status.Stable.Revision
	if name == "" || set.UID != rollout.Status.Workload.UID || len(revisions) == 0 ||
		slices.ContainsFunc(revisions, func(r appsv1.ControllerRevision) bool { return r.Name == name }) {
		return nil, nil
	}
	saved, isStable, err := c.readCopy(ctx, rollout)
	if !isStable {
		return nil, err
	}
	t, err := template.DecodeRevision(saved)
	if err != nil {
		return nil, err
	}
	owner := metav1.NewControllerRef(set, statefulSetKind)
	owner.BlockOwnerDeletion = nil // It would need another permission.
	return &appsv1.ControllerRevision{
		ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Name: name, Labels: t.Labels, OwnerReferences: []metav1.OwnerReference{*owner}},
		Data:       saved.Data, Revision: revisions[len(revisions)-1].Revision + 1,
	}, nil
}

func (c *Client) restoreRevision(ctx context.Context, basis Basis, _ decide.Effect) error {
	set, err := c.claimable(ctx, basis)
	if err != nil {
		return err
	}
	revisions, err := statefulset.Revisions(ctx, c.live, set)
	if err != nil {
		return err
	}
	stable, err := c.prunedStable(ctx, basis.Rollout, set, revisions)
	if stable == nil {
		return err
	}
	return c.fence.Create(ctx, basis.confirm, stable)
}
