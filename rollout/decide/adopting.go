package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// planAdopting makes the canary's pods the workload's own. First the user's Services turn to
// them, then the routes are the user's again, and only then the workload adopts. From 100 percent
// on nobody meets the older version, so the Services take all pods of the workload when the older
// ones have ended; or at once, if the workload goes to another template: traffic follows pods then.
func (d *decider) planAdopting() {
	t, canary := &d.in.Target, d.st.Canary.Revision
	if t.UID != d.st.Workload.UID {
		d.finishAdopting(nil)
		return
	}
	if d.canary == nil && d.rolled == nil && !d.in.Fresh {
		d.needLive = true // Caches have no empty sets.
		d.await(WaitLiveRead, "live reads")
		return
	}
	d.ensureFinalizer()
	if v := d.in.Preview; v != nil && v.Revision != "" && (v.Revision != canary || d.handedOver && (d.rolled != nil || !d.endsWithCanary())) {
		// A promotion that does not take its way may leave other pods than the canary's.
		d.widenPreview()
	}
	if d.handedOver {
		d.completeHandover()
	} else {
		d.handOver()
	}
}

// handOver brings the canary and the traffic to where the workload can adopt,
// and hands over.
func (d *decider) handOver() {
	if t := &d.in.Target; d.queued() != "" && !t.Paused {
		d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "a new template came during the handover"})
		d.await(WaitHandOver, "the newest template to be held")
		return
	}
	if c := d.canary; c != nil && c.Available == 0 && d.in.Target.Replicas > 0 && d.stableAvailable > 0 && !d.giveBackTraffic() {
		return // Until its pods are back, those of stable serve.
	}
	if len(d.in.Problems) > 0 {
		d.await(WaitProblem, d.in.Problems[0].Message)
		return
	}
	if !d.ensureSealed() || !d.ensurePaused() || d.removeEqualSets() {
		return
	}
	t, c := &d.in.Target, d.canary
	n := t.Replicas
	if c.Size < n { // It may have been scaled since. More pods than that are taken away later.
		d.do(Effect{Kind: EffectScaleCanary, Name: c.Name, Revision: c.Hash, Size: n, Raise: true, Why: "the workload was scaled up"})
	}
	if c.Size < n || c.Available < n {
		d.awaitPods()
		return
	}
	if !d.giveBackTraffic() || d.removeStrays() && !d.await(WaitRemoval, "the pods of an earlier release to terminate") || !d.awaitEvenSizes() {
		return
	}
	switch {
	case d.queued() != "":
		d.do(Effect{Kind: EffectAdopt, Name: c.Name, Revision: c.Hash, Size: n, Raise: true, Why: "the paused workload adopts the canary's pods"})
		d.await(WaitHandOver, awaitsAdoption)
	case !t.Vetoed || t.Paused:
		d.do(Effect{Kind: EffectBeginHandOver, Revision: c.Hash, Size: n, Raise: true, Why: "the canary is at full size and available"})
		d.await(WaitHandOver, "the Deployment controller to notice the handover")
	case t.ActsPaused:
		d.wake(d.in.Now.Add(resumeInterval))
		d.await(WaitHandOver, "the Deployment controller to notice the handover")
	default:
		d.do(Effect{Kind: EffectAdopt, Name: c.Name, Revision: c.Hash, Size: n, Raise: true, Why: "the workload adopts the canary's pods"})
		d.await(WaitHandOver, awaitsAdoption)
	}
}

// awaitsAdoption is the wait for the workload's controller to take the canary's set.
const awaitsAdoption = "the workload to adopt the canary's pods"

// resumeInterval is how often it is looked whether the workload's controller has
// seen that it may adopt. In most clusters its word comes first.
const resumeInterval = time.Second

