package cli

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func (s rolloutOperations) abortAndRevert(ctx context.Context, d *decision) (err error) {
	subject, err := s.awaitPush(ctx, s.api, s.Subject, d)
	if err != nil {
		return err
	}
	c, r := s.api, subject.Object.(*v1alpha1.Rollout)
	if err := d.check(subject); err != nil {
		return err
	}
	var approval *v1alpha1.Approval
	// Only the template is left to revert if the release was rolled back, or has not started.
	stage := r.Status.Release.Stage
	onlyTemplate := stage == v1alpha1.StageAborted || stage == v1alpha1.StageRollingBack || r.Spec.Paused && !stage.UnderWay() || subject.IsBeforeRelease()
	if !onlyTemplate || subject.KeepsUpdatedPods {
		if approval, err = s.record(ctx, c, subject, d); err != nil {
			return err
		}
	}
	edited, err := revertTemplate(ctx, c, r)
	if err != nil {
		return err
	}
	if since := r.Status.Record.ConfigSharedSince; since != nil {
		edited = append(edited, "Both versions share a ConfigMap or a Secret, so Weir replaces each stable pod that has started since "+words.Moment(since.Time)+", even if it is the only pod.")
	}
	if err := errors.Join(s.printReverted(r), s.warn(edited...)); err != nil || approval == nil {
		return err
	}
	return s.awaitAnswer(ctx, c, subject, approval)
}

// printReverted reports a revert, with a warning if the workload's manager may undo it.
func (s *session) printReverted(r *v1alpha1.Rollout) error {
	if err := s.printf("reverted the template of %s %s to the stable version %s; if it comes from Git, revert it there too\n",
		r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name, r.Status.Stable.Revision); err != nil {
		return err
	}
	if tool := r.Status.Workload.ManagedBy; tool != "" {
		return s.warn(fmt.Sprintf("%s still has the template that you reverted, and may apply it again. %s", tool, explain.RevertHint(r)))
	}
	return nil
}

// revertTemplate copies the stable template into the workload. It warns of configuration that this does not restore.
func revertTemplate(ctx context.Context, c client.Client, r *v1alpha1.Rollout) (warnings []string, err error) {
	if r.Status.Stable.Revision == "" {
		return nil, errors.New("there is no stable version yet to revert to")
	}
	w, stable, err := readRevert(ctx, c, r, r.Status.Stable.Revision)
	if err != nil {
		return nil, err
	}
	if err := writeTemplate(ctx, c, r, w, stable); err != nil {
		return nil, err
	}
	return inspect.ConfigWarnings(ctx, c, r, w, stable), nil
}

// readRevert returns r's workload and the template that it had at a revision.
func readRevert(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, revision string) (w *unstructured.Unstructured, template map[string]any, err error) {
	if w, err = inspect.Read(ctx, c, r); err != nil {
		return nil, nil, err
	}
	if r.Spec.IsStatefulSet() {
		err = refuseRing(w)
	}
	if err == nil {
		template, err = inspect.Template(ctx, c, w, revision)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("cannot revert to revision %s: %w", revision, err)
	}
	return w, template, nil
}

// writeTemplate copies template into the workload, unless its template has changed since it was read as first.
func writeTemplate(ctx context.Context, c client.Client, r *v1alpha1.Rollout, first *unstructured.Unstructured, template map[string]any) error {
	before, _, _ := unstructured.NestedFieldNoCopy(first.Object, "spec", "template")
	// Weir and the workload's controller write the workload as soon as the release is aborted.
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		w, err := inspect.Read(ctx, c, r)
		if err != nil {
			return err
		}
		if now, _, _ := unstructured.NestedFieldNoCopy(w.Object, "spec", "template"); w.GetUID() != first.GetUID() || !equality.Semantic.DeepEqual(before, now) {
			return fmt.Errorf("the template of %s %s has just changed, so it was not reverted: run %s and decide again", w.GetKind(), w.GetName(), words.Command("why", explain.Reference(r)))
		}
		return patchTemplate(ctx, c, w, template)
	})
}
