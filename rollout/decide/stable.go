package decide

import (
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// RestoreTime is how long a restore from a backup may take to bring the rest of a workload's objects.
const RestoreTime = 5 * time.Minute

// awaitsNewStable is the wait after the stable version has changed, which changes the names of templates.
const awaitsNewStable = "a fresh read, because the stable version has changed"

// ensureKnown records a workload that the status does not know yet, and reports whether the pass may go on.
// If Weir has paused it before, it comes from a backup or from an earlier Rollout. It then stays held
// for the version that it runs, whether or not the pods of that one are ready.
func (d *decider) ensureKnown() bool {
	t := &d.in.Target
	if t.UID == d.st.Workload.UID {
		return true
	}
	held, s := t.isHeld(), d.heldStable()
	if held && !d.in.Fresh {
		d.needLive = true
		return d.await(WaitLiveRead, "live reads")
	}
	// If all its sets are empty, the Deployment controller has yet to scale one up.
	if held && s == nil && (!d.observed || slices.ContainsFunc(d.in.Sets, func(s Set) bool { return s.Owner == OwnerTarget })) {
		return d.await(WaitWorkload, awaitsObservation)
	}
	if until := t.Created.Add(RestoreTime); held && s == nil && d.in.Now.Before(until) {
		d.wake(until)
		return d.await(WaitFirst, "the ReplicaSets of the workload, which was created with a pause of Weir's, to be restored")
	}
	// What was known is of another object of the same name.
	d.edit().Workload = v1alpha1.WorkloadStatus{UID: t.UID}
	d.callStable(v1alpha1.RevisionStatus{})
	if held && s != nil {
		d.follow(s)
		d.st.Record.Asleep = s.Available == 0
		return d.await(WaitWorkload, awaitsNewStable)
	}
	return true
}

// isHeld reports whether Weir has paused the workload.
func (t *Target) isHeld() bool {
	return t.Paused && (t.PausedBy == v1alpha1.PausedByWeir || t.PausedBy == v1alpha1.PausedByRollback)
}

// awaitRestored lets the stable pods of a restored workload start before its first release does, which
// would otherwise serve in their place. It reports whether the release may start.
func (d *decider) awaitRestored() bool {
	until := d.in.Target.Created.Add(RestoreTime)
	if !d.st.Record.Asleep || d.st.Release.Number > 0 || !d.isStableDown() || !d.in.Now.Before(until) {
		return true
	}
	d.wake(until)
	d.holdServices()
	return d.await(WaitFirst, "the restored pods of the stable version to start")
}

// heldStable returns the set that a held workload ran before its template changed, or nil. It prefers
// one of another template, then one that serves, and then the oldest; at zero replicas the newest.
func (d *decider) heldStable() *Set {
	t := &d.in.Target
	rank := func(s *Set) int {
		rank := min(int(s.Available), 1)
		if s.Revision != t.Revision {
			rank += 2
		}
		return rank
	}
	var found *Set
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if s.Owner != OwnerTarget || s.Size == 0 && (d.active > 0 || t.Replicas > 0) {
			continue
		}
		if found == nil || rank(s) > rank(found) || rank(s) == rank(found) && s.Created.Before(found.Created) == (d.active > 0) {
			found = s
		}
	}
	return found
}

// returnToStable ends a rolling update that the workload began without Weir and that was held midway.
// The stable version gets the pods back, and the template is released afterwards.
func (d *decider) returnToStable() {
	switch {
	case !d.in.Fresh:
		d.needLive = true
	case d.isPausedByOthers():
		d.await(WaitPaused, d.resumeText())
		return
	case d.stable.Available == 0 && busiest(d.in.Sets) != nil:
		d.follow(busiest(d.in.Sets)) // Its pods are all that serves.
	default:
		d.shrinkSmallest()
	}
	d.await(WaitWorkload, "the workload to return to one version after an interrupted rolling update")
}

// follow records a set that the workload runs as stable. Unless it is the first, it has got there
// without a release, and the history says so.
func (d *decider) follow(s *Set) {
	before, core, st := d.st.Stable.Revision, d.st.Record.StableCore, d.edit()
	failed := s.Revision != "" && (s.Revision == st.Release.FailedRevision || s.Revision == d.in.Target.Revision && d.hasFailed())
	changed := before != "" || st.Record.StableCore != "" && s.Core != st.Record.StableCore
	d.callStable(v1alpha1.RevisionStatus{Revision: s.Hash, Replicas: s.Size, AvailableReplicas: s.Available, FailedBefore: failed})
	st.Record.StableCore = s.Core
	switch {
	case !changed:
		d.event(EventNormal, "StableFound", "Observe", fmt.Sprintf("Revision %s is the stable version", s.Hash))
	case before != "" && d.in.Target.Replicas == 0:
		d.rememberUnreleased(s, false, "promoted at once, since the workload was scaled to zero")
	default:
		how := "it was not held"
		if before == "" {
			how = "the workload or its stable ReplicaSet was deleted, so there was no version to keep"
		}
		if past := d.pastFailure(); failed && past != nil {
			how += fmt.Sprintf("; it was rolled back before (release %d: %s)", past.Number, words.Clip(past.Message, words.MaxNote/2))
		}
		d.rememberUnreleased(s, true, "rolled out without its gates: "+how)
		d.event(EventWarning, "HoldBypassed", "Follow", fmt.Sprintf("The workload went to revision %s without a release: %s", s.Hash, how))
	}
	if changed && before != "" {
		st.History[0].Replaced, st.History[0].ReplacedCore = before, core
	}
	if failed {
		d.event(EventWarning, "KnownBad", "Observe", d.knownBadText())
	}
	d.rename(s)
	d.sawTarget()
}

// knownBadText says that the version which serves was rolled back once, and why.
func (d *decider) knownBadText() string {
	why := ""
	for i := range d.st.History {
		h := &d.st.History[i]
		if h.Result != v1alpha1.ResultPromoted && (h.Core == d.st.Record.StableCore || h.Revision == d.st.Release.FailedRevision) {
			why = fmt.Sprintf(" (release %d: %s)", h.Number, words.Clip(h.Message, words.MaxNote/2))
			break
		}
	}
	return fmt.Sprintf("Revision %s is serving although it was rolled back before%s. There is no other version to run. Push a fix or the last good version; Weir releases it in steps",
		d.st.Stable.Revision, why)
}

// rename calls the template of a set that has become stable by its new name, for
// the rest of the pass.
func (d *decider) rename(s *Set) {
	if d.in.Target.Revision == s.Revision {
		d.in.Target.Revision = s.Hash
	}
}
