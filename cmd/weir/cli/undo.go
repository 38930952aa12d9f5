package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
)

func (s *session) undoCommand() *cobra.Command {
	d := &decision{}
	c := &cobra.Command{
		Use:   "undo NAME",
		Short: "Go back to the version before the latest promotion",
		Long: `Write the template of the version before the latest promotion back into the workload.

That version gets all traffic as soon as it has its pods, approvals and smoke tests, and
waits for no Freeze or window. If a revert took it away, it counts as a new version instead.
The command overwrites a newer template that is frozen or queued.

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
	if err := d.check(t.Subject); err != nil {
		return err
	}
	undo, err := prepareUndo(ctx, t.api, t.Resolved)
	if err != nil {
		return err
	}
	if warning := inspect.UndoWarning(t.Rollout); warning != "" {
		undo.Warnings = append(undo.Warnings, warning)
	}
	if err := s.warn(undo.Warnings...); err != nil {
		return err
	}
	var skips string
	if undo.SkipsSteps {
		skips = allSkips(t.Resolved)
	} else if t.ClassErr != nil {
		skips = "This may skip all steps and their gates. That depends on the Rollout's class, which cannot be read."
	}
	if err := s.confirmSkips(skips, fmt.Sprintf("Take %s back to %s?", t.Subject.Title, undo.VersionName(t.Subject))); err != nil {
		return err
	}
	if err := undo.Apply(ctx); err != nil {
		return err
	}
	ref := t.Rollout.Spec.WorkloadRef
	return s.printf("%s %s has the template of revision %s again. %s\n", ref.Kind, ref.Name, undo.Revision, undo.Next.String())
}

// prepareUndo returns what undo would do, or why it refuses. It writes nothing.
func prepareUndo(ctx context.Context, c client.Client, t inspect.Resolved) (*inspect.Undo, error) {
	r := t.Rollout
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
	changes, warnings := inspect.ReadDiff(ctx, c, r, current, old), inspect.ConfigWarnings(ctx, c, r, w, old)
	next := afterUndo(r, promotion, time.Now())
	if t.ClassErr != nil || t.Subject.IsLetGo || explain.IsRefusal(t.Subject.State) || len(inspect.LosesCopies(w, old)) > 0 {
		next = followUp(r, "To see how it is released", "why")
	} else if frozen := inspect.FrozenText(ctx, c, t.Subject); frozen != "" && !decide.IsReturn(r, promotion.ReplacedCore) {
		warnings = append(warnings, frozen)
		next = followUp(r, "It counts as a new version, because a revert took it away. To begin it now", "expedite")
		next.Note = "That needs the verb expedite. The release then ignores Freezes, windows and the queue."
	} else if class := t.Subject.Class; class != nil && class.Spec.Policy.MaxConcurrentReleases > 0 {
		next.Note = strings.TrimSpace(next.Note + " If all slots of class " + class.Name + " are in use, it waits for one first.")
	}
	if class := t.Subject.Class; class != nil && len(class.Spec.Policy.Approvals) > 0 && !decide.IsExempt(r, promotion.ReplacedCore, time.Now()) {
		next.Note = strings.TrimSpace(next.Note + " It also needs the approvals of class " + class.Name + ".")
	}
	if waiting := r.Status.Next; waiting.Revision != "" && len(changes) > 0 {
		warnings = append(warnings, fmt.Sprintf("This withdraws revision %s, which was %s. To release it later, push it again.", waiting.Revision, waiting.Reason))
	}
	return &inspect.Undo{
		Revision: promotion.Replaced, Digest: digest, Changes: changes, Warnings: warnings, Next: next,
		SkipsSteps: decide.IsExempt(r, promotion.ReplacedCore, time.Now()),
		Apply:      func(ctx context.Context) error { return writeTemplate(ctx, c, r, w, old) },
	}, nil
}

// afterUndo describes how Weir will release the version that undo restored.
func afterUndo(r *v1alpha1.Rollout, promotion *v1alpha1.HistoryEntry, now time.Time) explain.Action {
	isExempt := decide.IsExempt(r, promotion.ReplacedCore, now)

	switch {
	case decide.HasFailed(r.Status.History, promotion.ReplacedCore):
		return followUp(r, "It was rolled back before, so Weir holds it. To start its release", "retry")
	case r.Spec.Paused:
		return followUp(r, "The Rollout is paused. To start its release", "resume")
	case !isExempt && promotion.ReplacedFailing && !promotion.IsRevert():
		return followUp(r, "It goes through the steps, because it was failing when it was replaced. To skip them with their soak times and approvals", "promote")
	case !isExempt && !decide.IsRevert(r, promotion.ReplacedCore):
		return followUp(r, "It goes through the steps, because a revert took it away. To skip them with their soak times and approvals", "promote")
	case !isExempt && slices.ContainsFunc(r.Spec.Steps, hasNamedGate):
		return followUp(r, "It skips the steps, but waits for their approvals and smoke tests. To skip those too", "promote")
	case r.Spec.IsStatefulSet(), r.Spec.CapacityType() == v1alpha1.CapacityReplace:
		return explain.Action{Note: "It skips the steps, and replaces the pods in a rolling update."}
	}
	return explain.Action{Note: "It gets all traffic as soon as its pods are ready."}
}

// hasNamedGate reports whether a step has an approval or a smoke test.
func hasNamedGate(s v1alpha1.Step) bool {
	return s.Gates != nil && len(s.Gates.Approvals)+len(s.Gates.Jobs) > 0
}

// followUp returns a command without preconditions, because the release that it concerns has not begun.
func followUp(r *v1alpha1.Rollout, purpose, verb string) explain.Action {
	return explain.Action{Purpose: purpose, Command: "kubectl weir " + verb + " " + explain.Reference(r)}
}
