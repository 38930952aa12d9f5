package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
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
steps. Otherwise it goes through them. Unless a revert took it away, it waits for no Freeze
or window. The command overwrites a newer template that is frozen or queued.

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
	if warning := inspect.UndoWarning(t.object); warning != "" {
		undo.Warnings = append(undo.Warnings, warning)
	}
	if err := s.warn(undo.Warnings...); err != nil {
		return err
	}
	ref := t.object.Spec.WorkloadRef
	return s.printf("%s %s has the template of revision %s again. %s\n", ref.Kind, ref.Name, undo.Revision, undo.Next)
}

// prepareUndo returns what undo would do, or why it refuses. It writes nothing.
func prepareUndo(ctx context.Context, c client.Client, t resolvedRollout) (*inspect.Undo, error) {
	r := t.object
	promotion, err := inspect.Undoable(r)
	if err != nil {
		return nil, err
	}
	w, old, err := readRevert(ctx, c, r, promotion.Replaced)
	if err != nil {
		return nil, err
	}
	current, digest, err := inspect.Current(w)
	if err != nil {
		return nil, err
	}
	changes, warnings := inspect.Diff(current, old), inspect.ConfigWarnings(r, w, old)
	next := afterUndo(r, promotion, time.Now())
	if t.classErr != nil || t.subject.IsLetGo || explain.IsRefusal(t.subject.State) {
		next = "To see how it is released, run " + words.Command("why", explain.Reference(r)) + "."
	} else if frozen := frozenText(ctx, c, t.subject); frozen != "" && !decide.IsReturn(r, promotion.ReplacedCore) {
		warnings = append(warnings, frozen)
		next = "It counts as a new version, because a revert took it away. To begin it now, someone with the verb expedite can run " + words.Command("expedite", explain.Reference(r)) + "."
	} else if class := t.subject.Class; class != nil && class.Spec.Policy.MaxConcurrentReleases > 0 {
		next += " If all slots of class " + class.Name + " are in use, it waits for one first."
	}
	if waiting := r.Status.Next; waiting.Revision != "" && len(changes) > 0 {
		warnings = append(warnings, fmt.Sprintf("This withdraws revision %s, which was %s. To release it later, push it again.", waiting.Revision, waiting.Reason))
	}
	return &inspect.Undo{
		Revision: promotion.Replaced, Digest: digest, Changes: changes, Warnings: warnings, Next: next,
		Apply: func(ctx context.Context) error { return writeTemplate(ctx, c, r, w, old) },
	}, nil
}

// undoHint returns advice on returning to the previous stable version during a Freeze, if that is possible.
func undoHint(r *v1alpha1.Rollout) []string {
	promotion, err := inspect.Undoable(r)
	if err != nil || !decide.IsReturn(r, promotion.ReplacedCore) {
		return nil
	}
	how := "run " + explain.SubjectOf(r).Text(words.Command("undo", explain.Reference(r)))
	if tool := r.Status.Workload.ManagedBy; tool.SyncsFromGit() {
		how = "restore its template in Git"
	} else if tool == v1alpha1.ToolHelm {
		how = "pick it from 'helm history' and run 'helm rollback'"
	}
	return []string{fmt.Sprintf("No Freeze or window holds the previous stable revision %s. To go back to it, %s.", promotion.Replaced, how)}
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