// awaitEvenSizes waits until both versions have exactly the size of the workload, and
// its controller knows. A scaling that it has not acted on would be spread over
// both sets, and take the pods of the larger one.
func (d *decider) awaitEvenSizes() bool {
	t, c := &d.in.Target, d.canary
	n := t.Replicas
	if c.Size > n {
		d.do(Effect{Kind: EffectScaleCanary, Name: c.Name, Revision: c.Hash, Size: n, Why: "the workload was scaled down"})
	}
	if c.Pods > n || c.Size > n {
		return d.await(WaitHandOver, "the canary to have the size of the workload")
	}
	uneven := d.lone != nil && d.lone.Size != n
	if begun := t.Vetoed && !t.Paused; !begun {
		uneven = uneven || !d.observed
	} else if uneven {
		// The workload's controller does not get on with a generation before it has
		// adopted: it wants to make a set, which the veto refuses.
		d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "the workload was scaled, and the veto may block its controller"})
	}
	switch {
	case !uneven && d.active <= 1:
		return true
	case !d.observed:
		return d.await(WaitWorkload, awaitsObservation)
	default:
		return d.await(WaitWorkload, "the Deployment controller to scale its ReplicaSets")
	}
}

// successor is the revision that the user's Services are for in the adoption; empty for all pods of
// the workload.
func (d *decider) successor() string {
	c := d.canary
	if c == nil || c.Available == 0 || d.rolled != nil || !d.endsWithCanary() {
		return ""
	}
	if d.stable != nil && !d.handedOver {
		return c.Hash // It may get pods at any moment.
	}
	for i := range d.in.Sets {
		if s := &d.in.Sets[i]; s != c && (s.Size > 0 || s.Pods > 0) {
			return c.Hash
		}
	}
	return ""
}

// giveBackTraffic turns the user's Services to the canary and gives the routes back. It is true when
// the data plane has taken it.
func (d *decider) giveBackTraffic() bool {
	turned := d.ensureHome() && d.awaitSeen()
	for i := range d.twins {
		// The user's Services take the canary's pods as well now. By both, monitoring would scrape
		// them twice, so the canary's loses what it is found by.
		if b := &d.twins[i]; b.Exists && b.Outdated && b.Revision == d.st.Canary.Revision {
			d.do(Effect{Kind: EffectEnsureBackend, Name: b.Name, Revision: b.Revision, Why: "its pods are behind the user's Services, too"})
		}
	}
	if !turned {
		return d.await(WaitPin, "the Services to switch to the canary's pods")
	}
	if r := d.in.Route; r != nil && r.Split {
		d.do(Effect{Kind: EffectRestoreRoute, Why: "the Services now select the canary's pods"})
		return d.await(WaitExposure, awaitsRouteAsItWas)
	}
	return d.awaitProcessed(awaitsRouteAsItWas)
}

// completeHandover follows the workload until it runs one version alone.
func (d *decider) completeHandover() {
	astray := d.rolled != nil || d.in.Target.Revision != d.st.Canary.Revision
	if astray && !d.in.Fresh && slices.ContainsFunc(d.users, func(b Backend) bool { return !b.Exists }) {
		// What was pushed since may have turned a Service, and the caches have only those that are marked.
		d.needLive = true
		d.await(WaitLiveRead, "live reads")
		return
	}
	if !d.giveBackTraffic() || !d.awaitAdoption() || !d.ensureTemplate() {
		return
	}
	if d.takesRoom() && !d.clearPods() {
		return
	}
	switch t := &d.in.Target; {
	case !d.observed:
		d.await(WaitWorkload, awaitsObservation)
	case d.active > 1 && t.Paused:
		d.shrinkSmallest()
		d.await(WaitHandOver, "the older pods to terminate before the newest template is released")
	case d.active != 1 && (d.active != 0 || t.Replicas > 0):
		d.await(WaitHandOver, "the workload to scale the older pods down")
	case d.narrows && d.successor() != "":
		d.removeStrays() // The workload may have gone on without a handover.
		d.await(WaitHandOver, "the older pods to terminate")
	case t.Vetoed:
		if t.Hold == v1alpha1.HoldPaused && !t.Paused {
			// Where only the pause holds templates it comes before the end of the veto, so that
			// there is no moment without a hold.
			d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: withoutPolicies})
		}
		d.do(Effect{Kind: EffectEndHandOver, Why: "the workload has adopted the canary's pods"})
		d.unveto()
		d.await(WaitHandOver, "the veto on new ReplicaSets to be lifted")
	case d.lone != nil && d.lone.Available == 0 && (d.available > 0 || d.serving() != nil) && t.Replicas > 0:
		d.await(WaitHandOver, "the workload's own pods to be ready; an earlier version serves until then")
	// Only when nothing of Weir's is left is the version called stable.
	case d.ensureClear():
		d.finishAdopting(d.survivor())
	}
}

