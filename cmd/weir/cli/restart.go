package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ownership"
)

// restartRollout is like 'kubectl rollout restart', but also works on paused Deployments. After a
// rollback, the Deployment's template is not the template of the serving pods, so it deletes those pods
// one by one instead, with the user's permissions.
func (s *session) restartRollout(ctx context.Context, name string) error {
	c, r, err := s.rollout(ctx, name)
	if err != nil {
		return err
	}
	deployment := &appsv1.Deployment{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: r.Spec.WorkloadRef.Name}, deployment); err != nil {
		return fmt.Errorf("cannot read the Deployment: %w", err)
	}
	if r.Status.Release.Stage == v1alpha1.StageAborted && r.Status.Stable.Revision != "" {
		return s.restartStable(ctx, c, r, deployment)
	}
	managed := deployment.GetManagedFields()
	annotations := map[string]string{restartedAt: time.Now().Format(time.RFC3339)}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"template": map[string]any{"metadata": map[string]any{"annotations": annotations}}}})
	if err != nil {
		return fmt.Errorf("cannot write the patch: %w", err)
	}
	if err := c.Patch(ctx, deployment, client.RawPatch(types.MergePatchType, patch), client.FieldOwner(ownership.CommandLine)); err != nil {
		return fmt.Errorf("cannot restart Deployment %s: %w", deployment.Name, err)
	}
	// Return field ownership, or the next server-side apply would conflict.
	if err := ownership.GiveBack(ctx, c, c, managed, deployment); err != nil {
		return err
	}
	return s.printf("Deployment %s is being restarted; to see how, run: kubectl weir why %s -n %s\n", deployment.Name, r.Name, r.Namespace)
}

// restartInterval is how often restartStable checks whether it can delete the next pod.
const restartInterval = time.Second

// restartStable deletes the stable pods that were created before the call.
func (s *session) restartStable(ctx context.Context, c client.Client, r *v1alpha1.Rollout, deployment *appsv1.Deployment) error {
	at, size := time.Now().Truncate(time.Second), 1
	if deployment.Spec.Replicas != nil {
		size = int(*deployment.Spec.Replicas)
	}
	labels := client.MatchingLabels{revisionLabel: r.Status.Stable.Revision}
	for {
		var pods corev1.PodList
		if err := c.List(ctx, &pods, client.InNamespace(r.Namespace), labels); err != nil {
			return fmt.Errorf("cannot list the pods of revision %s: %w", r.Status.Stable.Revision, err)
		}
		next, left := nextToRestart(pods.Items, at, size)
		for _, pod := range next {
			if err := c.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("cannot restart pod %s: %w", pod.Name, err)
			}
			if err := s.printf("pod %s is restarted\n", pod.Name); err != nil {
				return err
			}
		}
		if !left {
			return s.printf("restarted the pods of stable revision %s; the version that was rolled back stays held\n", r.Status.Stable.Revision)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not all pods are restarted: %w", ctx.Err())
		case <-time.After(restartInterval):
		}
	}
}

// nextToRestart returns the pods to delete now, and reports whether any pod created before at remains. Unready
// pods are returned together. Ready pods are returned one at a time, and only while size pods are ready.
func nextToRestart(pods []corev1.Pod, at time.Time, size int) (next []*corev1.Pod, left bool) {
	var serving []*corev1.Pod
	ready := 0
	for i := range pods {
		pod := &pods[i]
		if pod.DeletionTimestamp != nil {
			continue
		}
		old := pod.CreationTimestamp.Time.Before(at)
		if isReady(pod) {
			ready++
		}
		switch {
		case old && isReady(pod):
			serving = append(serving, pod)
		case old:
			next = append(next, pod)
		}
	}
	if len(next) == 0 && ready >= size && len(serving) > 0 {
		next = serving[:1]
	}
	return next, len(next) > 0 || len(serving) > 0
}
