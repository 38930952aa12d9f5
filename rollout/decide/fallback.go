package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// The stable revision can lose all its pods, for example if its image is gone. Another revision with
// pods then becomes the fallback, even if it was rolled back: the user's Services select it until stable
// can take over again. A fallback never skips an approval.

const (
	// fallbackAfter is how long stable must be down before a fallback serves. It lets a pod restart.
	fallbackAfter = 10 * time.Second
	// downFor is how long stable must be down before steps do without it. It lets pods change nodes.
	downFor = 2 * time.Minute
)

// fallbackState describes which revision serves in place of stable.
type fallbackState int

const (
	fallbackNone    fallbackState = iota // Stable has an available pod.
	fallbackPending                      // Stable has no pod, now or in the recorded status, and no fallback is chosen.
	fallbackCanary                       // The canary is the fallback.
	fallbackEarlier                      // The canary of an earlier release is the fallback.
)

// isActive reports whether a fallback is chosen.
func (f fallbackState) isActive() bool { return f == fallbackCanary || f == fallbackEarlier }

// fallback derives the state from the status that is being built.
func (o *observation) fallback() fallbackState {
	switch revision := o.st.Record.StandIn; {
	case revision != "" && revision == o.st.Canary.Revision:
		return fallbackCanary
	case revision != "":
		return fallbackEarlier
	case o.stableAvailable == 0 || o.st.Release.StableDownSince != nil:
		return fallbackPending
	default:
		return fallbackNone
	}
}

// isStableDown reports whether stable should have an available pod but has none. If stable is scaled to
// zero, it is down only during a rollback or a fallback, and only if the workload runs no replacement.
func (o *observation) isStableDown() bool {
	if o.in.Target.Replicas == 0 || o.stableAvailable > 0 || o.isRolling() && o.available > 0 {
		return false
	}
	if o.stateful { // Updated pods serve anyway, and may be what keeps their peers from being ready.
		return o.updated == 0 && o.hasNoPodToUpdate()
	}
	return o.stable.wantsPods() || (o.stage == v1alpha1.StageRollingBack || o.fallback().isActive()) && o.replacement == nil
}

// updateFallback records when stable went down and which revision is the fallback.
func (d *draft) updateFallback() {
	if down := d.isStableDown(); down != (d.st.Release.StableDownSince != nil) {
		d.edit().Release.StableDownSince = nil
		if since := d.podHealth.noPodSince; down && d.stateful && !since.IsZero() {
			d.st.Release.StableDownSince = micro(since) // A fix need not wait for an outage that has lasted already.
		} else if down {
			d.st.Release.StableDownSince = micro(d.in.Now)
		}
	}
	if s, did := d.chooseFallback(), d.fallback() == fallbackCanary; s != d.st.Record.StandIn {
		st := d.edit()
		if st.Record.StandIn = s; did && !d.routed {
			st.Record.ExposureSeq = st.Record.Seq // Fence older writes that would scale the canary up.
		}
	}
}

// beganDown reports whether stable has been down since the release began. It may still be starting.
func (o *observation) beganDown() bool {
	since, start := o.st.Release.StableDownSince, o.st.Release.StartTime
	return since != nil && start != nil && (since.Truncate(time.Second).Equal(start.Time) || o.stateful && since.Time.Before(start.Time))
}

// chooseFallback returns the revision that should be the fallback, or "".
func (d *draft) chooseFallback() string {
	if !d.isStableDown() || d.stateful {
		return ""
	}
	if d.stage == v1alpha1.StageRollingBack && d.st.Release.Cause == v1alpha1.CauseSuperseded && d.ownsCanary() && d.hasOutgrownFallback() {
		return d.canary.Hash // Its pods have started since the push.
	}
	now := d.fallbackGroup()
	if !now.isUp() {
		if next := d.nextFallback(); next != nil {
			return next.Hash
		}
		if d.isAwaited() {
			return d.st.Canary.Revision
		}
	}
	// Keep a fallback without pods, because they may return first. But drop it if it blocks a release:
	// the canary needs pinned Services, and Services are never pinned to a fallback without pods.
	elsewhere := func(b *Backend) bool {
		return (b.Apart || d.pinsAll) && (b.Revision != now.Hash || b.Seen != now.Hash || b.Outdated)
	}
	if now == nil || now.Available == 0 && d.stage.GoesUp() && slices.ContainsFunc(d.userServices, elsewhere) {
		return ""
	}
	return now.Hash
}

