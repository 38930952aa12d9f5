package workload

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/services"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// surgeName returns the name of the ReplicaSet that adds one pod during a restart.
func surgeName(rollout *v1alpha1.Rollout) string {
	return services.BoundedName(rollout.Spec.WorkloadRef.Name, "-weir-restart", validation.DNS1123SubdomainMaxLength)
}

// observeRestart reads the progress of a requested restart.
func (c *Client) observeRestart(ctx context.Context, s *snapshot) (decide.Restart, error) {
	var r decide.Restart
	if s.rollout.Status.Release.RestartAt == nil {
		return r, nil
	}
	surge := &appsv1.ReplicaSet{}
	switch err := c.live.Get(ctx, key(s.rollout, surgeName(s.rollout)), surge); {
	case err == nil && services.OwnedBy(surge, s.rollout):
		r.Surge, r.SurgeAvailable = surge.Spec.Template.Labels[HashLabel], surge.Status.AvailableReplicas > 0
		if refusal := createFailure(surge); refusal != nil {
			r.SurgeFailure = refusal.Message
		}
	case client.IgnoreNotFound(err) != nil:
		return r, fmt.Errorf("cannot read ReplicaSet %q: %w", surgeName(s.rollout), err)
	}
	status := &s.rollout.Status
	if stable, ok := s.ownSet(status.Stable.Revision); ok {
		if err := c.findOldPod(ctx, s, stable, &r); err != nil || r.Pod != "" || r.Surge == stable.hash() {
			return r, err
		}
	}
	canary, ok := s.named(replicaSetName(s.rollout.Spec.WorkloadRef.Name, status.Canary.Revision))
	if !ok || !decide.RestartsCanary(status) {
		return r, nil
	}
	r.IsCanary, r.Ready = true, 0
	err := c.findOldPod(ctx, s, canary, &r)
	return r, err
}

// findOldPod sets the next pod of a ReplicaSet that a restart replaces, and counts the ready ones.
func (c *Client) findOldPod(ctx context.Context, s *snapshot, of set, r *decide.Restart) error {
	pods, err := c.listPods(ctx, s, of.hash())
	for i := range pods {
		pod := &pods[i]
		if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Name == surgeName(s.rollout) && !podstatus.IsEnding(pod) {
			r.SurgeFailure = cmp.Or(startFailure(pod), r.SurgeFailure)
		}
		if !metav1.IsControlledBy(pod, of) || podstatus.IsEnding(pod) {
			continue
		}
		ready := historyOf(pod).ready
		if ready {
			r.Ready++
		} else if r.SurgeFailure == "" {
			r.SurgeFailure = startFailure(pod)
		}
		if decide.NeedsRestart(&s.rollout.Status, pod.CreationTimestamp.Time, latestContainerStart(pod)) && (r.Pod == "" || r.PodReady && !ready) {
			r.Pod, r.PodReady = pod.Name, ready
		}
	}
	return err
}

// latestContainerStart returns when a pod last started a container, or else when it was created.
func latestContainerStart(pod *corev1.Pod) time.Time {
	last := latest(pod.CreationTimestamp.Time, lastStart(pod))
	for _, c := range pod.Status.ContainerStatuses {
		if ended := c.LastTerminationState.Terminated; ended != nil { // The container may be in its back-off.
			last = latest(last, ended.StartedAt.Time)
		}
	}
	return last
}

// createSurge starts one more pod of the stable version or the canary. Its ReplicaSet belongs to the Rollout,
// and the Deployment does not adopt it.
func (c *Client) createSurge(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return err
	}
	stable, ok := s.named(effect.Name)
	if !ok || s.target == nil {
		return unmet("ReplicaSet %q or its Deployment is gone", effect.Name)
	}
	labels, err := c.setLabels(ctx, s, stable.Spec.Template.Labels, stable.hash())
	if err != nil {
		return err
	}
	whole, err := c.digests.ReadWhole(ctx, replicaSetKind, stable.ReplicaSet)
	if err != nil {
		return err
	}
	surge := &unstructured.Unstructured{Object: map[string]any{"spec": whole.Object["spec"]}}
	if err := unstructured.SetNestedField(surge.Object, int64(1), "spec", "replicas"); err != nil {
		return fmt.Errorf("cannot copy ReplicaSet %q: %w", stable.Name, err)
	}
	surge.SetGroupVersionKind(replicaSetKind)
	surge.SetNamespace(stable.Namespace)
	surge.SetName(surgeName(basis.Rollout))
	surge.SetLabels(labels)
	owner := services.OwnerReference(basis.Rollout)
	owner.Controller = new(true)
	surge.SetOwnerReferences([]metav1.OwnerReference{owner})
	if err := c.linkToStable(ctx, s, surge); err != nil {
		return err
	}
	return c.fence.Create(ctx, basis.confirm, surge)
}

// deleteSurge deletes the ReplicaSet that createSurge created.
func (c *Client) deleteSurge(ctx context.Context, basis Basis, _ decide.Effect) error {
	surge, err := c.liveSet(ctx, basis, surgeName(basis.Rollout))
	if err != nil {
		return err
	}
	return c.fence.Delete(ctx, basis.confirm, surge, metav1.DeletePropagationBackground)
}

// evict evicts a pod, which needs fewer rights than deleting it. Like a rolling update, a restart is bound by
// maxUnavailable and not by disruption budgets.
func (c *Client) evict(ctx context.Context, basis Basis, effect decide.Effect) error {
	if err := basis.confirm(ctx); err != nil {
		return err
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: basis.Rollout.Namespace, Name: effect.Name}}
	err := c.fence.Writer.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{})
	status := &basis.Rollout.Status
	isRestart := status.Release.RestartAt != nil && (effect.Revision == status.Stable.Revision || decide.RestartsCanary(status))
	if isRestart && isRefusedByBudget(err) {
		if err = c.fence.Writer.Delete(ctx, pod); apierrors.IsForbidden(err) {
			return fmt.Errorf("a PodDisruptionBudget refuses to evict pod %q, so delete it or allow Weir to: %w", pod.Name, err)
		}
	}
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsTooManyRequests(err) {
		return fmt.Errorf("cannot evict pod %q: %w", pod.Name, err)
	}
	return nil
}

func isRefusedByBudget(err error) bool {
	return apierrors.HasStatusCause(err, policyv1.DisruptionBudgetCause) ||
		apierrors.IsInternalError(err) && strings.Contains(err.Error(), "more than one PodDisruptionBudget")
}

// restarted returns the time in a ReplicaSet's RestartedAnnotation, or zero.
func restarted(set metav1.Object) time.Time {
	at, _ := time.Parse(time.RFC3339, set.GetAnnotations()[v1alpha1.RestartedAnnotation]) // An error yields zero.
	return at
}

// restart marks a ReplicaSet as restarted. If no pod is available, it also scales the ReplicaSet to zero, and
// the Deployment controller scales it back up with new pods. No disruption budget can block that.
func (c *Client) restart(ctx context.Context, basis Basis, effect decide.Effect) error {
	at := basis.Rollout.Status.Release.RestartAt
	set, err := c.replicaSet(ctx, basis, effect.Name)
	if err != nil || at == nil {
		return err
	}
	before := set.DeepCopy()
	metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.RestartedAnnotation, at.UTC().Format(time.RFC3339))
	if set.Status.AvailableReplicas == 0 {
		set.Spec.Replicas = new(int32)
	}
	return c.patch(ctx, basis, before, set)
}
