package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// A restart is a template change that only sets a restart annotation. It usually brings new
// configuration, so it is released in steps. If the template has failed or a tool has removed the
// annotation, Weir replaces the stable pods itself.

// Restart is the progress of a requested restart of the stable pods.
type Restart struct {
	// Pod names a stable pod older than the request, unready pods first. It is empty if none is left.
	Pod      string
	PodReady bool
	// Ready is the number of stable pods that are ready and not terminating.
	Ready int32
	// Surge is the revision of the additional pod, or empty if there is none.
	Surge          string
	SurgeAvailable bool
}

// restartInterval is the initial poll interval. Surge pods and disruption budgets are not watched.
const restartInterval = 2 * time.Second

// isRestart reports whether the failed template has changed only in its restart annotations.
func (d *decider) isRestart() bool {
	t := &d.in.Target
	return d.hasFailed() && t.Revision != d.st.Release.FailedRevision && t.Revision != d.st.Stable.Revision &&
		t.Revision != PendingRevision && t.Core == d.st.Record.Core && d.held && t.UID == d.st.Workload.UID
}

// restartStable records a restart of the stable pods. The version that failed stays held.
func (d *decider) restartStable() {
	st := d.edit()
	st.Release.FailedRevision = d.in.Target.Revision
	d.recordGeneration()
	if !d.in.Target.HasRestartMark {
		return // A tool has removed the mark of an earlier restart.
	}
	st.Release.RestartAt, st.Record.RestartDeferred, st.Record.RestartSince = gate.Second(d.in.Now), false, nil
	d.event(EventNormal, "Restarting", "Restart", fmt.Sprintf(
		"This change only restarts the version that was rolled back, so it stays held. Weir restarts the pods of stable revision %s instead. If a restart fixes the failed version, %s releases it again",
		st.Stable.Revision, words.Command("retry", d.reference())))
}

// noteRestart records that a new release delivers a restart. before is the previous release's status.
func (d *decider) noteRestart(before *v1alpha1.RolloutStatus) {
	t, st := &d.in.Target, d.st
	superseded := before.Release.Cause == v1alpha1.CauseSuperseded && t.Core == before.Record.Core
	if t.HasRestartMark && (superseded || t.Core == st.Record.StableCore) && (st.Release.RestartAt == nil || st.Record.RestartDeferred) {
		st.Release.RestartAt, st.Record.RestartDeferred, st.Record.RestartSince = gate.Second(d.in.Now), true, nil
	}
}

// resumeRestart takes over a restart whose release was reverted, for example because Flux removed
// kubectl's annotation. A restart left over from an earlier release stays deferred.
func (d *decider) resumeRestart() {
	if st := d.st; st.Release.RestartAt != nil && st.Record.RestartDeferred && !st.Release.RestartAt.Before(st.Release.StartTime) {
		st.Record.RestartDeferred = false
		d.event(EventNormal, "Restarting", "Restart", fmt.Sprintf(
			"The restart mark was removed before its release ended, so Weir restarts the pods of stable revision %s itself", st.Stable.Revision))
	}
}

func (d *decider) endRestart() {
	st := d.edit()
	st.Release.RestartAt, st.Record.RestartDeferred, st.Record.RestartSince = nil, false, nil
}

// NeedsRestart reports whether the restart in a status has yet to replace a stable pod. started is when the
// pod last started a container.
func NeedsRestart(status *v1alpha1.RolloutStatus, created, started time.Time) bool {
	at, since := status.Release.RestartAt, status.Record.RestartSince
	return at != nil && created.Before(at.Time) && (since == nil || !started.Before(since.Time))
}

// configLead is how long before its template a push may have changed a ConfigMap or a Secret.
const configLead = time.Minute

// configLag is how long after a revert a new pod still counts as old. Its times come from other clocks.
const configLag = 5 * time.Second

// recordSharedConfig records since when pods may have started with the configuration of a newer template.
func (d *decider) recordSharedConfig() {
	t := &d.in.Target
	if t.ConfigSharedSince.IsZero() || t.Revision == d.st.Stable.Revision {
		return
	}
	since := gate.Second(t.ConfigSharedSince.Add(-configLead))
	if d.st.Record.ConfigSharedSince == nil {
		d.edit().Record.ConfigSharedSince = since
	}
	if d.st.Release.QueuedConfigSince == nil && d.queued() != "" {
		d.edit().Release.QueuedConfigSince = since
	}
}

// inheritConfig records that a release begins with pods of an earlier one, which may have started with the
// configuration of any push in between. before is the previous release's status.
func (d *decider) inheritConfig(before *v1alpha1.RolloutStatus) {
	switch t, c := &d.in.Target, d.canary; {
	case c == nil || c.Size == 0 || c.Created.IsZero():
	case before.Canary.Revision == t.Revision:
		d.st.Release.QueuedConfigSince = before.Release.QueuedConfigSince
	case !t.ConfigSharedSince.IsZero():
		d.st.Release.QueuedConfigSince = gate.Second(c.Created)
	}
}

// followConfig has such pods replaced when the template returns to stable, as a revert would without Weir.
func (d *decider) followConfig() {
	if d.st.Stable.Revision != d.old.Stable.Revision { // The canary's pods have replaced all others.
		d.st.Record.ConfigSharedSince, d.st.Release.QueuedConfigSince = d.st.Release.QueuedConfigSince, nil
	}
	t, since := &d.in.Target, d.st.Record.ConfigSharedSince
	switch {
	case t.Revision != d.st.Stable.Revision:
		if len(d.in.Problems) > 0 { // Otherwise the push causes a status update.
			d.recordSharedConfig()
		}
	case since == nil, d.stage == v1alpha1.StageAdopting:
	case !d.st.Record.RestartDeferred || !d.stage.UnderWay(): // Otherwise resumeRestart comes first.
		st := d.edit()
		if st.Release.RestartAt == nil || st.Record.RestartDeferred {
			st.Record.RestartSince = since // A restart in progress covers these pods already.
		}
		st.Release.RestartAt, st.Record.RestartDeferred, st.Record.ConfigSharedSince = gate.Second(d.in.Now.Add(configLag)), false, nil
		d.wake(st.Release.RestartAt.Time)
		d.event(EventNormal, "Restarting", "Restart", fmt.Sprintf(
			"The reverted version shared a ConfigMap or a Secret with stable revision %s, so Weir replaces any pod that has started since %s",
			st.Stable.Revision, words.Clock(since.Time)))
	}
}
