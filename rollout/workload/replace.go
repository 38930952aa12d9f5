package workload

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// desiredReplicasAnnotation is the Deployment's replicas when it last scaled a ReplicaSet.
const desiredReplicasAnnotation = "deployment.kubernetes.io/desired-replicas"

// ReplaceProblems returns the settings of a Deployment that rule out capacity.type Replace, if the spec
// asks for it.
func ReplaceProblems(spec *v1alpha1.RolloutSpec, d *appsv1.Deployment) []decide.Problem {
	if spec.CapacityType() != v1alpha1.CapacityReplace {
		return nil
	}
	var problems []decide.Problem
	add := func(format string, args ...any) {
		problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.capacity.type", Message: fmt.Sprintf(format, args...)})
	}
	surge := intstr.FromString("25%") // The default, which a manifest lacks.
	if rolling := d.Spec.Strategy.RollingUpdate; rolling != nil && rolling.MaxSurge != nil {
		surge = *rolling.MaxSurge
	}
	if pods, _ := intstr.GetScaledValueFromIntOrPercent(&surge, 1, true); pods > 0 && spec.Traffic == nil {
		add("spec.capacity.type is Replace, but Deployment %q has maxSurge %s and would add the canary's pods to the stable ones: "+
			"set maxSurge: 0 and maxUnavailable: 1 in its spec.strategy.rollingUpdate", d.Name, &surge)
	}
	if limit := d.Spec.RevisionHistoryLimit; limit != nil && *limit < 2 {
		add("spec.capacity.type is Replace, but Deployment %q has spec.revisionHistoryLimit %d, so a push during a release could delete the stable version: "+
			"set it to 2 or more", d.Name, *limit)
	}
	return problems
}

// replaceProblems is ReplaceProblems for the capacity type in effect. A release keeps the type that it began with.
func (s *snapshot) replaceProblems() []decide.Problem {
	spec := s.rollout.Spec
	if status := &s.rollout.Status; status.Release.Stage.GoesUp() || status.Release.Stage == v1alpha1.StageAdopting {
		spec.Capacity = &v1alpha1.Capacity{Type: status.Record.Capacity}
	}
	return ReplaceProblems(&spec, s.target)
}

// isAttached reports whether the ReplicaSet is a canary that the Deployment controls but has not kept yet.
func (s set) isAttached() bool {
	return s.owner == decide.OwnerTarget && s.Labels[v1alpha1.ManagedLabel] != ""
}

// waitsForItself reports whether a quota refuses pods of an attached canary while others of its pods are
// not ready. The quota is then no obstacle, because stable gives up more room only when they are.
func (s set) waitsForItself(refusal string, unready int32) bool {
	return s.isAttached() && unready > 0 && strings.Contains(refusal, exceededQuota)
}

// servesBoth reports whether a release with Replace lets the traffic follow the pods.
func servesBoth(status *v1alpha1.RolloutStatus) bool {
	stage := status.Release.Stage
	return status.Record.Capacity == v1alpha1.CapacityReplace && (stage == v1alpha1.StagePromoting || stage == v1alpha1.StageRollingBack)
}

// readAttachable reads the Deployment and a canary that is attached or Weir's.
func (c *Client) readAttachable(ctx context.Context, basis Basis, effect decide.Effect) (*snapshot, set, error) {
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return nil, set{}, err
	}
	canary, ok := s.named(effect.Name)
	if !ok || s.target == nil || canary.owner != decide.OwnerWeir && !canary.isAttached() {
		return nil, set{}, unmet("ReplicaSet %q is not a canary of Deployment %q", effect.Name, basis.Rollout.Spec.WorkloadRef.Name)
	}
	if effect.Size > canary.size() && !effect.Raise {
		return nil, set{}, unmet("ReplicaSet %q was scaled down to %d since the decision", canary.Name, canary.size())
	}
	return s, canary, basis.check(canary)
}

// attachCanary makes the Deployment the controller of the canary, and sets the canary's size.
func (c *Client) attachCanary(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, canary, err := c.readAttachable(ctx, basis, effect)
	if err != nil {
		return err
	}
	if basis.Rollout.Status.Release.Stage == v1alpha1.StagePromoting {
		err = c.checkAdoption(ctx, basis, s, effect.Revision)
	} else {
		err = s.checkLeavesReplica(effect.Size)
	}
	if err != nil {
		return err
	}
	after := canary.DeepCopy()
	s.setController(after)
	after.Labels[v1alpha1.ManagedLabel] = basis.Rollout.Name
	basis.setToken(after)
	return c.scaleOwned(ctx, basis, s, canary.ReplicaSet, after, effect.Size)
}

// scaleStable scales the stable ReplicaSet down, so that the Deployment controller scales the canary up.
func (c *Client) scaleStable(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return err
	}
	if err := s.checkLeavesReplica(effect.Size); err != nil {
		return err
	}
	stable, hasStable := s.ownSet(effect.Revision)
	canary, hasCanary := s.ownSet(basis.Rollout.Status.Canary.Revision)
	if !hasStable || !hasCanary || canary.size() <= effect.Size {
		return unmet("Deployment %q has no canary that would get the replicas of ReplicaSet %q", s.target.Name, effect.Name)
	}
	return c.scaleOwned(ctx, basis, s, stable.ReplicaSet, stable.DeepCopy(), effect.Size)
}