// isAwaited reports whether the canary becomes the fallback before it has pods, because stable was down
// from the start. The Services then stay as they are, so the first pod of either revision serves.
func (o *observation) isAwaited() bool {
	return o.stage == v1alpha1.StageProgressing && o.beganDown() && o.mayBeFallback()
}

// nextFallback returns a group that may become the fallback now, or nil.
func (d *draft) nextFallback() *podGroup {
	// Do not delay a revision that was pushed during the outage: it may be the fix.
	if !d.beganDown() && !d.awaitTime(d.st.Release.StableDownSince.Add(fallbackAfter)) {
		return nil
	}
	return d.fallbackCandidate()
}

// fallbackCandidate returns a current or earlier canary that has pods and may be the fallback, or nil.
func (o *observation) fallbackCandidate() *podGroup {
	return find(o.groups, func(g *podGroup) bool { return g.ByWeir && g.serves() && (g != o.canary || o.mayBeFallback()) })
}

// fallbackGroup returns the pods of the recorded fallback, or nil if they are gone.
func (o *observation) fallbackGroup() *podGroup {
	return find(o.groups, func(g *podGroup) bool { return g.Hash == o.st.Record.StandIn && g.ByWeir && g.Size > 0 })
}

// mayBeFallback reports whether the canary may be the fallback: onStableDown allows it and no approval is
// outstanding. A rolled-back canary qualifies if it did before, and was allowed traffic.
func (o *observation) mayBeFallback() bool {
	if o.stage == v1alpha1.StageRollingBack || o.stage == v1alpha1.StageAborted {
		return !o.st.Record.Unmet
	}
	hasNoPlace := o.isSharingReplicas() && o.hasTooFewReplicas() && o.available == 0
	return !o.isFallbackForbidden() && !o.isKeptAtWeight() && !o.awaitsStart() && !hasNoPlace
}

// isKeptAtWeight reports whether onStableDown or the approval of a step limits the canary even in an outage.
func (o *observation) isKeptAtWeight() bool {
	r := &o.st.Release
	lacksApproval := o.stage == v1alpha1.StageProgressing && !o.approvals.HaveAll(o.plan.approvalsFrom(r.StepIndex), r.Gates)
	return lacksApproval || o.in.Rollout.Spec.OnStableDown == v1alpha1.StableDownHold
}

// isUnapprovedFallback reports whether the canary must not become the fallback after its rollback. The end of a
// release never widens what its version may serve.
func (o *observation) isUnapprovedFallback() bool {
	switch r := &o.st.Record; {
	case !o.pinsAll, !o.routed && !r.Lowered: // Pods that share a Service with stable get all of its traffic anyway.
		return false
	case o.needsClassApproval(v1alpha1.FullWeight), o.hasClassProblem() && len(o.st.Release.PendingApprovals) > 0:
		return true
	default:
		return o.isKeptAtWeight() && r.DesiredWeight < v1alpha1.FullWeight && o.fallback() != fallbackCanary
	}
}

// awaitOutage reports whether stable has been down for so long that a step stops waiting for its comparison
// with stable. The other gates remain, and so does the analysis at full weight, which needs no stable pod.
func (d *draft) awaitOutage() bool {
	since := d.st.Release.StableDownSince
	if since == nil || d.in.Rollout.Spec.OnStableDown == v1alpha1.StableDownHold || d.st.Record.DesiredWeight >= v1alpha1.FullWeight {
		return false
	}
	timeout := downFor
	if d.beganDown() {
		timeout = max(downFor, d.timeout)
	}
	return d.awaitTime(since.Add(timeout))
}

