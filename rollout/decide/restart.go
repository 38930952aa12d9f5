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
		t.Core == d.st.Record.Core && t.Paused && t.UID == d.st.Workload.UID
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

// ensureRestarted replaces the stable pods that are older than a requested restart. It replaces one
// that serves only while all others are available, and an additional one unless the workload can spare it.
func (d *decider) ensureRestarted() {
	r, s, at := &d.in.Restart, d.stable, d.st.Release.RestartAt
	held := d.takenOut || d.deleting || d.stage == v1alpha1.StagePromoting || d.stage == v1alpha1.StageAdopting
	deferred := held || d.st.Record.RestartDeferred
	if !d.in.Fresh {
		if !deferred || s == nil || s.Available < s.Size {
			d.needLive = d.needLive || d.st == d.old && len(d.effects) == 0
		}
		return
	}
	if !deferred {
		d.wake(d.in.Now.Add(min(max(restartInterval, d.in.Now.Sub(at.Time)/20), problemInterval)))
	}
	if !at.Equal(d.old.Release.RestartAt) || d.st.Stable.Revision != d.old.Stable.Revision {
		return // The pods were read for another record.
	}
	full := s != nil && min(s.Available, r.Ready) >= s.Size
	switch {
	case r.Surge != "" && (deferred || s == nil || r.Surge != s.Hash || r.Pod == "" && full):
		d.do(Effect{Kind: EffectDeleteSurge, Why: "the restart needs no additional pod"})
	case s == nil || r.Pod == "":
		if r.Surge == "" {
			st := d.edit()
			st.Release.RestartAt, st.Record.RestartDeferred = nil, false
		}
	case !held:
		d.replacePod(full, deferred)
	}
}

// replacePod takes the next step toward replacing an old stable pod. full is true if all stable pods
// are available. If deferred is true, pods that serve stay.
func (d *decider) replacePod(full, deferred bool) {
	r, s, spare := &d.in.Restart, d.stable, d.in.Target.MaxUnavailable > 0
	switch at := d.st.Release.RestartAt; {
	case s.Available == 0 && s.Restarted.Before(at.Time):
		d.do(Effect{Kind: EffectRestart, Name: s.Name, Revision: s.Hash, Why: "no stable pod serves"})
	case !r.PodReady || full && !deferred && (r.SurgeAvailable || spare):
		d.do(Effect{Kind: EffectEvict, Name: r.Pod, Revision: s.Hash, Why: "it is older than the restart"})
	case !deferred && !spare && r.Surge == "":
		d.do(Effect{Kind: EffectCreateSurge, Name: s.Name, Revision: s.Hash, Why: "the restart must not take capacity away"})
	}
}
