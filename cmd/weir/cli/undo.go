package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/apis/v1alpha1"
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
	c, r := t.api, t.object
	if err := d.check(t.subject); err != nil {
		return err
	}
	promotion, err := undoable(r)
	if err != nil {
		return err
	}
	if err := writeTemplate(ctx, c, r, promotion.Replaced); err != nil {
		return err
	}
	if tool := r.Status.Workload.ManagedBy; tool != "" {
		if err := printf(s.errOut, "Warning: %s still has the newer template, and may apply it again. Revert the change there, too.\n", tool); err != nil {
			return err
		}
	}
	next := afterUndo(r, promotion, time.Now())
	if t.classErr != nil {
		next = "To see how it is released, run " + words.Command("why", explain.Reference(r)) + "."
	} else if !decide.IsRevert(r, promotion.ReplacedCore, time.Now()) {
		if frozen := frozenText(ctx, c, t.subject); frozen != "" {
			next += " " + frozen + " To begin it now, run " + words.Command("expedite", explain.Reference(r)) + "."
		}
	}
	return s.printf("%s %s has the template of revision %s again. %s\n",
		r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name, promotion.Replaced, next)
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

// undoable returns the promotion of the current stable version, ignoring restarts.
func undoable(r *v1alpha1.Rollout) (*v1alpha1.HistoryEntry, error) {
	st := &r.Status
	if next := st.Next; next.Revision != "" {
		return nil, fmt.Errorf("the %s has the template of revision %s, which is %s and has no pods, so nothing was changed: %s withdraws it. To go back further, run undo after that",
			kindOf(r).name(), next.Revision, next.Reason, words.Command("abort", explain.Reference(r)+" --revert"))
	}
	if st.Release.Stage.UnderWay() || st.Release.Stage == v1alpha1.StageAborted {
		return nil, fmt.Errorf("the %s has the template of release %d, which is not promoted, so nothing was changed: %s goes back to the stable version",
			kindOf(r).name(), st.Release.Number, words.Command("abort", explain.Reference(r)+" --revert"))
	}
	i := slices.IndexFunc(st.History, func(h v1alpha1.HistoryEntry) bool {
		return h.Result == v1alpha1.ResultPromoted && (h.Replaced == "" || h.ReplacedCore != h.Core)
	})
	if i < 0 || st.History[i].Replaced == "" {
		return nil, fmt.Errorf("the history of %s names no version before the stable one: put the old template back by hand", r.Name)
	}
	return &st.History[i], nil
}
