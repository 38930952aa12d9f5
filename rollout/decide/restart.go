package decide

import (
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// A restart often brings new configuration, so it is released in steps if the template is otherwise the stable one.
// If that would mean a wait for another version, or if the stable pods fail meanwhile, Weir replaces them itself.
// It also does on request.

// Restart is the progress of a requested restart of the stable pods.
type Restart struct {
	// IsCanary is true if Pod, PodReady and Ready describe the canary, because all stable pods are replaced.
	IsCanary bool
	// Pod names a stable pod older than the request, unready pods first. It is empty if none is left.
	Pod      string
	PodReady bool
	// Ready is the number of stable pods that are ready and not terminating.
	Ready int32
	// Surge is the revision of the additional pod, or empty if there is none.
	Surge          string
	SurgeAvailable bool
	// SurgeFailure is why that pod or a replacement cannot start, or empty.
	SurgeFailure string
}

// restartInterval is the initial poll interval. Surge pods are not watched.
const restartInterval = 2 * time.Second

// mayRestart reports whether the workload has stable pods that are Weir's to replace.
func (o *observation) mayRestart() bool {
	isOwn := o.isManaged() && (!o.stateful || o.mayHold())
	return isOwn && o.in.Target.UID == o.st.Workload.UID && o.st.Stable.Revision != ""
}

// releasesRestart reports whether the latest release delivers a restart.
func (o *observation) releasesRestart() bool {
	r := &o.st.Release
	return r.RestartAt != nil && o.st.Record.RestartDeferred && !r.RestartAt.Before(r.StartTime)
}

// isRestartInSteps reports whether the latest release delivers a restart, and has not failed.
func (o *observation) isRestartInSteps() bool {
	cause := o.st.Release.Cause
	return o.releasesRestart() && (cause == "" || cause == v1alpha1.CauseSuperseded)
}

// followRestart has the stable pods replaced if a restart would otherwise wait for another version.
func (d *draft) followRestart() {
	if !d.in.Fresh || !d.mayRestart() {
		return
	}
	t := &d.in.Target
	if d.hasNewRequest() {
		d.edit().Record.RestartRequest = t.RestartRequest
		if !d.in.IsPruned { // Otherwise the request would stay new forever.
			d.restartStable(d.in.Now, "A restart was requested")
		}
	}
	switch {
	case !d.isTemplateRead(), d.mayRoll, d.isPlainRestart():
	case d.hasNewMark() && !d.isHandledBefore() && !d.isReloadOfPush():
		why := "A restart does not wait for the gates of another version"
		if d.hasFailed() {
			why = "The restart is of a version that stays held until " + words.Command("retry", d.reference())
		}
		d.restartStable(d.in.Now, why)
		d.recordGeneration()
	case d.isRestartInSteps() && t.version() != d.stableVersion() && d.queued() == "" && !d.isReloadBeforePush():
		d.restartStable(d.st.Release.RestartAt.Time, "Another version has taken the place of the restart's release")
	}
}

// restartStable has the pods replaced that existed at asked, even if they serve. It keeps a later time from another clock.
func (d *draft) restartStable(asked time.Time, why string) {
	st := d.edit()
	if at := gate.Second(asked.Add(time.Second)); !at.Before(st.Release.RestartAt) { // Pods have their times in whole seconds.
		st.Release.RestartAt = at
	}
	st.Record.RestartDeferred, st.Record.RestartSince = false, nil
	text := fmt.Sprintf("%s, so Weir restarts the pods of stable revision %s itself", why, d.st.Stable.Revision)
	if shared := d.editedConfig(); shared != "" {
		d.event(EventWarning, "Restarting", "Restart", text+". They get the content of "+shared+", which a newer push has edited")
		return
	}
	d.event(EventNormal, "Restarting", "Restart", text)
}

// noteRestart records that a new release delivers a restart.
func (d *draft) noteRestart() {
	t, st := &d.in.Target, d.st
	isPending := st.Release.RestartAt != nil && !st.Record.RestartDeferred
	switch {
	case t.version() != d.stableVersion():
	case isPending: // The pods that it has replaced would miss a newer mark.
		if d.hasNewMark() && st.Record.RestartSince == nil {
			st.Release.RestartAt = gate.Second(d.in.Now.Add(time.Second))
		}
	case d.hasNewMark(), st.Record.RestartDeferred && addsMark(t.RestartMarks, d.stable.orEmpty().RestartMarks):
		st.Release.RestartAt, st.Record.RestartDeferred, st.Record.RestartSince = gate.Second(d.in.Now), true, nil
	}
}

// awaitRestartTime reports whether the canary may get its first pods. Before that time, the restart would replace them.
func (d *decider) awaitRestartTime() bool {
	at := d.st.Release.RestartAt
	return at == nil || d.canary.wantsPods() || d.awaitTime(at.Time) || d.await(WaitPods, "the restart to begin")
}

// resumeRestart takes over a restart whose release was reverted, for example because Flux removed
// kubectl's annotation. A restart left over from an earlier release stays deferred.
func (d *draft) resumeRestart() {
	if d.releasesRestart() {
		d.restartStable(d.st.Release.RestartAt.Time, "The restart mark was removed before its release ended")
	}
}

func (d *draft) endRestart() {
	st := d.edit()
	st.Release.RestartAt, st.Record.RestartDeferred, st.Record.RestartSince = nil, false, nil
}

// NeedsRestart reports whether the restart in a status has yet to replace a stable pod. started is when the
// pod last started a container.
func NeedsRestart(status *v1alpha1.RolloutStatus, created, started time.Time) bool {
	at, since := status.Release.RestartAt, status.Record.RestartSince
	return at != nil && created.Before(at.Time) && (since == nil || !started.Before(since.Time))
}

func (r *Restart) isPodDown() bool { return r.Pod != "" && !r.PodReady }

// RestartRequest returns a value for the annotation weir.dev/restart-request. It names the Rollout's UID, so that a
// reinstall or a restore does not repeat the restart, and a time after that of the last request, so that
// 'kubectl rollout undo' does not by bringing back an old annotation.
func RestartRequest(rollout *v1alpha1.Rollout, now time.Time) string {
	if last := requestTime(rollout, rollout.Status.Record.RestartRequest); !now.After(last) {
		now = last.Add(time.Nanosecond)
	}
	return string(rollout.UID) + "/" + now.UTC().Format(time.RFC3339Nano)
}

// requestTime returns the time of a request, or zero if it is malformed or for another Rollout.
func requestTime(rollout *v1alpha1.Rollout, request string) time.Time {
	text, isOwn := strings.CutPrefix(request, string(rollout.UID)+"/")
	if !isOwn || len(request) > maxRestartRequest {
		return time.Time{}
	}
	at, _ := time.Parse(time.RFC3339Nano, text)
	return at
}

// hasNewRequest reports whether the workload has a request for a restart that Weir can act on, and has not yet.
func (o *observation) hasNewRequest() bool {
	request, last := o.in.Target.RestartRequest, o.st.Record.RestartRequest
	return request != last && requestTime(o.in.Rollout, request).After(requestTime(o.in.Rollout, last)) && o.mayRestart()
}
