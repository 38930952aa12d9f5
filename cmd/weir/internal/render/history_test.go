package render

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestHistoryRows(t *testing.T) {
	at := func(minutes int) *metav1.Time {
		return &metav1.Time{Time: fixture.Noon.Add(time.Duration(minutes) * time.Minute)}
	}
	cases := map[string]struct {
		reason string
		entry  v1alpha1.HistoryEntry
		want   [][]string
	}{
		"Promoted": {
			reason: "a row shows when the release ended, how long it took and who approved it",
			entry: v1alpha1.HistoryEntry{
				Number: 7, Revision: "w7", Result: v1alpha1.ResultPromoted, StartTime: at(-90), EndTime: at(-30), Approvers: []string{"alice", "bob"},
			},
			want: [][]string{{"7", "w7", "Promoted", "30m ago", "60m", "alice, bob", ""}},
		},
		"NoTimes": {
			reason: "times that are not known stay empty",
			entry:  v1alpha1.HistoryEntry{Number: 1, Revision: "w1", Result: v1alpha1.ResultRolledBack, Message: "errors"},
			want:   [][]string{{"1", "w1", "RolledBack", "", "", "", "errors"}},
		},
		"Paragraph": {
			reason: "a long message wraps within its column",
			entry:  v1alpha1.HistoryEntry{Number: 1, Revision: "w1", Result: v1alpha1.ResultRolledBack, Message: "the analysis failed: " + paragraph},
			want: [][]string{
				{"1", "w1", "RolledBack", "", "", "", "the analysis failed: errors 8/742 (1.1%) against 7/6690 (0.10%) of stable: 10"},
				{"", "", "", "", "", "", "times as many, at least 1.4 times for certain, 1.25 times are tolerated. Both"},
				{"", "", "", "", "", "", "canary pods. Evidence 397:1, rolled back at 100:1. About 7 failed requests too"},
				{"", "", "", "", "", "", "many."},
			},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			row := explain.History([]v1alpha1.HistoryEntry{tc.entry}, fixture.Noon)[0]
			got := WrapRow(row[:len(row)-1], row[len(row)-1])
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want +got:\n%s", tc.reason, diff)
			}
		})
	}
}