// takesRoom reports whether the canary is to go before the workload has finished a rolling update of
// its own. Under a quota or on full nodes, the canary would take the room that this update frees.
func (d *decider) takesRoom() bool {
	c := d.canary
	return c != nil && d.rolled != nil && busiest(d.in.Sets) != nil && (d.takenOut || c.Refused || c.LacksRoom || d.rolled.Refused)
}

// awaitAdoption waits until the workload has adopted the canary, now that its
// labels ask for it.
func (d *decider) awaitAdoption() bool {
	t, c := &d.in.Target, d.canary
	if c == nil || !c.Labelled || c.Owner == OwnerTarget {
		return true
	}
	if t.Revision == c.Hash && t.Paused {
		d.do(Effect{Kind: EffectBeginHandOver, Revision: c.Hash, Size: t.Replicas, Raise: true, Why: "the handover goes on"})
	}
	return d.await(WaitHandOver, awaitsAdoption)
}

// ensureTemplate lets the workload run the canary's template, or stable's again
// if that is what people want now. A third one waits, held.
func (d *decider) ensureTemplate() bool {
	t := &d.in.Target
	stable := t.Revision == d.st.Stable.Revision
	third := !stable && t.Revision != d.st.Canary.Revision
	switch {
	case third && !t.Paused && t.Vetoed:
		// Nothing else has held this template, and the veto keeps it only so long.
		d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "a new template came during the handover"})
		return d.await(WaitHandOver, "the newest template to be held")
	case !t.Paused || third || !stable && d.active <= 1:
		return true
	case d.isPausedByOthers():
		return d.await(WaitPaused, d.resumeText())
	default:
		d.do(Effect{Kind: EffectUnpause, Revision: t.Revision, Size: -1, Why: "the handover is to be completed"})
		return d.await(WaitHandOver, "the workload to continue the handover")
	}
}

// survivor is the set that the workload runs alone; scaled to zero, the set of
// its template, else the canary's.
func (d *decider) survivor() *Set {
	switch {
	case d.lone != nil:
		return d.lone
	case d.stable != nil && d.stable.Revision == d.in.Target.Revision:
		return d.stable
	case d.canary != nil:
		return d.canary
	default:
		return d.rolled
	}
}

// shrinkSmallest finishes a handover or a roll that a third template has paused
// midway, with two versions running. It takes pods of the smallest set, as many as the
// workload's own strategy would; the controller of a paused workload gives them
// to the largest.
func (d *decider) shrinkSmallest() {
	var smallest, largest *Set // The oldest and the newest among equals.
	available := int32(0)
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if !s.active() {
			continue
		}
		available += s.Available
		if smallest == nil || d.compare(s, smallest) < 0 {
			smallest = s
		}
		if largest == nil || d.compare(s, largest) > 0 {
			largest = s
		}
	}
	spare := max(0, available-(d.in.Target.Replicas-d.in.Target.MaxUnavailable))
	// Pods that are not available cost nothing.
	take := min(smallest.Size, spare+smallest.Size-min(smallest.Available, smallest.Size))
	if take > 0 {
		d.do(Effect{Kind: EffectShrinkSet, Name: smallest.Name, Revision: largest.Hash, Size: smallest.Size - take,
			Why: "an interrupted rolling update must finish first"})
	}
}