// awaitsStart reports whether stable is starting after a scale-up from zero, for at most downFor.
func (o *observation) awaitsStart() bool {
	since := o.st.Release.StableDownSince
	return o.st.Record.Asleep && o.stage == v1alpha1.StageProgressing && o.isStableDown() && o.st.Stable.Trouble == "" &&
		since != nil && o.in.Now.Sub(since.Time) < downFor
}

// awaitStable keeps a rolled-back canary while nothing else serves. It reports whether the canary may go.
func (d *decider) awaitStable() bool {
	switch {
	case !d.ownsWorkload():
		if d.fallback().isActive() {
			d.edit().Record.StandIn = ""
		}
		return true
	case !d.in.Fresh && (d.isStableDown() || d.fallback().isActive()):
		// The caches may be missing the pods that serve.
		d.needLive = !d.decreased
		return d.await(WaitLiveRead, "live reads")
	}
	d.updateFallback()
	if d.fallback() == fallbackCanary {
		return d.serveFromCanary()
	}
	if s := d.fallbackGroup(); d.isStableDown() && !s.isUp() && d.fallbackCandidate() != nil {
		// Leave the traffic as it is until fallbackAfter has passed.
		return d.await(WaitWorkload, "pods of "+d.baseText()+", which had some a moment ago")
	}
	return true
}

// serveFromCanary keeps a rolled-back canary serving all traffic as the fallback. It returns false.
func (d *decider) serveFromCanary() bool {
	if d.st.Release.DrainUntil != nil {
		if !d.ensureCanaryFenced() { // A former leader may be about to delete the drained pods.
			return false
		}
		d.edit().Release.DrainUntil = nil // The canary gets requests again.
	}
	pinned := d.pinnedGoal()
	if pinned.followed = []change{routedSelectors}; !d.ensure(pinned) || !d.closeTraffic() {
		return false
	}
	if !d.strategy.discard(discardHandover) || !d.strategy.discard(discardRevived) {
		return false
	}
	if d.bypass != nil && d.bypass.Available == 0 && !d.strategy.discard(discardBypass) {
		return false
	}
	if c, t := d.canary, &d.in.Target; c != nil && c.Size < t.Replicas && t.Revision == d.st.Canary.Revision && !d.deleting && !d.hasReplacedPods() {
		if !d.ensureFenced() {
			return false
		}
		d.strategy.size(t.Replicas, "it serves everybody while stable lacks pods")
		if d.hasNewTemplate() { // The revision starts over, and the status of that release may not allow this size.
			return d.awaitAs(d.fallbackWait())
		}
	}
	return d.awaitFix()
}

// awaitFix waits for stable to recover, or for a newer revision to replace the fallback.
func (d *decider) awaitFix() bool {
	if d.isFailedVariant() {
		d.holdFailedVariant()
	}
	if d.hasNewTemplate() {
		d.checkTemplateConfig()
	}
	switch t := &d.in.Target; {
	case d.isLeavingRoutes():
		d.leaveRoutes()
		return false
	case !d.hasNewTemplate() || d.newTemplateBlocker() != "":
	case d.deleting:
		if !d.awaitConfig() {
			return false
		}
		d.strategy.resume(t.Revision, anyReplicas, "the Rollout is being deleted, and stable has no pod")
	case d.observed:
		closed := d.closedGoal(whyOver)
		if closed.followed = []change{routeWeights}; d.ensure(closed) && d.awaitTurn() {
			d.startFix()
		}
		return false
	}
	return d.awaitAs(d.fallbackWait())
}

// hasNewTemplate reports whether the held template is neither stable, nor a revision that was rolled back or looked harmful.
func (o *observation) hasNewTemplate() bool {
	t := &o.in.Target
	isNew := t.Revision != o.st.Canary.Revision || o.st.Release.Cause == v1alpha1.CauseSuperseded && !isBlamed(o.st.Release.Gates)
	return o.held && t.Revision != o.st.Stable.Revision && isNew && !o.hasFailed()
}

