package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// The stable version may lose its pods: its password was changed, its image is gone, nodes are
// full. Then another version that has pods stands in for it, whatever became of its release: the
// user's Services turn to it. As soon as stable has a pod, that ends. What only people may allow a
// version does not get in this way.

const (
	// standInAfter is how long stable has to be without a pod before another version stands in: one
	// that starts again is no outage.
	standInAfter = 10 * time.Second
	// downFor is how long it has to be before steps that only take time pass. Its users are served
	// meanwhile, and pods that move to another node are no reason.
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
func (d *decider) fallback() fallbackState {
	switch revision := d.st.Record.StandIn; {
	case revision != "" && revision == d.st.Canary.Revision:
		return fallbackCanary
	case revision != "":
		return fallbackEarlier
	case d.stableAvailable == 0 || d.st.Release.StableDownSince != nil:
		return fallbackPending
	default:
		return fallbackNone
	}
}

// isStableDown reports whether stable, which serves what the canary does not, has no available pod.
// One of which nobody wants pods is not down; but when a release is rolled back, or another version
// stands in, it has to have some, unless the workload has gone to another version by itself.
func (d *decider) isStableDown() bool {
	if d.in.Target.Replicas == 0 || d.stableAvailable > 0 {
		return false
	}
	return d.stable != nil && d.stable.Size > 0 || (d.stage == v1alpha1.StageRollingBack || d.fallback().isActive()) && d.replacement == nil
}

// watchStable notes since when stable has had no pod, and which version stands in for it.
func (d *decider) watchStable() {
	if down := d.isStableDown(); down != (d.st.Release.StableDownSince != nil) {
		d.edit().Release.StableDownSince = nil
		if down {
			d.st.Release.StableDownSince = micro(d.in.Now)
		}
	}
	if s, did := d.findStandIn(), d.fallback() == fallbackCanary; s != d.st.Record.StandIn {
		st := d.edit()
		if st.Record.StandIn = s; did && !d.routed {
			st.Record.ExposureSeq = st.Record.Seq // Fewer pods are allowed again, and older writes must bring no more.
		}
	}
}

// beganDown reports whether stable has had no pod since the release began. Those of a workload that was
// just made or scaled up from zero may still start.
func (d *decider) beganDown() bool {
	since, start := d.st.Release.StableDownSince, d.st.Release.StartTime
	return since != nil && start != nil && since.Truncate(time.Second).Equal(start.Time)
}

// findStandIn is the version that ought to stand in for stable; empty for none.
func (d *decider) findStandIn() string {
	if !d.isStableDown() {
		return ""
	}
	now := d.standIn()
	if now == nil || now.Available == 0 {
		if next := d.nextStandIn(); next != nil {
			return next.Hash
		}
		if d.isAwaited() {
			return d.st.Canary.Revision
		}
	}
	// Its pods may come back before those of stable. But no canary can be made for a release under way
	// before the Services are narrowed, and they do not turn to what has no pods.
	elsewhere := func(b Backend) bool {
		return (b.Apart || d.narrows) && (b.Revision != now.Hash || b.Seen != now.Hash || b.Outdated)
	}
	if now == nil || now.Available == 0 && d.stage.GoesUp() && slices.ContainsFunc(d.users, elsewhere) {
		return ""
	}
	return now.Hash
}

// isAwaited reports whether users wait for the canary: stable had no pod when the release began. Then
// the Services stay as they are, so that the first pod of either version serves.
func (d *decider) isAwaited() bool {
	return d.stage == v1alpha1.StageProgressing && d.beganDown() && d.mayStandIn()
}

// nextStandIn is a set with pods that may stand in for stable from now on; nil if there is none.
func (d *decider) nextStandIn() *podGroup {
	// A version that is pushed while stable is down may be the fix, and takes a moment to start itself.
	if until := d.st.Release.StableDownSince.Add(standInAfter); !d.beganDown() && d.in.Now.Before(until) {
		d.wake(until)
		return nil
	}
	return d.serving()
}

// serving is a set of Weir's that has pods and may stand in for stable; nil if there is none.
func (d *decider) serving() *podGroup {
	for i := range d.groups {
		s := &d.groups[i]
		if s.ByWeir && s.Size > 0 && s.Available > 0 && (s != d.canary || d.mayStandIn()) {
			return s
		}
	}
	return nil
}

// standIn is the set of what stands in for stable; nil if that is gone.
func (d *decider) standIn() *podGroup {
	for i := range d.groups {
		if s := &d.groups[i]; s.Hash == d.st.Record.StandIn && s.ByWeir && s.Size > 0 {
			return s
		}
	}
	return nil
}

// mayStandIn reports whether the canary may serve in place of stable: nobody wants it otherwise, and
// people have nothing to say about it any more. One that is rolled back serves on if it has served.
func (d *decider) mayStandIn() bool {
	if d.stage == v1alpha1.StageRollingBack || d.stage == v1alpha1.StageAborted {
		return !d.st.Record.Unmet
	}
	if d.in.Rollout.Spec.OnStableDown == v1alpha1.StableDownHold || d.awaitsStart() {
		return false
	}
	for i := d.st.Release.StepIndex; i < d.plan.count() && d.stage == v1alpha1.StageProgressing; i++ {
		if !d.isApproved(d.plan.at(i)) {
			return false
		}
	}
	return true
}

// isApproved reports whether people have approved a step, or are not asked.
func (d *decider) isApproved(s step) bool {
	return s.gates == nil || d.approvals.HaveAll(s.gates.Approvals, d.st.Release.Gates)
}

// passesForOutage reports whether the step passes since stable has no pod: as long as the canary has
// less than all of the traffic, and if people have nothing to say. An analysis that has not found a
// fault does not keep users from the only version that could serve them.
func (d *decider) passesForOutage() bool {
	since := d.st.Release.StableDownSince
	if since == nil || d.in.Rollout.Spec.OnStableDown == v1alpha1.StableDownHold || d.st.Record.DesiredWeight >= v1alpha1.FullWeight || !d.isApproved(d.step()) {
		return false
	}
	patience := downFor
	if d.beganDown() {
		patience = max(downFor, d.patience)
	}
	if until := since.Add(patience); d.in.Now.Before(until) {
		d.wake(until)
		return false
	}
	return true
}

// awaitsStart reports whether stable's pods have yet to start, after the workload was scaled to zero.
// The steps go on when users have the stable version again, or when its pods cannot start or take long.
func (d *decider) awaitsStart() bool {
	since := d.st.Release.StableDownSince
	return d.st.Record.Asleep && d.stage == v1alpha1.StageProgressing && d.isStableDown() && d.st.Stable.Trouble == "" &&
		since != nil && d.in.Now.Sub(since.Time) < downFor
}

// awaitStable keeps a canary that is rolled back as long as it is all that serves. It is true when
// it may go.
func (d *decider) awaitStable() bool {
	switch {
	case d.takenOut || d.in.Target.UID != d.st.Workload.UID:
		if d.fallback().isActive() {
			d.edit().Record.StandIn = ""
		}
		return true
	case !d.in.Fresh && (d.isStableDown() || d.fallback().isActive()):
		// The caches may lack the very pods that serve.
		d.needLive = !d.lowered
		return d.await(WaitLiveRead, "live reads")
	}
	d.watchStable()
	if d.fallback() == fallbackCanary {
		return d.serveFromCanary()
	}
	if s := d.standIn(); d.isStableDown() && (s == nil || s.Available == 0) && d.serving() != nil {
		// Until it is known whether that is an outage nobody gets more or less.
		return d.await(WaitWorkload, "pods of "+d.baseText()+", which had some a moment ago")
	}
	return true
}

// serveFromCanary keeps a rolled-back canary serving all traffic as the fallback. It returns false.
func (d *decider) serveFromCanary() bool {
	if d.st.Release.DrainUntil != nil {
		d.edit().Release.DrainUntil = nil // It has requests again.
	}
	if !d.awaitPinned() || !d.closeTraffic() || !d.strategy.discard(discardHandover) {
		return false
	}
	if d.bypass != nil && d.bypass.Available == 0 && !d.strategy.discard(discardBypass) {
		return false
	}
	if c, t := d.canary, &d.in.Target; c != nil && c.Size < t.Replicas && t.Revision == d.st.Canary.Revision && !d.deleting {
		if !d.ensureSealed() {
			return false
		}
		d.strategy.size(t.Replicas, "it serves everybody while stable has no pod")
	}
	return d.awaitFix()
}

// awaitFix waits for pods of stable, or for a newer version to take over from what stands in.
func (d *decider) awaitFix() bool {
	if d.isRestart() {
		d.restartStable()
	}
	switch t := &d.in.Target; {
	case !d.isNews() || d.newsWaitFor() != "":
	case d.deleting:
		d.strategy.resume(t.Revision, anyReplicas, "the Rollout is being deleted, and stable has no pod")
	case d.observed:
		if d.awaitProcessed(awaitsNoTraffic) {
			d.succeed()
		}
		return false
	}
	return d.await(WaitStable, d.standInText())
}

// isNews reports whether a template is held that is neither stable's nor the one that is rolled back.
func (d *decider) isNews() bool {
	t := &d.in.Target
	return d.held && t.Revision != d.st.Stable.Revision && t.Revision != d.st.Canary.Revision && !d.hasFailed()
}

// newsWaitFor says what keeps a new template from being released; empty if nothing does.
func (d *decider) newsWaitFor() string {
	switch {
	case len(d.in.Problems) > 0 && !d.deleting:
		return d.in.Problems[0].Message
	case d.in.Rollout.Spec.Paused && !d.deleting:
		return "spec.paused to be false"
	case d.pausedByOthers:
		return d.resumeHint
	default:
		return ""
	}
}

// succeed starts the release of a newer version while the one before it stands in for stable: the
// new one takes over from that.
func (d *decider) succeed() {
	if d.stage == v1alpha1.StageRollingBack { // Else its end is on record.
		result := v1alpha1.ResultRolledBack
		if c := d.st.Release.Cause; c == v1alpha1.CauseSuperseded || c == v1alpha1.CauseReverted {
			result = v1alpha1.ResultSuperseded
		}
		d.remember(result, d.st.Release.Message)
	}
	since := d.st.Release.StableDownSince
	d.start(v1alpha1.CommandStatus{})
	d.st.Release.StableDownSince = since
	if v := d.in.Preview; v == nil || !v.Exists { // What the spec asks for is else recorded at rest.
		d.st.Traffic.PreviewService = d.in.Rollout.Spec.PreviewServiceName()
	}
}

// standInText says what is wrong while a version that was rolled back serves.
func (d *decider) standInText() string {
	serves, remedy := cmp.Or(d.st.Record.StandIn, d.st.Canary.Revision), "push a fix"
	if why := d.newsWaitFor(); d.isNews() && why != "" {
		remedy = "the newest template, which may be the fix, waits for " + why
	}
	if d.stable == nil { // The workload's controller has deleted it from the history.
		return fmt.Sprintf("a fix: nothing is left of stable revision %s, so revision %s keeps serving; %s", d.st.Stable.Revision, serves, remedy)
	}
	cause := "find out why those pods do not start"
	if trouble := d.st.Stable.Trouble; trouble != "" {
		cause = "fix what keeps those pods from starting (" + trouble + ")"
	}
	return fmt.Sprintf("pods of stable revision %s, which has %d of %d: until then revision %s keeps serving; %s, or %s",
		d.st.Stable.Revision, d.stableAvailable, d.in.Target.Replicas, serves, cause, remedy)
}

// outageText says that stable has no pod, and who serves instead.
func (d *decider) outageText() string {
	text := "stable revision " + d.st.Stable.Revision + " has no available pod"
	switch state := d.fallback(); {
	case state == fallbackEarlier:
		return text + ", and revision " + d.st.Record.StandIn + " serves in its place"
	case state == fallbackCanary && d.available > 0:
		return text + ", so revision " + d.st.Canary.Revision + " gets all of the traffic"
	case state == fallbackCanary || d.mayStandIn():
		return text + ", so revision " + d.st.Canary.Revision + " gets all of the traffic as soon as it has pods"
	default:
		return "the service is down: " + text + "; " + d.promoteText()
	}
}
