package inspect

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Undo is a prepared return to the version before the latest promotion.
type Undo struct {
	// Revision is the version to return to. Digest identifies the template that it overwrites.
	Revision, Digest string
	Changes          []Change
	// Next says how Weir will release the version.
	Next explain.Action
	// SkipsSteps is true if spec.expedite.revertsWithin covers the version.
	SkipsSteps bool
	// Warnings say what the undo overwrites, does not restore, or waits for. They can quote users.
	Warnings []string
	// Apply writes the template. It fails if the workload no longer has the template with Digest.
	Apply func(context.Context) error
}

// VersionName names the version to return to, by its tag unless the running version may have the same one.
func (u *Undo) VersionName(s *explain.Subject) string {
	if end := s.Ending(); end == nil || end.Tag == "" || end.Result != v1alpha1.ResultPromoted {
		return "revision " + u.Revision
	}
	return s.VersionName(u.Revision)
}

// UndoWarning returns a warning if a tool manages r's workload, and otherwise "".
func UndoWarning(r *v1alpha1.Rollout) string {
	if tool := r.Status.Workload.ManagedBy; tool != "" {
		return fmt.Sprintf("%s still has the newer template, and may apply it again. Revert the change there, too.", tool)
	}
	return ""
}

// ConfigWarnings warns if writing the template old into w leaves an edited ConfigMap or Secret as it is.
func ConfigWarnings(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, w *unstructured.Unstructured, old template.Template) []string {
	edited, warnings := EditedConfig(ctx, c, w, old), contentWarnings(ctx, c, w, old)
	if len(edited) == 0 {
		return warnings
	}
	return append(warnings, fmt.Sprintf("This does not restore %s, which both versions use with different checksums. Restore the content, then run %s.",
		words.List(edited, len(edited)), words.Command("restart", explain.Reference(r))))
}

// Undoable returns the promotion of the current stable version, ignoring restarts. A version that
// waits for its release to begin is no obstacle.
func Undoable(r *v1alpha1.Rollout) (*v1alpha1.HistoryEntry, error) {
	st := &r.Status
	advise := func(remedy string) string {
		switch tool := st.Workload.ManagedBy; {
		case !tool.SyncsFromGit():
			return remedy
		case st.Release.IsAbortable():
			return fmt.Sprintf("%s manages the workload, so run %s, and then revert the change in Git", tool, words.Command("abort", explain.Reference(r)))
		default:
			return fmt.Sprintf("%s manages the workload, so revert the change in Git", tool)
		}
	}
	if st.Release.Stage == v1alpha1.StageAdopting && !st.Release.Reversible {
		return nil, fmt.Errorf("the promotion of release %d is finishing, so nothing was changed: %s", st.Release.Number, advise("run undo again when it has ended"))
	}
	if s := explain.SubjectOf(r); st.Release.Stage.UnderWay() || s.KeepsUpdatedPods || st.Release.Stage == v1alpha1.StageAborted && !s.HasWaitingVersion() {
		remedy := words.Command("abort", explain.Reference(r)+" --revert") + " goes back to the stable version. To go back further, run undo after that"
		if st.Release.Stage == v1alpha1.StageAborted {
			remedy += ". If that release was an undo, " + words.Command("retry", explain.Reference(r)) + " repeats it"
		}
		return nil, fmt.Errorf("the %s has the template of release %d, which is not promoted, so nothing was changed: %s", Kind(r), st.Release.Number, advise(remedy))
	}
	i := slices.IndexFunc(st.History, func(h v1alpha1.HistoryEntry) bool {
		return h.Result == v1alpha1.ResultPromoted && (h.Replaced == "" || h.ReplacedCore != h.Core)
	})
	if i < 0 || st.History[i].Replaced == "" {
		remedy := "put the old template back by hand"
		if st.Next.Revision != "" {
			remedy = words.Command("abort", explain.Reference(r)+" --revert") + " withdraws revision " + st.Next.Revision
		}
		return nil, fmt.Errorf("the history of %s names no version before the stable one: %s", r.Name, advise(remedy))
	}
	return &st.History[i], nil
}

// undoHint returns advice on returning to the previous stable version during a Freeze, if that is possible.
func undoHint(r *v1alpha1.Rollout) (explain.Action, bool) {
	promotion, err := Undoable(r)
	if err != nil || !decide.IsReturn(r, promotion.ReplacedCore) {
		return explain.Action{}, false
	}
	purpose := "No Freeze or window holds the previous stable revision " + promotion.Replaced + ". To go back to it"
	switch tool := r.Status.Workload.ManagedBy; {
	case tool.SyncsFromGit():
		return explain.Action{Note: purpose + ", restore its template in Git."}, true
	case tool == v1alpha1.ToolHelm:
		return explain.Action{Note: purpose + ", pick it from 'helm history' and run 'helm rollback'."}, true
	}
	return explain.Action{Purpose: purpose, Command: explain.SubjectOf(r).DecisionCommand("undo")}, true
}