// checkLeavesReplica checks that the Deployment is paused with the canary's or the queued template, and has
// more replicas than size.
func (s *snapshot) checkLeavesReplica(size int32) error {
	if err := s.templateIs(cmp.Or(s.rollout.Status.Release.QueuedRevision, s.rollout.Status.Canary.Revision)); err != nil {
		return err
	}
	if !s.target.Spec.Paused || replicas(s.target.Spec.Replicas) <= size {
		return unmet("Deployment %q is not paused, or has no more than %d replicas", s.target.Name, size)
	}
	return nil
}

// scaleOwned writes one of the Deployment's ReplicaSets with a size that proportional scaling leaves alone.
func (c *Client) scaleOwned(ctx context.Context, basis Basis, s *snapshot, before, after *appsv1.ReplicaSet, size int32) error {
	after.Spec.Replicas = &size
	s.keepSize(&after.ObjectMeta)
	return c.patch(ctx, c.withSameTarget(basis, s), before, after)
}

// detachCanary takes the canary from the Deployment and sets its size, in one write.
func (c *Client) detachCanary(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, canary, err := c.readAttachable(ctx, basis, effect)
	if err != nil || !canary.isAttached() {
		return err
	}
	if !s.target.Spec.Paused && canary.digest == s.digest {
		return unmet("Deployment %q is not paused, and is rolling out ReplicaSet %q", s.target.Name, canary.Name)
	}
	after := canary.DeepCopy()
	if after.Labels, err = c.setLabels(ctx, s, canary.Spec.Template.Labels, canary.hash()); err != nil {
		after.Labels = canarySetLabels(basis.Rollout.Name, canary.hash()) // No selector requires these, so a rollback can go on.
	}
	for i := range after.OwnerReferences {
		after.OwnerReferences[i].Controller = nil
	}
	delete(after.Annotations, desiredReplicasAnnotation)
	delete(after.Annotations, v1alpha1.HandoverAnnotation)
	after.Spec.Replicas = &effect.Size
	basis.setToken(after)
	return c.patch(ctx, basis, canary.ReplicaSet, after)
}

// keepCanary removes Weir's label and fencing token from an attached canary.
func (c *Client) keepCanary(ctx context.Context, basis Basis, effect decide.Effect) error {
	canary, err := c.replicaSet(ctx, basis, effect.Name)
	if err != nil || canary.Labels[v1alpha1.ManagedLabel] == "" {
		return err
	}
	if controllerOf(canary) == nil {
		return unmet("ReplicaSet %q has no controller", canary.Name)
	}
	if err := basis.check(canary); err != nil {
		return err
	}
	before := canary.DeepCopy()
	unmarkCanary(canary)
	return c.patch(ctx, basis, before, canary)
}

func unmarkCanary(canary *appsv1.ReplicaSet) {
	delete(canary.Labels, v1alpha1.ManagedLabel)
	delete(canary.Labels, retriedLabel)
	delete(canary.Annotations, v1alpha1.SeqAnnotation)
}

// beginUpdate is like beginHandOver for a canary of any size.
func (c *Client) beginUpdate(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionReadsAt(ctx, basis, effect.Revision)
	if err != nil {
		return err
	}
	if hasHandoverLock(s.target) && !s.target.Spec.Paused {
		return nil
	}
	if err := notPausedByOthers(s.target); err != nil {
		return err
	}
	if err := s.checkNoDuplicate(effect.Revision); err != nil {
		return err
	}
	if err := c.services(basis).CheckRoutesRestored(ctx); err != nil {
		return err
	}
	return c.resumeLocked(ctx, basis, s.target, effect.Revision)
}

// retriedLabel is the Unix time of the last retryPods. kubectl rollout undo would copy an annotation to the
// Deployment, whose controller would then keep restoring the old value.
const retriedLabel = "weir.dev/retried-at"

// retryPods changes a ReplicaSet, so that its controller tries at once to create the missing pods.
func (c *Client) retryPods(ctx context.Context, basis Basis, effect decide.Effect) error {
	set, err := c.liveSet(ctx, basis, effect.Name)
	if err != nil || createFailure(set) == nil {
		return err
	}
	before := set.DeepCopy()
	metav1.SetMetaDataLabel(&set.ObjectMeta, retriedLabel, strconv.FormatInt(c.now().Unix(), 10))
	if err := c.patch(ctx, basis, before, set); !apierrors.IsConflict(err) {
		return err
	}
	return nil // The other write has woken the controller.
}

// retried returns the time of the last retryPods, or zero.
func (s set) retried() time.Time {
	seconds, err := strconv.ParseInt(s.Labels[retriedLabel], 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}

// gracePeriod returns how long a stable pod may take to terminate, or 0 unless a release may replace one.
func (s *snapshot) gracePeriod() time.Duration {
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	if !ok || !s.live || s.rollout.Status.Record.Capacity != v1alpha1.CapacityReplace {
		return 0
	}
	seconds := ptr.Deref(stable.Spec.Template.Spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
	return time.Duration(seconds) * time.Second
}
