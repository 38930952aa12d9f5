package cli

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestAfterUndo(t *testing.T) {
	now := metav1.Now()
	promotion := v1alpha1.HistoryEntry{Number: 3, Result: v1alpha1.ResultPromoted, Core: "b", Replaced: "old", ReplacedCore: "a", EndTime: &now}
	bypass := v1alpha1.HistoryEntry{Number: 2, Result: v1alpha1.ResultPromoted, Core: "a", Bypassed: true}
	failure := v1alpha1.HistoryEntry{Number: 1, Result: v1alpha1.ResultRolledBack, Core: "a", Cause: v1alpha1.CauseFailed}
	for name, tc := range map[string]struct {
		earlier        []v1alpha1.HistoryEntry
		later          time.Duration
		paused, revert bool
		want           string
	}{
		"stable lately":                       {want: "all traffic"},
		"stable long ago":                     {later: 2 * time.Hour, want: "promote web"},
		"taken away by a revert":              {revert: true, want: "a revert took it away"},
		"paused":                              {paused: true, want: "resume web"},
		"failed, and then stable by a bypass": {earlier: []v1alpha1.HistoryEntry{bypass, failure}, want: "retry web"},
	} {
		r := &v1alpha1.Rollout{}
		r.Name, r.Spec.Paused, r.Spec.Expedite = "web", tc.paused, &v1alpha1.Expedite{RevertsWithin: "1h"}
		promotion.Revert = tc.revert
		r.Status.History = append([]v1alpha1.HistoryEntry{promotion}, tc.earlier...)
		if got := afterUndo(r, &promotion, now.Add(tc.later)); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q in it", name, got, tc.want)
		}
	}
}
