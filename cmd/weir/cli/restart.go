package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// restartRollout replaces the pods that serve, whatever release is under way or held.
func (s *session) restartRollout(ctx context.Context, name string) error {
	r, err := s.rollout(ctx, name)
	if err != nil {
		return err
	}
	w, err := inspect.Read(ctx, r.api, r.Rollout)
	if err != nil {
		return err
	}
	return r.restart(ctx, w, restartPatience)
}

// restart asks the controller to replace the pods of w. If the user may not ask, or the controller does not answer
// within patience, it replaces the stable pods itself, with the user's permissions. Where that is not safe, it
// sets a restart mark, which older controllers know too.
func (s rolloutOperations) restart(ctx context.Context, w *unstructured.Unstructured, patience time.Duration) error {
	st := &s.Rollout.Status
	if s.Rollout.Spec.IsStatefulSet() {
		if err := refuseRing(w); err != nil {
			return err
		}
	}
	if st.Stable.Revision == "" || s.Subject.IsLetGo {
		return s.markRestart(ctx, w) // Weir holds nothing.
	}
	if err := s.checkEditedConfig(ctx, w); err != nil {
		return err
	}
	err := s.requestRestart(ctx, w, patience)
	switch isUnheard := apierrors.IsForbidden(err) || errors.Is(err, errNoAnswer); {
	case err == nil:
		return s.followRestart(ctx, w)
	case !isUnheard:
		return err
	case !s.mayDeleteStable(w) && s.keepsUpdatedPods():
		return fmt.Errorf("%w. To restart a pod with the version that it has, delete it", err)
	case !s.mayDeleteStable(w):
		if err := s.warn(err.Error()); err != nil {
			return err
		}
		return s.markRestart(ctx, w)
	default:
		return s.restartStable(ctx, w)
	}
}

// mayDeleteStable reports whether deleted stable pods return as stable. The only pod that serves may go only
// after a rollback.
func (s rolloutOperations) mayDeleteStable(w *unstructured.Unstructured) bool {
	st := &s.Rollout.Status
	if replicasOf(w) == 1 && st.Stable.AvailableReplicas > 0 && st.Release.Stage != v1alpha1.StageAborted {
		return false
	}
	current, _, _ := unstructured.NestedString(w.Object, "status", "currentRevision")
	return !s.Rollout.Spec.IsStatefulSet() || current == st.Stable.Revision && st.Canary.Replicas == 0
}

// keepsUpdatedPods reports whether onFailure Hold protects pods that would return as stable after a restart mark.
func (s rolloutOperations) keepsUpdatedPods() bool {
	r := s.Rollout
	return explain.SubjectOf(r).KeepsUpdatedPods || r.Spec.OnFailure == v1alpha1.FailureHold && r.Status.Release.Stage.GoesUp() && r.Status.Canary.Replicas > 0
}

// checkEditedConfig warns if restarted pods get the configuration of a newer version. If a Freeze holds that version,
// it returns an error.
func (s rolloutOperations) checkEditedConfig(ctx context.Context, w *unstructured.Unstructured) error {
	st := &s.Rollout.Status
	isWaiting := !st.Release.Stage.UnderWay() && st.Release.Stage != v1alpha1.StageAborted
	isFrozen := isWaiting && inspect.FrozenText(ctx, s.api, explain.SubjectOf(s.Rollout)) != ""
	stable, err := inspect.Template(ctx, s.api, w, st.Stable.Revision)
	if err != nil {
		if isFrozen {
			return fmt.Errorf("cannot read the stable template: %w", err)
		}
		return nil // The controller's event warns, too.
	}
	edited := inspect.EditedConfig(ctx, s.api, w, stable)
	if len(edited) == 0 {
		return nil
	}
	text := fmt.Sprintf("the held version has another checksum and shares %s, so restarted pods", words.List(edited, len(edited)))
	if isFrozen {
		return errors.New(text + " would get its configuration: nothing was changed. Revert that push first")
	}
	return s.warn(text + " get its configuration")
}

// removePod deletes a pod. Except after a rollback, it waits up to a minute for the PodDisruptionBudget of a ready pod.
func (s rolloutOperations) removePod(ctx context.Context, pod *corev1.Pod) error {
	if s.Rollout.Status.Release.Stage == v1alpha1.StageAborted || !inspect.IsReady(pod) {
		return s.api.Delete(ctx, pod, client.Preconditions{UID: &pod.UID})
	}
	return retry.OnError(wait.Backoff{Duration: restartInterval, Steps: 60}, apierrors.IsTooManyRequests, func() error {
		return s.api.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{DeleteOptions: metav1.NewPreconditionDeleteOptions(string(pod.UID))})
	})
}

