package inspect

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestUndoable(t *testing.T) {
	promotion := v1alpha1.HistoryEntry{Result: v1alpha1.ResultPromoted, Core: "b", Replaced: "old", ReplacedCore: "a"}
	restart := v1alpha1.HistoryEntry{Result: v1alpha1.ResultPromoted, Core: "b", Replaced: "unrestarted", ReplacedCore: "b"}
	failure, unrecorded := v1alpha1.HistoryEntry{Result: v1alpha1.ResultRolledBack}, v1alpha1.HistoryEntry{Result: v1alpha1.ResultPromoted}
	for name, tc := range map[string]struct {
		stage      v1alpha1.Stage
		history    []v1alpha1.HistoryEntry
		next       string
		reversible bool
		tool       v1alpha1.Tool
		// want is the revision, or a part of the error.
		want string
	}{
		"the latest promotion":             {history: []v1alpha1.HistoryEntry{promotion}, want: "old"},
		"before a restart and a rollback":  {history: []v1alpha1.HistoryEntry{failure, restart, promotion}, want: "old"},
		"never further back than the last": {history: []v1alpha1.HistoryEntry{unrecorded, promotion}, want: "names no version"},
		"while a failed version is held":   {stage: v1alpha1.StageAborted, history: []v1alpha1.HistoryEntry{failure, promotion}, want: "abort web --revert"},
		"a failure may have been an undo":  {stage: v1alpha1.StageAborted, history: []v1alpha1.HistoryEntry{failure, promotion}, want: "retry web"},
		"behind a frozen push":             {next: "new", history: []v1alpha1.HistoryEntry{promotion}, want: "old"},
		"behind a frozen fix":              {next: "new", stage: v1alpha1.StageAborted, history: []v1alpha1.HistoryEntry{failure, promotion}, want: "old"},
		"too late for an abort":            {stage: v1alpha1.StageAdopting, history: []v1alpha1.HistoryEntry{promotion}, want: "run undo again"},
		"while a promotion waits":          {stage: v1alpha1.StageAdopting, reversible: true, want: "abort web --revert"},
		"during a release":                 {stage: v1alpha1.StageProgressing, history: []v1alpha1.HistoryEntry{promotion}, want: "abort web --revert"},
		"during a release from Git":        {stage: v1alpha1.StageProgressing, tool: v1alpha1.ToolFlux, want: "abort web', and then revert the change in Git"},
		"after a failure from Git":         {stage: v1alpha1.StageAborted, tool: v1alpha1.ToolArgoCD, want: "so revert the change in Git"},
	} {
		r := &v1alpha1.Rollout{}
		r.Name, r.Status.Release.Stage, r.Status.History, r.Status.Next.Revision = "web", tc.stage, tc.history, tc.next
		r.Status.Release.Reversible, r.Status.Workload.ManagedBy = tc.reversible, tc.tool
		if got, err := Undoable(r); err == nil && got.Replaced != tc.want || err != nil && (tc.want == "old" || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: got %+v and error %v, want %s", name, got, err, tc.want)
		}
	}
}
