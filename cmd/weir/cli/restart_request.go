package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// restartPatience is how long the controller may take to begin a restart. That allows for a change of its leader.
	restartPatience = 30 * time.Second
	// restartDeadline is how long the replacement of one pod may take, unless spec.progressDeadline is set.
	restartDeadline = 10 * time.Minute

	restartedFormat = "restarted the pods of stable revision %s; the template has not changed\n"
)

var errNoAnswer = errors.New("the controller has not begun the restart: it is down, or older than this plugin")

// requestRestart annotates w, and waits until the controller has recorded the restart. It updates s.Rollout.Status.
// It withdraws a request that gets no answer, so that no controller acts on it much later.
func (s rolloutOperations) requestRestart(ctx context.Context, w *unstructured.Unstructured, patience time.Duration) error {
	if err := s.setRequest(ctx, w, decide.RestartRequest(s.Rollout, time.Now())); err != nil {
		return err
	}
	before, until := s.Rollout.Status.Record.RestartRequest, time.Now().Add(patience)
	return wait.PollUntilContextCancel(ctx, restartInterval/4, true, func(ctx context.Context) (bool, error) {
		// Another user's request may have taken the place of this one.
		if err := s.readStatus(ctx); err != nil || s.Rollout.Status.Record.RestartRequest != before {
			return true, err
		}
		if time.Now().After(until) {
			return true, cmp.Or(s.setRequest(ctx, w, nil), errNoAnswer)
		}
		return false, nil
	})
}

// setRequest sets the annotation weir.dev/restart-request of w. A value of nil removes it.
func (s rolloutOperations) setRequest(ctx context.Context, w *unstructured.Unstructured, value any) error {
	return s.patchForRestart(ctx, w, mergePatch{metadataPatch("annotations", v1alpha1.RestartRequestAnnotation, value)})
}

func (s rolloutOperations) readStatus(ctx context.Context) error {
	var r v1alpha1.Rollout
	if err := s.api.Get(ctx, client.ObjectKeyFromObject(s.Rollout), &r); err != nil {
		return explain.Cannot("read rollout "+s.Rollout.Name, err)
	}
	s.Rollout.Status = r.Status
	return nil
}

// followRestart prints each pod that the controller replaces, until its restart has ended or is stuck.
func (s rolloutOperations) followRestart(ctx context.Context, w *unstructured.Unstructured) error {
	if err := s.printRestarting(w); err != nil {
		return err
	}
	st, deadline := &s.Rollout.Status, s.Rollout.Spec.ProgressDeadline.Or(restartDeadline)
	at, moved := time.Now(), time.Now()
	if st.Release.RestartAt != nil {
		at = st.Release.RestartAt.Time
	}
	old, cause := s.readOldPods(ctx, at, oldPods{}), ""
	for st.Release.RestartAt != nil && !st.Record.RestartDeferred && (len(old.due) > 0 || len(old.staying) == 0) {
		if time.Since(moved) > deadline {
			return fmt.Errorf("no pod was replaced for %s, and the other pods stay: %s. Weir keeps trying; see %s",
				words.Span(deadline), cmp.Or(cause, "a new pod does not become ready"), words.Command("why", explain.Reference(s.Rollout)))
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not all pods are restarted yet, and Weir goes on: %w", ctx.Err())
		case <-time.After(restartInterval):
		}
		if err := s.readStatus(ctx); err != nil {
			return err
		}
		if now := restartObstacle(st); now != cause && now != "" {
			cause = now
			if err := s.warn("the restart waits: " + cause); err != nil {
				return err
			}
		}
		left := s.readOldPods(ctx, at, old)
		for _, name := range old.due {
			if slices.Contains(left.due, name) || slices.Contains(left.staying, name) {
				continue
			}
			moved = time.Now()
			if err := s.printf("pod %s is restarted\n", name); err != nil {
				return err
			}
		}
		old = left
	}
	if n := len(old.staying); n > 0 {
		if err := s.warn("these pods stay until a release reaches them, because they would return with another version: " + words.List(old.staying, n)); err != nil {
			return err
		}
	}
	return s.printf(restartedFormat, st.Stable.Revision)
}

// restartObstacle returns what keeps the controller from replacing the next pod, or "".
func restartObstacle(st *v1alpha1.RolloutStatus) string {
	if st.Wait.Reason == v1alpha1.WaitWrite {
		return st.Wait.Detail
	}
	return st.Stable.Trouble
}

// oldPods has the sorted names of the pods that are older than a restart, and not terminating.
type oldPods struct {
	// staying are the pods of a StatefulSet that would return with another version. due are all others.
	due, staying []string
}

// readOldPods returns the pods that were created before at. If it cannot read them, it returns last.
func (s rolloutOperations) readOldPods(ctx context.Context, at time.Time, last oldPods) (old oldPods) {
	pods, err := inspect.ReadPods(ctx, s.api, s.Rollout)
	if err != nil {
		return last
	}
	var returning []string
	if s.Rollout.Spec.IsStatefulSet() {
		w, err := inspect.Read(ctx, s.api, s.Rollout)
		if err != nil {
			return last
		}
		current, _, _ := unstructured.NestedString(w.Object, "status", "currentRevision")
		update, _, _ := unstructured.NestedString(w.Object, "status", "updateRevision")
		returning = []string{s.Rollout.Status.Stable.Revision, current, update}
	}
	for revision, ofRevision := range pods.ByRevision {
		names := &old.due
		if returning != nil && !slices.Contains(returning, revision) {
			names = &old.staying
		}
		for i := range ofRevision {
			if pod := &ofRevision[i]; pod.DeletionTimestamp == nil && pod.CreationTimestamp.Time.Before(at) {
				*names = append(*names, pod.Name)
			}
		}
	}
	slices.Sort(old.due)
	slices.Sort(old.staying)
	return old
}
