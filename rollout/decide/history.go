package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// remember puts the end of the release on record, newest first.
func (d *decider) remember(result v1alpha1.ReleaseResult, message string) {
	st := d.edit()
	entry := v1alpha1.HistoryEntry{
		Number:    st.Release.Number,
		Revision:  st.Canary.Revision,
		Result:    result,
		Message:   words.Clip(message, maxMessage),
		StartTime: st.Release.StartTime,
		EndTime:   gate.Second(d.in.Now),
		Approvers: d.approvals.Everyone(),
		Cause:     st.Release.Cause,
		Core:      st.Record.Core,
		Revert:    st.Release.Revert,

		SkippedApprovals: st.Release.SkippedApprovals,
	}
	if result != v1alpha1.ResultPromoted && entry.Core == st.Record.StableCore {
		entry.Core = "" // A restart of the stable version has failed, and not that version.
	}
	d.excuse(&entry)
	kept := min(len(st.History), maxHistory-1)
	st.History = append([]v1alpha1.HistoryEntry{entry}, st.History[:kept]...)
}

// number gives the workload's template the next release number.
func (d *decider) number() {
	t, st := &d.in.Target, d.edit()
	st.Canary = v1alpha1.RevisionStatus{Revision: t.Revision}
	st.Release = v1alpha1.ReleaseStatus{
		Number:        st.Release.Number + 1,
		Stage:         v1alpha1.StageIdle,
		StartTime:     gate.Second(d.in.Now),
		ChangeAuthor:  words.Clip(t.ChangeAuthor, 253),
		ChangedBy:     words.Clip(t.ChangedBy, 253),
		ReleaseChange: changeOf(t),
		RestartAt:     st.Release.RestartAt,
	}
	st.Record.Core, st.Workload.ManagedBy = t.Core, t.ManagedBy
	st.Analysis, st.Exposure = v1alpha1.AnalysisStatus{}, v1alpha1.ExposureStatus{}
	d.approvals = gate.Approvals{} // Those that were read are about an earlier release.
}

// rememberUnreleased records a set that has become stable without a release.
func (d *decider) rememberUnreleased(s *podGroup, bypassed bool, message string) {
	d.number()
	d.st.Canary.Revision, d.st.Record.Core = s.Hash, s.Core
	d.remember(v1alpha1.ResultPromoted, message)
	d.st.History[0].Bypassed, d.st.Canary = bypassed, v1alpha1.RevisionStatus{}
}

// maxHistory is the number of ends of releases that are kept, and maxMessage how long
// the message of each may be, as that of the release.
const (
	maxHistory = 10
	maxMessage = 2048
)
