package decide

import (
	"cmp"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// RestoreTime is how long a restore from a backup may take to bring the rest of a workload's objects.
const RestoreTime = 5 * time.Minute

// The messages of waits for the stable version. A change of that version also changes the names of revisions.
const (
	awaitsNewStable    = "a fresh read, because the stable version has changed"
	awaitsRestoredPods = "the restored pods of the stable version to start"
)

// awaitRestored reports whether a release may start. After a restore, the stable pods get time to start
// first, because the canary would otherwise become the fallback.
func (d *decider) awaitRestored() bool {
	mayStart := d.st.Record.Asleep && d.st.Release.Number == 0 && d.in.Config.StableTrouble == ""
	if !mayStart || !d.isStableDown() || d.awaitTime(d.in.Target.Created.Add(RestoreTime)) {
		return true
	}
	d.keepServicesOnStable()
	return d.await(WaitFirst, awaitsRestoredPods)
}

// acceptAsStable records s as stable without a release. Unless s is the first, it adds a history entry.
func (d *decider) acceptAsStable(s *podGroup) {
	before, core, hash, st := d.st.Stable.Revision, d.st.Record.StableCore, d.stable.orEmpty().VersionHash, d.edit()
	failed := s.Revision != "" && (s.Revision == st.Release.FailedRevision || s.Revision == d.in.Target.Revision && d.hasFailed())
	changed := before != "" || st.Record.StableCore != "" && s.Core != st.Record.StableCore
	pruned := d.stateful && d.stable == nil
	d.setStable(v1alpha1.RevisionStatus{Revision: s.Hash, Replicas: s.Size, AvailableReplicas: s.Available, FailedBefore: failed})
	st.Record.StableCore = s.Core
	switch {
	case !changed:
		d.event(EventNormal, "StableFound", "Observe", fmt.Sprintf("Revision %s is the stable version", s.Hash))
	case before != "" && d.in.Target.Replicas == 0 && !d.stateful:
		d.addUnreleasedHistory(s, false, "promoted at once, since the workload was scaled to zero")
	default:
		how := "it was not held"
		switch {
		case before == "", pruned:
			how = "the workload or its stable " + d.byKind("ReplicaSet", "ControllerRevision") + " was deleted, so there was no version to keep"
		case d.in.Target.Replicas == 0:
			how = "a StatefulSet without pods takes its newest template"
		}
		if past := d.pastFailure(); failed && past != nil {
			how += fmt.Sprintf("; it was rolled back before (release %d: %s)", past.Number, words.Clip(past.Message, words.MaxNote/2))
		}
		d.addUnreleasedHistory(s, true, "rolled out without its gates: "+how)
		d.event(EventWarning, "HoldBypassed", "Follow", fmt.Sprintf("The workload went to revision %s without a release: %s", s.Hash, how))
	}
	if changed && before != "" {
		st.History[0].Replaced, st.History[0].ReplacedCore, st.History[0].ReplacedVersionHash = before, core, hash
	}
	if failed {
		d.event(EventWarning, "KnownBad", "Observe", d.describeKnownBad().Message)
	}
	d.rename(s)
	d.recordGeneration()
}

func (o *observation) describeKnownBad() (r report) {
	r.summary = o.title(o.st.Stable.Revision) + " is serving although it was rolled back before"
	r.Message = r.summary
	isFailed := func(h v1alpha1.HistoryEntry) bool {
		return h.Result != v1alpha1.ResultPromoted && (h.Core == o.st.Record.StableCore || h.Revision == o.st.Release.FailedRevision)
	}
	if h := find(o.st.History, isFailed); h.Result != "" {
		why := fmt.Sprintf("release %d: %s", h.Number, words.Clip(h.Message, words.MaxNote/2))
		r.Message += " (" + why + ")"
		r.explain("That was in " + why)
	}
	r.add("There is no other version to run")
	r.advise("Push a fix or the last good version; Weir releases it in steps")
	return r
}

// rename updates the template's revision name for the rest of the decision, now that s is stable.
func (d *draft) rename(s *podGroup) {
	if d.in.Target.Revision == s.Revision {
		d.in.Target.Revision = s.Hash
	}
}

// checkStablePods finds out why stable lacks pods. The cause triggers no watch event, so it polls with live
// reads. It limits their rate, because large workloads always have some pods starting.
func (d *decider) checkStablePods() {
	s, interval := d.stable, checkInterval
	isAwaited := d.hasOtherTemplate() || d.isStableTooSmall(cmp.Or(d.fallbackGroup(), d.lastServer()))
	if s.Size == 0 || d.stage == v1alpha1.StageAdopting && !d.held || d.unmanaged || !isAwaited {
		if s.Size == 0 && d.st.Stable.Trouble != "" && !d.in.Fresh {
			d.prefersLive = true // Only live reads clear it.
		}
		return // Weir watches stable only while another revision is held, or serves for it.
	}
	if s.Available < s.Size && !d.awaitRoomForStable() {
		d.trouble = cmp.Or(d.in.Config.StableTrouble, s.Stuck)
	}
	if s.Starting && fewOf*(s.Size-s.Available) >= s.Size {
		interval = startInterval
	}
	if d.in.Fresh && s.Starting {
		d.wake(d.in.Now.Add(interval))
	}
	if !d.in.Fresh && (!s.lacksPods() || d.awaitTime(s.LookedAt.Add(interval))) {
		d.prefersLive = true
	}
}

const (
	// Missing stable pods are polled at checkInterval, or at startInterval if 1 in fewOf or more are starting.
	checkInterval = time.Minute
	startInterval = 5 * time.Second
	fewOf         = 10
)
