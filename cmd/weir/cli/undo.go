package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/workload"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func (s *session) undoCommand() *cobra.Command {
	d := &decision{}
	c := &cobra.Command{
		Use:   "undo NAME",
		Short: "Go back to the version before the latest promotion",
		Long: `Write the template of the version before the latest promotion back into the workload.

If that version was stable within spec.expedite.revertsWithin of the Rollout, it skips the
steps. Otherwise it goes through them.

If Argo CD or Flux manages the workload, revert the change in Git instead. To end a release
that is under way, use 'abort'.`,
		Example: `  # Go back to the previous version
  kubectl weir undo web`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error { return s.undo(cmd.Context(), args[0], d) },
	}
	d.bindPreconditions(c)
	return c
}

// undo writes the template of the previous stable version into the workload.
func (s *session) undo(ctx context.Context, name string, d *decision) error {
	if _, ring := cassandraName(name); ring {
		return fmt.Errorf("%s is a CassandraRollout, and undo works only on Rollouts: put the old templates back in its StatefulSets", name)
	}
	t, err := s.rollout(ctx, name)
	if err != nil {
		return err
	}
	if err := d.check(t.subject); err != nil {
		return err
	}
	undo, err := prepareUndo(ctx, t.api, t.resolvedRollout)
	if err != nil {
		return err
	}
	if err := undo.Apply(ctx); err != nil {
		return err
	}
	if warning := workload.UndoWarning(t.object); warning != "" {
		if err := printf(s.errOut, "Warning: %s\n", warning); err != nil {
			return err
		}
	}
	ref := t.object.Spec.WorkloadRef
	return s.printf("%s %s has the template of revision %s again. %s\n", ref.Kind, ref.Name, undo.Revision, strings.TrimSpace(undo.Next+" "+undo.Frozen))
}

// prepareUndo returns what undo would do, or why it refuses. It writes nothing.
func prepareUndo(ctx context.Context, c client.Client, t resolvedRollout) (*workload.Undo, error) {
	r := t.object
	promotion, err := workload.Undoable(r)
	if err != nil {
		return nil, err
	}
	w, old, err := readRevert(ctx, c, r, promotion.Replaced)
	if err != nil {
		return nil, err
	}
	current, digest, err := workload.Current(w)
	if err != nil {
		return nil, err
	}
	var frozen string
	next := afterUndo(r, promotion, time.Now())
	if t.classErr != nil || t.subject.IsLetGo || explain.IsRefusal(t.subject.State) {
		next = "To see how it is released, run " + words.Command("why", explain.Reference(r)) + "."
	} else if !decide.IsRevert(r, promotion.ReplacedCore, time.Now()) {
		if frozen = frozenText(ctx, c, t.subject); frozen != "" {
			frozen += " To begin it now, run " + words.Command("expedite", explain.Reference(r)) + "."
		}
	}
	return &workload.Undo{
		Revision: promotion.Replaced, Digest: digest, Changes: workload.Diff(current, old), Next: next, Frozen: frozen,
		Apply: func(ctx context.Context) error { return writeTemplate(ctx, c, r, w, old) },
	}, nil
}

// afterUndo describes how Weir will release the version that undo restored.
func afterUndo(r *v1alpha1.Rollout, promotion *v1alpha1.HistoryEntry, now time.Time) string {
	name := explain.Reference(r)
	switch {
	case decide.HasFailed(r.Status.History, promotion.ReplacedCore):
		return "It was rolled back before, so Weir holds it: " + words.Command("retry", name) + " starts its release."
	case r.Spec.Paused:
		return "The Rollout is paused: " + words.Command("resume", name) + " starts its release."
	case promotion.Revert:
		return "It goes through the steps, because a revert took it away: " + words.Command("promote", name) + " skips them."
	case !decide.IsRevert(r, promotion.ReplacedCore, now):
		return "It goes through the steps, because spec.expedite.revertsWithin does not cover it: " + words.Command("promote", name) + " skips them."
	case r.Spec.IsStatefulSet(), r.Spec.CapacityType() == v1alpha1.CapacityReplace:
		return "It skips the steps, and replaces the pods in a rolling update."
	}
	return "It gets all traffic as soon as its pods are ready."
}
