package decide

import (
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// addHistory adds the release's result to the front of the history.
func (d *draft) addHistory(result v1alpha1.ReleaseResult, message string) {
	message = d.withNotices(message)
	if d.keepsServing && result != v1alpha1.ResultPromoted {
		note := "; Weir kept the updated pods"
		if d.in.Rollout.Spec.OnFailure == v1alpha1.FailureHold {
			note = "; onFailure Hold kept the updated pods"
		}
		message = words.Clip(strings.TrimSuffix(message, "."), maxMessage-len(note)) + note
	}
	st := d.edit()
	entry := v1alpha1.HistoryEntry{
		Number:      st.Release.Number,
		Revision:    st.Canary.Revision,
		Tag:         words.Clip(d.tag(st.Canary.Revision), maxTag),
		Result:      result,
		Message:     words.Clip(message, maxMessage),
		StartTime:   st.Release.StartTime,
		EndTime:     gate.Second(d.in.Now),
		Approvers:   d.approvals.Everyone(),
		Cause:       st.Release.Cause,
		Core:        st.Record.Core,
		VersionHash: st.Record.VersionHash,
		ExpeditedBy: st.Release.ExpeditedBy,
		GoesBack:    st.Release.GoesBack,
		Revert:      st.Release.Revert,
		Held:        result == v1alpha1.ResultSuperseded && isBlamed(st.Release.Gates),

		SkippedApprovals: st.Release.SkippedApprovals,
	}
	if result != v1alpha1.ResultPromoted && entry.Core == st.Record.StableCore {
		entry.Core = "" // Only the restart has failed, not the stable version.
	}
	if result != v1alpha1.ResultPromoted && entry.VersionHash == d.stableVersion() {
		entry.VersionHash = "" // The same goes for a change of labels.
	}
	d.noteOutage(&entry)
	st.History = prepend(entry, st.History, maxHistory)
}

// newRelease resets the release status for the workload's template, with the next release number.
func (d *draft) newRelease() {
	t, st := &d.in.Target, d.edit()
	st.Canary = v1alpha1.RevisionStatus{Revision: t.Revision}
	st.Release = v1alpha1.ReleaseStatus{
		Number:        st.Release.Number + 1,
		Stage:         v1alpha1.StageIdle,
		StartTime:     gate.Second(d.in.Now),
		ChangeAuthor:  words.Clip(t.ChangeAuthor, 253),
		ChangedBy:     words.Clip(t.ChangedBy, 253),
		ReleaseChange: d.change(),
		RestartAt:     st.Release.RestartAt,
		Watch:         v1alpha1.WatchStatus{Degraded: d.stableFailure()},
	}
	st.Record.Core, st.Record.VersionHash, st.Workload.ManagedBy = t.Core, t.VersionHash, t.ManagedBy
	st.Analysis, st.Exposure = v1alpha1.AnalysisStatus{}, v1alpha1.ExposureStatus{}
	d.approvals = gate.Approvals{} // The Approvals in the input are for an earlier release.
}

// addUnreleasedHistory adds a history entry for a revision that became stable without a release.
func (d *draft) addUnreleasedHistory(s *podGroup, bypassed bool, message string) {
	d.newRelease()
	d.st.Release.Watch = v1alpha1.WatchStatus{} // That was about the former stable version.
	d.st.Canary.Revision, d.st.Record.Core, d.st.Record.VersionHash = s.Hash, s.Core, s.VersionHash
	d.addHistory(v1alpha1.ResultPromoted, message)
	d.st.History[0].Tag = "" // The images are those of the template, which may be newer.
	d.st.History[0].Bypassed, d.st.Canary = bypassed, v1alpha1.RevisionStatus{}
}

// change returns the workload's change description, clipped to fit the status.
func (d *draft) change() v1alpha1.ReleaseChange {
	t := &d.in.Target
	return v1alpha1.ReleaseChange{
		Change:       words.Clip(words.Line(t.Change.Change), maxChange),
		OtherChanges: words.Clip(words.Line(t.Change.OtherChanges), maxChange),
		SharedConfig: words.Clip(d.editedConfig(), maxChange),
		ChangeRef:    words.Clip(words.Line(t.Change.ChangeRef), maxChangeRef),
		Images:       t.Change.Images,
	}
}