// newTemplateBlocker returns what keeps a new template from being released, or "".
func (o *observation) newTemplateBlocker() string {
	if o.isSuspended() && !o.deleting {
		return o.suspension().Message
	}
	return o.pauseWait.Message
}

// startFix starts the release of a newer revision while the previous canary is the fallback.
func (d *decider) startFix() {
	if d.stage == v1alpha1.StageRollingBack { // In Aborted, the history already has the entry.
		result := v1alpha1.ResultRolledBack
		if c := d.st.Release.Cause; c == v1alpha1.CauseSuperseded || c == v1alpha1.CauseReverted {
			result = v1alpha1.ResultSuperseded
		}
		d.addHistory(result, d.st.Release.Message)
	}
	since := d.st.Release.StableDownSince
	d.start(v1alpha1.CommandStatus{})
	d.st.Release.StableDownSince = since
	needsPin := slices.ContainsFunc(d.userServices, func(b *Backend) bool { return b.Apart })
	if d.fallback() == fallbackCanary && d.isSharingReplicas() && !d.mayBeFallback() && !needsPin {
		d.st.Record.StandIn = "" // The same revision starts over. As the fallback, it would take the places of stable.
	}
	if v := d.in.Preview; v == nil || !v.Exists { // Normally the Idle stage records this name.
		d.st.Traffic.PreviewService = d.in.Rollout.Spec.PreviewServiceName()
	}
}

// fallbackWait returns the wait while a rolled-back revision serves.
func (o *observation) fallbackWait() Waiting {
	serves, remedy := cmp.Or(o.st.Record.StandIn, o.st.Canary.Revision), "push a fix"
	if why := o.newTemplateBlocker(); o.hasNewTemplate() && why != "" {
		remedy = "the newest template, which may be the fix, waits for " + why
	}
	if o.stable == nil { // The workload's controller has pruned it.
		lost := fmt.Sprintf("nothing is left of stable %s, so %s keeps serving", o.name(o.st.Stable.Revision), o.name(serves))
		return Waiting{Reason: WaitStable, Message: "a fix: " + lost + "; " + remedy, Summary: words.Capitalize(lost), Remedy: words.Capitalize(remedy)}
	}
	return o.stableWait(serves, o.stableRemedy()+", or "+remedy)
}

// stableRemedy returns what users can do about missing stable pods.
func (o *observation) stableRemedy() string {
	if trouble := o.st.Stable.Trouble; trouble != "" {
		return "fix what keeps those pods from starting (" + trouble + ")"
	}
	return "find out why those pods do not start"
}

// outageText says what serves while stable is down. If nothing does, advice is a clause that may follow it.
func (d *description) outageText() (text, advice string) {
	text, canary := "stable "+d.name(d.st.Stable.Revision)+d.shortageText(), d.name(d.st.Canary.Revision)
	switch state := d.fallback(); {
	case d.stateful && d.mayBeFallback():
		return text + "; if that lasts, " + canary + " gets all pods", ""
	case state == fallbackEarlier:
		return text + ", and " + d.name(d.st.Record.StandIn) + " serves in its place", ""
	case state == fallbackCanary && d.available > 0:
		return text + ", so " + canary + " gets all of the traffic", ""
	case state == fallbackCanary || d.mayBeFallback():
		return text + ", so " + canary + " gets all of the traffic as soon as it has pods", ""
	case d.in.Rollout.Spec.Paused:
		return "the service is down: " + text, "; " + words.Command("resume", d.reference()) + " ends the pause"
	default:
		return "the service is down: " + text, "; " + d.promoteText()
	}
}

func (o *observation) shortageText() string {
	if o.stable.isUp() {
		return " has too few available pods"
	}
	return " has no available pod"
}
