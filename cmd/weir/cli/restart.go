package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/workload"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/explain"
)

// restartRollout is like 'kubectl rollout restart', but also works on held workloads.
func (s *session) restartRollout(ctx context.Context, name string) error {
	r, err := s.rollout(ctx, name)
	if err != nil {
		return err
	}
	w, err := workload.Read(ctx, r.api, r.object)
	if err != nil {
		return err
	}
	return kindOf(r.object).restart(ctx, r, w)
}

// restart changes the template. After a rollback, that is not the template of the serving pods, so it
// deletes those pods one by one instead, with the user's permissions.
func (deploymentKind) restart(ctx context.Context, s rolloutOperations, w *unstructured.Unstructured) error {
	if r := s.object; r.Status.Release.Stage == v1alpha1.StageAborted && r.Status.Stable.Revision != "" {
		return s.restartStable(ctx, s.api, r, int(replicasOf(w)))
	}
	return s.markRestart(ctx, w)
}

// markRestart sets restartedAt in the template of w.
func (s rolloutOperations) markRestart(ctx context.Context, w *unstructured.Unstructured) error {
	managed := w.GetManagedFields()
	patch, err := restartPatch(needsPartition(w))
	if err != nil {
		return err
	}
	if err := s.api.Patch(ctx, w, patch, client.FieldOwner(ownership.CommandLine)); err != nil {
		return fmt.Errorf("cannot restart %s %s: %w", w.GetKind(), w.GetName(), err)
	}
	// Return field ownership, or the next server-side apply would conflict.
	if err := ownership.GiveBack(ctx, s.api, s.api, managed, w); err != nil {
		return err
	}
	return s.printf("%s %s is being restarted; to see how, run: kubectl weir why %s\n", w.GetKind(), w.GetName(), explain.Reference(s.object))
}

// restartPatch returns a patch that sets restartedAt and, if hold is true, the held partition.
func restartPatch(hold bool) (client.Patch, error) {
	spec := map[string]any{"template": metadataPatch("annotations", restartedAt, time.Now().Format(time.RFC3339))}
	if hold {
		spec["updateStrategy"] = map[string]any{"rollingUpdate": map[string]any{"partition": v1alpha1.HeldPartition}}
	}
	patch, err := json.Marshal(map[string]any{"spec": spec})
	if err != nil {
		return nil, fmt.Errorf("cannot write the patch: %w", err)
	}
	return client.RawPatch(types.MergePatchType, patch), nil
}

// restartInterval is how often restartStable checks whether it can delete the next pod.
const restartInterval = time.Second

// restartStable deletes the stable pods that were created before the call.
func (s *session) restartStable(ctx context.Context, c client.Client, r *v1alpha1.Rollout, size int) error {
	at := time.Now().Truncate(time.Second)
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
		if workload.IsReady(pod) {
			ready++
		}
		switch {
		case old && workload.IsReady(pod):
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