// markRestart sets restartedAt in the template of w.
func (s rolloutOperations) markRestart(ctx context.Context, w *unstructured.Unstructured) error {
	if release := s.Subject.Release; release.Stage.GoesUp() && s.isFrozen(ctx) {
		return fmt.Errorf("new releases are frozen, so a restart would wait behind release %d: nothing was changed. To restart a pod now, delete it", release.Number)
	}
	if err := s.patchForRestart(ctx, w, restartPatch(needsPartition(w))); err != nil {
		return err
	}
	if what := s.restartWaitsFor(ctx); what != "" {
		return s.printf("%s %s is marked for a restart, which waits for %s. To restart a pod now, delete it.\n", w.GetKind(), w.GetName(), what)
	}
	if err := cmp.Or(s.ClassErr, inspect.CheckFreezeAccess(ctx, s.api)); err != nil && !s.Subject.IsLetGo {
		if err := s.warn("the restart may wait for a Freeze or a window: " + err.Error()); err != nil {
			return err
		}
	}
	return s.printRestarting(w)
}

// restartWaitsFor returns what keeps an older controller from acting on a new restart mark, or "".
func (s rolloutOperations) restartWaitsFor(ctx context.Context) string {
	switch subject := s.Subject; {
	case subject.IsLetGo:
	case subject.IsPaused:
		return words.Command("resume", subject.Reference())
	case explain.IsRefusal(subject.State):
		return "a fix of the Rollout, which is " + subject.State
	case subject.HasWaitingVersion():
		return subject.WaitingFor(time.Now())
	case subject.Release.Stage != v1alpha1.StageAborted && s.isFrozen(ctx):
		return "a Freeze to end or a window to open"
	case subject.Release.Stage.GoesUp() && (subject.QueuesPushes() || subject.Behind() != ""):
		return fmt.Sprintf("the end of release %d", subject.Release.Number)
	}
	return ""
}

// isFrozen reports whether the user can see that a new template would wait for a Freeze or a window.
func (s rolloutOperations) isFrozen(ctx context.Context) bool {
	return !s.Subject.IsLetGo && inspect.FrozenText(ctx, s.api, s.Subject) != ""
}

func (s rolloutOperations) printRestarting(w *unstructured.Unstructured) error {
	return s.printf("%s %s is being restarted; to see how, run: kubectl weir why %s\n", w.GetKind(), w.GetName(), explain.Reference(s.Rollout))
}

func (s rolloutOperations) patchForRestart(ctx context.Context, w *unstructured.Unstructured, patch client.Patch) error {
	managed := w.GetManagedFields()
	if err := s.api.Patch(ctx, w, patch, client.FieldOwner(ownership.CommandLine)); err != nil {
		return fmt.Errorf("cannot restart %s %s: %w", w.GetKind(), w.GetName(), err)
	}
	// Return field ownership, or the next server-side apply would conflict.
	return ownership.GiveBack(ctx, s.api, s.api, managed, w)
}

// restartPatch returns a patch that sets restartedAt and, if hold is true, the held partition.
func restartPatch(hold bool) client.Patch {
	spec := map[string]any{"template": metadataPatch("annotations", restartedAt, time.Now().Format(time.RFC3339))}
	if hold {
		spec["updateStrategy"] = map[string]any{"rollingUpdate": map[string]any{"partition": v1alpha1.HeldPartition}}
	}
	return mergePatch{map[string]any{"spec": spec}}
}

// restartInterval is how often a restart reads the pods.
const restartInterval = time.Second

// restartStable deletes the stable pods of w that exist at the time of the call.
func (s rolloutOperations) restartStable(ctx context.Context, w *unstructured.Unstructured) error {
	c, r, at := s.api, s.Rollout, time.Now().Add(time.Second).Truncate(time.Second) // Pods have their times in whole seconds.
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("not all pods are restarted: %w", ctx.Err())
		case <-time.After(restartInterval): // No replacement is created before at.
		}
		pods, err := inspect.ReadPods(ctx, c, r)
		if err != nil {
			return err
		}
		stable := pods.ByRevision[r.Status.Stable.Revision]
		next, left := nextToRestart(stable, at, int(replicasOf(w)))
		if slices.ContainsFunc(stable, pods.IsWarmingUp) {
			next = slices.DeleteFunc(next, inspect.IsReady)
		}
		for _, pod := range next {
			if err := s.removePod(ctx, pod); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("cannot restart pod %s: %w", pod.Name, err)
			}
			if err := s.printf("pod %s is restarted\n", pod.Name); err != nil {
				return err
			}
		}
		if !left {
			return s.printf(restartedFormat, r.Status.Stable.Revision)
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
		if inspect.IsReady(pod) {
			ready++
		}
		switch {
		case old && inspect.IsReady(pod):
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
