package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// planAdopting makes the canary's pods the workload's own: it pins the user's Services to them, restores
// the routes, and then lets the workload adopt them. To keep requests from the old revision, the
// Services stay pinned until the old pods are gone, unless the workload moves to another template.
func (d *decider) planAdopting() {
	t, canary := &d.in.Target, d.st.Canary.Revision
	if t.UID != d.st.Workload.UID {
		if d.ensure(goal{services: d.openPreview(), why: "the promotion is disrupted"}); d.ensureClear() { // A problem would keep the Idle stage from restoring the routes.
			d.finishAdopting(nil)
		}
		return
	}
	if d.canary == nil && d.bypass == nil && !d.in.Fresh {
		d.awaitLiveRead() // The caches omit empty ReplicaSets.
		return
	}
	d.ensureFinalizer()
	if v := d.in.Preview; v != nil && v.Revision != "" && (v.Revision != canary || d.handedOver && (d.bypass != nil || !d.endsWithCanary())) {
		// A disrupted promotion may end with pods other than the canary's.
		d.ensure(goal{services: d.openPreview(), why: "the promotion is disrupted"})
	}
	d.strategy.promote()
}

// successor returns the revision that the user's Services select during adoption, or "" for all pods.
func (o *observation) successor() string {
	c := o.canary
	if !o.handedOver && o.isCanaryTooSmall() || !c.isUp() || o.bypass != nil || !o.endsWithCanary() {
		return ""
	}
	mayGrow := o.stable != nil && !o.handedOver // Stable may get pods at any moment.
	if mayGrow || slices.ContainsFunc(o.groups, func(g *podGroup) bool { return g != c && g.hasPods() }) {
		return c.Hash
	}
	return ""
}

// adoptedGoal returns the goal that the user's Services select the canary, and that the routes are restored.
func (d *decider) adoptedGoal(followed ...change) goal {
	g := goal{services: d.restingPins(), awaitsEndpoints: true, routes: routesRestored, followed: followed, why: "the workload takes over the canary's pods"}
	g.wait = Waiting{Reason: WaitPin, Message: "the Services to switch to the canary's pods"}
	// Hide the canary Service from monitoring, which would now scrape the pods through two Services.
	isVisible := func(b *Backend) bool { return b.Exists && b.Outdated && b.Revision == d.st.Canary.Revision }
	g.services = append(g.services, selectEach(d.canaryServices, isVisible, selector{revision: d.st.Canary.Revision, isStale: true})...)
	return g
}

// survivor returns the group that the workload runs after the handover, even at zero replicas.
func (o *observation) survivor() *podGroup {
	if o.stable != nil && o.stable.Revision == o.in.Target.Revision {
		return cmp.Or(o.sole, o.stable)
	}
	return cmp.Or(o.sole, o.canary, o.bypass)
}

// finishAdopting ends the release and records s as stable. s is nil if the workload is gone.
func (d *decider) finishAdopting(s *podGroup) {
	st := d.edit()
	result, message, canary := v1alpha1.ResultPromoted, "", st.Canary.Revision
	switch {
	case s == nil:
		result, message = v1alpha1.ResultSuperseded, "the workload was deleted during the handover"
	case s.Revision != canary:
		result, message = v1alpha1.ResultSuperseded, "the workload switched to another template during the handover"
	case s.Hash != canary:
		// The workload's controller hashes the template differently than Weir.
		message = fmt.Sprintf("rolled out without Weir, as revision %s", s.Hash)
	case st.Record.Bypassed && d.rolls:
		message = "rolled out without Weir"
	}
	st.Release.Deadline = nil
	d.addHistory(result, d.howPromoted(message))
	st.History[0].Bypassed = result == v1alpha1.ResultPromoted && st.Record.Bypassed
	if result != v1alpha1.ResultPromoted {
		d.event(EventNormal, "Superseded", "Finish", fmt.Sprintf("Release %d of %s: %s", st.Release.Number, d.name(canary), message))
	} else {
		how := d.byKind(cmp.Or(message, "the workload has adopted its pods"), "all pods are updated")
		d.event(EventNormal, "Promoted", "Finish", d.title(canary)+" is stable: "+how)
		st.History[0].Replaced, st.History[0].ReplacedCore = st.Stable.Revision, st.Record.StableCore
		st.History[0].ReplacedVersionHash, st.History[0].ReturnedInFreeze = d.stable.orEmpty().VersionHash, d.returnsInFreeze()
		promoteCounters(st)
		d.endStableFailure()
		if !st.Release.PodFailures.LastTime.Before(st.History[0].EndTime) {
			st.Release.PodFailures = v1alpha1.PodFailures{} // The watch would take them all for later ones.
		}
		if WatchTime(&d.in.Rollout.Spec) > 0 {
			st.Release.Watch.StartTime = micro(d.in.Now)
		}
	}
	switch {
	case s == nil:
		st.Stable = v1alpha1.RevisionStatus{}
		d.forgetStableFailure()
	case result != v1alpha1.ResultPromoted && s.Hash != st.Stable.Revision:
		defer d.acceptAsStable(s) // A third version gets its own history entry, once this release is over.
	default:
		st.Stable = v1alpha1.RevisionStatus{Revision: s.Hash, Replicas: s.Size, AvailableReplicas: s.Available}
		st.Record.StableCore = s.Core
		d.rename(s)
	}
	if result == v1alpha1.ResultPromoted && st.Record.RestartDeferred {
		d.endRestart() // The release has replaced all pods.
	}
	st.Release.Gates = nil
	st.Record.DesiredWeight, st.Record.DesiredExtras = 0, ""
	d.recordGeneration()
	d.forgetCanary()
}

// howPromoted returns the history message of a promotion, with notes on everything that was skipped.
func (o *observation) howPromoted(message string) string {
	r := &o.st.Release
	if message == "" && r.Command.Action == v1alpha1.ActionPromote {
		message = fmt.Sprintf("promoted by %s (%s) before its last step had ended", r.Command.Username, r.Command.Approval)
	}
	notes := []string{message}
	switch shortcutOf(r, nil) {
	case shortcutExempt:
		notes = append(notes, "a revert, in one step")
	case shortcutRevert:
		notes = append(notes, "a revert")
	case shortcutNone, shortcutFix:
	}
	if len(r.SkippedApprovals) > 0 {
		notes = append(notes, "without "+approvalsText(r.SkippedApprovals))
	}
	if r.Blind {
		notes = append(notes, "unproven, because "+words.Blind)
	}
	if r.UnprovenSteps > 0 {
		notes = append(notes, words.Count(r.UnprovenSteps, "step")+" continued without a verdict because the canary had too few requests or pods")
	}
	if r.ReportedFailure != "" {
		notes = append(notes, "the analysis was in Report mode, and would have rolled it back: "+r.ReportedFailure)
	}
	return words.Join("; ", notes...)
}
