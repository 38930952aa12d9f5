package people

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestMissedEnd(t *testing.T) {
	const rollback, next = "prod-eu: shop/pay has rolled back release 7. Reason: errors", "prod-eu: shop/pay has started release 8"
	failure := v1alpha1.HistoryEntry{Number: 7, Result: v1alpha1.ResultRolledBack, Cause: v1alpha1.CauseFailed, Message: "errors"}
	for name, tc := range map[string]struct {
		end                v1alpha1.HistoryEntry
		isTold, isReverted bool
		want               []string
	}{
		"Rollback":   {end: failure, want: []string{rollback, next}},
		"Told":       {end: failure, isTold: true, want: []string{next}},
		"Reverted":   {end: failure, isReverted: true, want: []string{rollback}},
		"Superseded": {end: v1alpha1.HistoryEntry{Number: 7, Result: v1alpha1.ResultSuperseded, Cause: v1alpha1.CauseSuperseded}, want: []string{next}},
		"Aborted": {
			end:        v1alpha1.HistoryEntry{Number: 7, Result: v1alpha1.ResultAborted, Cause: v1alpha1.CauseUserAbort, Message: "errors"},
			isReverted: true, want: []string{rollback},
		},
		"Promotion": {
			end:  v1alpha1.HistoryEntry{Number: 7, Result: v1alpha1.ResultPromoted, SkippedApprovals: []string{"leads"}},
			want: []string{"prod-eu: shop/pay has promoted release 7. Skipped approvals: leads.", next},
		},
	} {
		r := rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing)
		f := newSenderFixture(t, r)
		f.run(time.Minute)
		if tc.isTold {
			f.update(rolloutIn("pay", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, failed))
			f.run(time.Minute)
		}
		if r.Status.Release.Number++; tc.isReverted {
			r = rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle)
		}
		r.Status.History = []v1alpha1.HistoryEntry{tc.end}
		f.update(r)
		expect(t, name, tc.want, f.run(time.Hour))
	}
}