// compare orders sets by size, then by which one is to stay: stable after a rollback, else the newest.
func (d *decider) compare(s, other *Set) int {
	stays := 0
	if d.stage != v1alpha1.StageAdopting && s != other {
		switch d.stable {
		case s:
			stays = 1
		case other:
			stays = -1
		}
	}
	return cmp.Or(cmp.Compare(s.Size, other.Size), stays, s.Created.Compare(other.Created), strings.Compare(s.Name, other.Name))
}

// finishAdopting records the end of the release: what runs is stable.
func (d *decider) finishAdopting(s *Set) {
	st := d.edit()
	result, message, canary := v1alpha1.ResultPromoted, "", st.Canary.Revision
	switch {
	case s == nil:
		result, message = v1alpha1.ResultSuperseded, "the workload was deleted during the handover"
	case s.Revision != canary:
		result, message = v1alpha1.ResultSuperseded, "the workload switched to another template during the handover"
	case s.Hash != canary:
		// The workload's own hash of the template is another than Weir's.
		message = fmt.Sprintf("rolled out without Weir, as revision %s", s.Hash)
	}
	st.Release.Deadline = nil
	d.remember(result, d.howPromoted(message))
	st.History[0].Bypassed = result == v1alpha1.ResultPromoted && st.Record.Bypassed
	switch {
	case result != v1alpha1.ResultPromoted:
		d.event(EventNormal, "Superseded", "Finish", fmt.Sprintf("Release %d of revision %s: %s", st.Release.Number, canary, message))
	case message != "":
		d.event(EventNormal, "Promoted", "Finish", fmt.Sprintf("Revision %s is stable: %s", canary, message))
	default:
		d.event(EventNormal, "Promoted", "Finish", fmt.Sprintf("Revision %s is stable: the workload has adopted its pods", canary))
	}
	if result == v1alpha1.ResultPromoted {
		st.History[0].Replaced, st.History[0].ReplacedCore = st.Stable.Revision, st.Record.StableCore
		if WatchTime(&d.in.Rollout.Spec) > 0 {
			st.Release.Watch.StartTime = micro(d.in.Now)
		}
	}
	st.Stable = v1alpha1.RevisionStatus{}
	if s != nil {
		st.Stable = v1alpha1.RevisionStatus{Revision: s.Hash, Replicas: s.Size, AvailableReplicas: s.Available}
		st.Record.StableCore = s.Core
		d.rename(s)
	}
	if result == v1alpha1.ResultPromoted && st.Record.RestartDeferred {
		st.Release.RestartAt, st.Record.RestartDeferred = nil, false // The release has replaced all pods.
	}
	st.Release.Gates = nil
	st.Record.DesiredWeight, st.Record.DesiredExtras = 0, ""
	d.sawTarget()
	d.forgetCanary()
}

// howPromoted says what the history has to say of a promotion, besides a message: who
// ended the steps, and what was not proven.
func (d *decider) howPromoted(message string) string {
	r := &d.st.Release
	if message == "" && r.Command.Action == v1alpha1.ActionPromote {
		message = fmt.Sprintf("promoted by %s (%s) before its last step had ended", r.Command.Username, r.Command.Approval)
	}
	var notes []string
	if message != "" {
		notes = append(notes, message)
	}
	if r.Revert {
		notes = append(notes, "a revert, in one step")
	}
	if len(r.SkippedApprovals) > 0 {
		notes = append(notes, "without "+approvalsText(r.SkippedApprovals))
	}
	if r.UnprovenSteps > 0 {
		notes = append(notes, words.Count(r.UnprovenSteps, "step")+" continued without a verdict because the canary had too few requests or pods")
	}
	if r.ReportedFailure != "" {
		notes = append(notes, "the analysis was in Report mode, and would have rolled it back: "+r.ReportedFailure)
	}
	return strings.Join(notes, "; ")
}
