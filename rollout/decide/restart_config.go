package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Pods that start while a newer template shares a ConfigMap or a Secret with stable get that version's content.
// They are restarted if the template is reverted.

// configLead is how long before its template a push may have changed a ConfigMap or a Secret.
const configLead = time.Minute

// configLag is how long after a revert a new pod still counts as old. Its times come from other clocks.
const configLag = 5 * time.Second

// recordSharedConfig records since when pods may have started with the configuration of a newer template.
func (d *draft) recordSharedConfig() {
	t := &d.in.Target
	if t.ConfigSharedSince.IsZero() || d.in.Config.IsIsolated || t.Revision == d.st.Stable.Revision {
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
func (d *draft) inheritConfig(before *v1alpha1.RolloutStatus) {
	switch t, c := &d.in.Target, d.canary; {
	case !c.wantsPods() || c.Created.IsZero():
	case before.Canary.Revision == t.Revision:
		d.st.Release.QueuedConfigSince = before.Release.QueuedConfigSince
	case !t.ConfigSharedSince.IsZero() && !d.in.Config.IsIsolated:
		d.st.Release.QueuedConfigSince = gate.Second(c.Created)
	}
}

// replaceExposedPods has the stable pods replaced that refer to a ConfigMap which now has another version's content,
// or is gone. New pods get their version's copy.
func (d *draft) replaceExposedPods() {
	upTo := d.in.Config.ReplaceUpTo
	isRestarting := d.st.Release.RestartAt != nil && (!d.st.Record.RestartDeferred || d.stage.UnderWay())
	if upTo.IsZero() || isRestarting || d.deleting || !d.mayRestart() || d.st.Stable.Revision != d.old.Stable.Revision {
		return
	}

	d.restartStable(upTo, "Running pods refer to ConfigMaps that no longer have their version's content")
}

// followConfig has such pods replaced when the template returns to stable, as a revert would without Weir.
func (d *draft) followConfig() {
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
