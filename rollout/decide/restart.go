package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// A restart is a change of the template that only sets a restart mark. It usually brings new
// configuration, so it is released in steps like any version. If it cannot be, because the template
// has failed or a tool has removed the mark, Weir replaces the stable pods itself.

// Restart is how far a requested restart of the stable pods has come.
type Restart struct {
	// Pod is a stable pod that is older than the request, or empty if none is left. One that is
	// not ready comes first.
	Pod      string
	PodReady bool
	// Ready is the number of stable pods that are ready and that nobody is taking away.
	Ready int32
	// Surge is the revision of the additional pod, or empty if there is none.
	Surge          string
	SurgeAvailable bool
}

// restartInterval is how often a restart is checked at first. No event tells of the additional pod
// or of a disruption budget.
const restartInterval = 2 * time.Second

// isRestart reports whether the template that failed has changed only in its restart marks.
func (d *decider) isRestart() bool {
	t := &d.in.Target
	return d.hasFailed() && t.Revision != d.st.Release.FailedRevision && t.Revision != d.st.Stable.Revision &&
		t.Core == d.st.Record.Core && d.held && t.UID == d.st.Workload.UID
}

// restartStable records a restart of the stable pods. The version that failed stays held.
func (d *decider) restartStable() {
	st := d.edit()
	st.Release.FailedRevision = d.in.Target.Revision
	d.sawTarget()
	if !d.in.Target.HasRestartMark {
		return // A tool has removed the mark of an earlier restart.
	}
	st.Release.RestartAt, st.Record.RestartDeferred = gate.Second(d.in.Now), false
	d.event(EventNormal, "Restarting", "Restart", fmt.Sprintf(
		"This change only restarts the version that was rolled back, so it stays held. Weir restarts the pods of stable revision %s instead. If a restart fixes the failed version, %s releases it again",
		st.Stable.Revision, words.Command("retry", d.reference())))
}

// noteRestart records, at the start of a release, a restart that the release is to deliver. before is
// the status of the previous release.
func (d *decider) noteRestart(before *v1alpha1.RolloutStatus) {
	t, st := &d.in.Target, d.st
	superseded := before.Release.Cause == v1alpha1.CauseSuperseded && t.Core == before.Record.Core
	if t.HasRestartMark && (superseded || t.Core == st.Record.StableCore) && (st.Release.RestartAt == nil || st.Record.RestartDeferred) {
		st.Release.RestartAt, st.Record.RestartDeferred = gate.Second(d.in.Now), true
	}
}

// resumeRestart takes over the restart that began a release which was reverted, for example by Flux,
// which removes what kubectl has written. One that an earlier release has failed to deliver stays deferred.
func (d *decider) resumeRestart() {
	if st := d.st; st.Release.RestartAt != nil && st.Record.RestartDeferred && !st.Release.RestartAt.Before(st.Release.StartTime) {
		st.Record.RestartDeferred = false
		d.event(EventNormal, "Restarting", "Restart", fmt.Sprintf(
			"The restart mark was removed before its release ended, so Weir restarts the pods of stable revision %s itself", st.Stable.Revision))
	}
}
