package workload

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// label labels the Deployment with the Rollout's name, which makes the hold policy apply to it.
func (c *Client) label(ctx context.Context, basis Basis, effect decide.Effect) error {
	target, err := c.target(ctx, basis)
	if err != nil {
		return err
	}
	switch other := target.Labels[v1alpha1.RolloutLabel]; other {
	case basis.Rollout.Name:
		if readyWhenPromoted(target) == effect.ReadyWhenPromoted {
			return nil
		}
	case "":
	default:
		return unmet("Deployment %q has the label %s of Rollout %q", target.Name, v1alpha1.RolloutLabel, other)
	}
	before := target.DeepCopy()
	metav1.SetMetaDataLabel(&target.ObjectMeta, v1alpha1.RolloutLabel, basis.Rollout.Name)
	setReadyWhen(&target.ObjectMeta, effect.ReadyWhenPromoted)
	if before.Labels[v1alpha1.RolloutLabel] == "" && target.Spec.Paused && target.Annotations[v1alpha1.PausedByAnnotation] == "" {
		// Without admission policies, a user's write may have dropped both the label and the annotation.
		by, status := v1alpha1.PausedBySomebody, &basis.Rollout.Status.Workload
		if status.UID == target.UID && status.Hold == v1alpha1.HoldPaused {
			by = v1alpha1.PausedByWeir
		}
		metav1.SetMetaDataAnnotation(&target.ObjectMeta, v1alpha1.PausedByAnnotation, by)
	}
	return c.patch(ctx, basis, before, target)
}

// readyWhenPromoted reports whether the workload is labeled as ready only after a promotion.
func readyWhenPromoted(target metav1.Object) bool {
	return target.GetLabels()[v1alpha1.ReadyWhenLabel] == string(v1alpha1.ReadyWhenPromoted)
}

// setReadyWhen sets or removes the label that readyWhenPromoted reads.
func setReadyWhen(target *metav1.ObjectMeta, promoted bool) {
	delete(target.Labels, v1alpha1.ReadyWhenLabel)
	if promoted {
		metav1.SetMetaDataLabel(target, v1alpha1.ReadyWhenLabel, string(v1alpha1.ReadyWhenPromoted))
	}
}

// unlabel removes Weir's labels and the hold policy's annotations from the Deployment.
func (c *Client) unlabel(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return err
	}
	target := s.target
	if target != nil && target.Labels[v1alpha1.RolloutLabel] != basis.Rollout.Name {
		return nil
	}
	if err := s.templateIs(effect.Revision); err != nil {
		return err
	}
	if by := target.Annotations[v1alpha1.PausedByAnnotation]; target.Spec.Paused && by == v1alpha1.PausedByWeir && !effect.KeepsHold {
		return unmet("Deployment %q was left to Weir since, and nobody would resume it", target.Name)
	}
	before := target.DeepCopy()
	delete(target.Labels, v1alpha1.RolloutLabel)
	delete(target.Labels, v1alpha1.ReadyWhenLabel)
	delete(target.Annotations, v1alpha1.ResumeRefusedAnnotation)
	if effect.Name == "" {
		delete(target.Annotations, v1alpha1.ChangedByAnnotation)
	} else {
		target.Labels[v1alpha1.RolloutLabel] = effect.Name
	}
	if !target.Spec.Paused {
		delete(target.Annotations, v1alpha1.PausedByAnnotation)
	}
	if basis.BeforeUnlabel != nil {
		basis.BeforeUnlabel(ctx, target)
	}
	return c.patch(ctx, basis, before, target)
}

// pause holds the Deployment between releases if no admission policy pauses it on template changes.
func (c *Client) pause(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionReadsAt(ctx, basis, effect.Revision)
	if err != nil {
		return err
	}
	if err := notPausedByOthers(s.target); err != nil && s.target.Spec.Paused && servesBoth(&basis.Rollout.Status) {
		return err // A user has stopped the rolling update first.
	}
	by := v1alpha1.PausedByWeir
	if decide.IsRolledBack(&basis.Rollout.Status, effect.Revision) {
		by = v1alpha1.PausedByRollback
	}
	return c.setPaused(ctx, basis, s.target, by)
}

