package workload

import (
	"context"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Undo is a prepared return to the version before the latest promotion.
type Undo struct {
	// Revision is the version to return to. Digest identifies the template that it overwrites.
	Revision, Digest string
	Changes          []Change
	// Next says how Weir will release the version.
	Next string
	// Frozen says what the release would wait for, if anything. It can quote the author of a Freeze.
	Frozen string
	// Apply writes the template. It fails if the workload no longer has the template with Digest.
	Apply func(context.Context) error
}

// UndoWarning returns a warning if a tool manages r's workload, and otherwise "".
func UndoWarning(r *v1alpha1.Rollout) string {
	if tool := r.Status.Workload.ManagedBy; tool != "" {
		return fmt.Sprintf("%s still has the newer template, and may apply it again. Revert the change there, too.", tool)
	}
	return ""
}

// Undoable returns the promotion of the current stable version, ignoring restarts.
func Undoable(r *v1alpha1.Rollout) (*v1alpha1.HistoryEntry, error) {
	st := &r.Status
	if next := st.Next; next.Revision != "" {
		return nil, fmt.Errorf("the %s has the template of revision %s, which is %s and has no pods, so nothing was changed: %s withdraws it. To go back further, run undo after that",
			Kind(r), next.Revision, next.Reason, words.Command("abort", explain.Reference(r)+" --revert"))
	}
	if st.Release.Stage.UnderWay() || st.Release.Stage == v1alpha1.StageAborted {
		return nil, fmt.Errorf("the %s has the template of release %d, which is not promoted, so nothing was changed: %s goes back to the stable version",
			Kind(r), st.Release.Number, words.Command("abort", explain.Reference(r)+" --revert"))
	}
	i := slices.IndexFunc(st.History, func(h v1alpha1.HistoryEntry) bool {
		return h.Result == v1alpha1.ResultPromoted && (h.Replaced == "" || h.ReplacedCore != h.Core)
	})
	if i < 0 || st.History[i].Replaced == "" {
		return nil, fmt.Errorf("the history of %s names no version before the stable one: put the old template back by hand", r.Name)
	}
	return &st.History[i], nil
}