// unpause lets the Deployment roll out its template. If effect.Size is not negative, the Deployment must have
// that size. This keeps a Deployment that was just scaled up from zero from starting an untested version.
func (c *Client) unpause(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionReadsAt(ctx, basis, effect.Revision)
	if err != nil {
		return err
	}
	if err := notPausedByOthers(s.target); err != nil {
		return err
	}
	if have := replicas(s.target.Spec.Replicas); effect.Size >= 0 && have != effect.Size {
		return unmet("Deployment %q has %d replicas, not %d", s.target.Name, have, effect.Size)
	}
	return c.setPaused(ctx, basis, s.target, "")
}

// notPausedByOthers fails if anyone other than Weir has paused the Deployment.
func notPausedByOthers(target *appsv1.Deployment) error {
	switch by := target.Annotations[v1alpha1.PausedByAnnotation]; by {
	case "", v1alpha1.PausedByWeir, v1alpha1.PausedByRollback:
		return nil
	default:
		return unmet("Deployment %q was paused by %s", target.Name, by)
	}
}

// setPaused applies pausedBy to the Deployment and writes the change, if there is one.
func (c *Client) setPaused(ctx context.Context, basis Basis, target *appsv1.Deployment, by string) error {
	if target.Spec.Paused == (by != "") && target.Annotations[v1alpha1.PausedByAnnotation] == by {
		return nil
	}
	before := target.DeepCopy()
	pausedBy(target, by)
	return c.patch(ctx, basis, before, target)
}

// pausedBy pauses the Deployment in memory and notes who paused it. An empty by resumes it.
func pausedBy(target *appsv1.Deployment, by string) {
	target.Spec.Paused = by != ""
	if by == "" {
		delete(target.Annotations, v1alpha1.PausedByAnnotation)
		return
	}
	metav1.SetMetaDataAnnotation(&target.ObjectMeta, v1alpha1.PausedByAnnotation, by)
}

// revertTemplate restores the stable template, including unknown fields, and resumes the Deployment in
// one write.
func (c *Client) revertTemplate(ctx context.Context, basis Basis, effect decide.Effect) error {
	if basis.Rollout.DeletionTimestamp == nil {
		return unmet("the Rollout is not being deleted")
	}
	s, err := c.readLive(ctx, basis.Rollout, noPods)
	if err != nil {
		return err
	}
	if s.target == nil {
		return unmet("Deployment %q does not exist", basis.Rollout.Spec.WorkloadRef.Name)
	}
	if err := notPausedByOthers(s.target); err != nil {
		return err
	}
	stable, ok := s.ownSet(effect.Revision)
	if !ok {
		return unmet("Deployment %q has no ReplicaSet of revision %q to go back to", s.target.Name, effect.Revision)
	}
	if stable.digest == s.digest {
		return c.setPaused(ctx, basis, s.target, "")
	}
	return c.copyTemplate(ctx, basis, s.target, stable)
}

// copyTemplate writes a ReplicaSet's template to the Deployment and resumes it.
func (c *Client) copyTemplate(ctx context.Context, basis Basis, target *appsv1.Deployment, from set) error {
	source, err := c.digests.ReadWhole(ctx, replicaSetKind, from.ReplicaSet)
	if err != nil {
		return err
	}
	t, err := template.Of(source)
	if err != nil {
		return err
	}
	full, err := c.digests.ReadWhole(ctx, deploymentKind, target)
	if err != nil {
		return err
	}
	if err := unstructured.SetNestedMap(full.Object, t.WithoutHash(), "spec", "template"); err != nil {
		return fmt.Errorf("cannot copy the template of ReplicaSet %q: %w", from.Name, err)
	}
	unstructured.RemoveNestedField(full.Object, "spec", "paused")
	unstructured.RemoveNestedField(full.Object, "metadata", "annotations", v1alpha1.PausedByAnnotation)
	recordRevert(full, &from.Spec.Template)
	return c.fence.Replace(ctx, basis.confirm, full)
}

// target reads the Deployment from the API server.
func (c *Client) target(ctx context.Context, basis Basis) (*appsv1.Deployment, error) {
	target := &appsv1.Deployment{}
	if err := c.live.Get(ctx, key(basis.Rollout, basis.Rollout.Spec.WorkloadRef.Name), target); err != nil {
		return nil, fmt.Errorf("cannot read Deployment %q: %w", basis.Rollout.Spec.WorkloadRef.Name, err)
	}
	return target, nil
}
