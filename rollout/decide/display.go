package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
	"github.com/weir-dev/weir/rollout/words"
)

// shortWait is how long a transient wait may last before the status shows it.
const shortWait = 30 * time.Second

// freshFor is the maximum age of the analysis results in the status while a step waits for them.
const freshFor = time.Minute

// minRateSpan is the shortest measurement that gives status.release.requestsPerHour.
const minRateSpan = time.Minute

// display writes a description to the informational fields of the status.
type display struct {
	*description
	out *draft
}

// update updates the informational fields if the status changes anyway, or if users need to know.
func (d display) update() {
	d.down = d.isStableDown()
	d.checkHealth()
	d.reportConfigLoss()
	d.out.wake(d.heldAt())
	if d.deleting && d.st == d.old && (!d.finalizer || (!d.hasNewTrouble() || len(d.effects) > 0) && !d.out.awaitTime(d.progress().began.Add(shortWait))) {
		return
	}
	if d.st.ObservedGeneration != d.in.Rollout.Generation || d.hasNewClassConditions() {
		d.out.edit()
	}
	if d.hasNewGeneration() && d.observed && d.st.Release.VerifiedAt != nil { // The gates may take long.
		d.out.edit()
	}
	if d.st == d.old && !d.awaitDisplayChange() {
		return
	}
	if d.in.Fresh && d.trouble != "" && d.old.Stable.Trouble == "" {
		d.out.event(EventWarning, "StableInTrouble", "Observe", fmt.Sprintf("Stable %s cannot start pods: %s", d.name(d.st.Stable.Revision), d.trouble))
	}
	if d.stage.GoesUp() && d.down && !d.hasReportedStableDown() && d.old.Stable.Replicas > 0 {
		text, advice := d.outageText()
		d.out.event(EventWarning, "StableUnavailable", "Observe", text+advice)
	}
	d.show()
}

// hasNewGeneration reports whether the workload has changed during a release, but still has the canary's template.
// Scaling and annotations do that. Pipelines trust the status only once it has their generation.
func (d *description) hasNewGeneration() bool {
	return d.stage.GoesUp() && d.in.Target.Revision == d.st.Canary.Revision && d.isWorkloadNewer()
}

// show writes the informational fields of the status.
func (d display) show() {
	st, t := d.out.edit(), &d.in.Target
	st.ObservedGeneration, st.Workload.Hold = d.in.Rollout.Generation, t.Hold
	st.Workload.ManagedBy = cmp.Or(t.ManagedBy, st.Workload.ManagedBy) // Advice is also needed before the first release.
	if st.Class = d.in.Fleet.Class; d.stage.GoesUp() {
		d.out.recordSteps()
	}
	if d.hasNewGeneration() {
		d.out.recordGeneration()
	}
	if d.gates != nil {
		st.Release.Gates = append(gate.Statuses(d.gates), d.recordedClassGates()...)
	}
	if d.in.hasPods() {
		st.Stable.Trouble = words.Clip(d.trouble, maxTrouble)
	}
	if d.in.Unread.Message == "" {
		d.out.rememberPorts()
		d.out.rememberTraffic()
	}
	d.out.recordAccepted()
	d.out.recordSharedConfig()
	if s := d.stable.orEmpty(); d.stable != nil || d.in.Fresh {
		st.Stable.Replicas, st.Stable.AvailableReplicas = s.Size, s.Available
	}
	if st.Canary.Revision != "" {
		st.Canary.Replicas, st.Canary.AvailableReplicas = d.canary.orEmpty().Size, d.available
	}
	x, a := &st.Exposure, &st.Analysis
	before := x.Configured
	*x = d.shares()
	switch m, since := d.in.Measured, d.old.Release.VerifiedAt; {
	case m != nil && m.Total > 0 && since != nil && !m.Start.Before(since.Time):
		x.Measured, x.MeasuredRequests, x.NotMeasured = v1alpha1.FormatWeight(m.weight()), m.Total, ""
		if span := m.End.Sub(m.Start); st.Release.RequestsPerHour == 0 && span >= minRateSpan {
			st.Release.RequestsPerHour = int64(float64(m.Total) / span.Hours())
		}
	case m != nil && m.Problem != "":
		x.Measured, x.MeasuredRequests, x.NotMeasured = "", 0, words.Clip(m.Problem, 1024)
	case d.stage.GoesUp() && x.Configured != before:
		// The measurement belongs to the previous weight.
		x.Measured, x.MeasuredRequests, x.NotMeasured = "", 0, ""
	}
	x.Desired = v1alpha1.FormatWeight(AllowedWeight(st))
	switch d.stage {
	case v1alpha1.StageIdle:
		*x, st.Release.Position = v1alpha1.ExposureStatus{}, ""
	case v1alpha1.StageRollingBack, v1alpha1.StageAborted:
		x.Desired = v1alpha1.FormatWeight(0)
		x.Rejection, x.RejectedGeneration = "", 0
	case v1alpha1.StageProgressing:
		if !d.hasUnknownSteps() {
			st.Release.Position = d.plan.position(d.st.Release.StepIndex)
		}
	default:
	}
	a.EstimatedTime = nil
	if g := gate.Awaited(d.gates); g != nil {
		a.EstimatedTime = g.Expected
	}
	d.showVerdict()
	d.setConditions()
	st.WaitingFor = conditions.WaitingFor(d.waitingFor(), st.Conditions)
}

// showVerdict writes the release's latest verdict, if there is one. A canary that has lost its traffic because it
// looks harmful keeps the verdict that shows why.
func (d display) showVerdict() {
	isKept := (d.isShielded() || d.servesThroughPods()) && d.old.Record.Lowered && d.st.Release.VerifiedAt == nil
	if v := d.verdict; v != nil && !isKept {
		a := &d.out.edit().Analysis
		d.out.recordNotices()
		d.st.Release.Blind = v.IsBlind
		a.Verdict, a.Reason, a.Message = d.shownVerdict(v), words.Clip(v.Reason, maxReason), words.Clip(v.Message, 1024)
		a.Metrics, a.Slices, a.WindowEnd = v.Metrics, v.Slices, nil
		if !v.WindowEnd.IsZero() {
			a.WindowEnd = gate.Second(v.WindowEnd)
		}
	}
}

// rulesSuffix returns the suffix for a displayed weight if the routes have the step's routing rules.
func (d *description) rulesSuffix() string {
	switch e := d.step().rules; {
	case d.in.Route.Extras != e.ID():
		return ""
	case e.Mirror != nil:
		return " + mirror"
	default:
		return " + match"
	}
}

// awaitDisplayChange reports whether the display alone justifies a status update. It may schedule a later check.
func (d display) awaitDisplayChange() bool {
	// Do not keep showing a time that has passed.
	shown := WaitReason(d.old.Wait.Reason)
	drained := d.waiting.Reason != shown && (shown == WaitDrain || shown == WaitPropagation)
	if d.hasNewTrouble() {
		return true
	}
	if d.stage.GoesUp() && d.down != d.hasReportedStableDown() || d.awaitEvidence() || drained || d.hasStaleShares() || d.hasStalePodCounts() {
		return true
	}
	if d.isReconnecting() {
		return false // The recorded wait probably still holds.
	}
	was := stateOf(d.old)
	if (d.state() == v1alpha1.ReasonHeld) != (was == v1alpha1.ReasonHeld) && d.assess().Reason != was {
		return true
	}
	isShown := conditions.IsWaitShown(d.st.WaitingFor, d.waitingFor(), d.st.Conditions)
	switch d.waiting.Reason {
	case WaitApproval, WaitHold, WaitAnalysis, WaitMissingData, WaitTimedOut, WaitShare, WaitJob, WaitJobBarred, WaitPaused, WaitFrozen, WaitPredecessor, WaitQueued,
		WaitObstacle, WaitStuck, WaitScaledToZero, WaitProblem, WaitHoldBypassed, WaitFirst, WaitStable, WaitRejected, WaitWrite, WaitTemplate, WaitPropagation:
		// These waits last until a user, the analysis or a timer ends them.
		return d.hasNewWait() || !isShown || d.hasNewAnswers() || d.hasNewConditions()
	case WaitNothing, WaitRevert:
		return d.hasNewWait() || d.hasNewConditions()
	default:
		if d.hasOutdatedResult() || d.hasNewStall() || d.stage.GoesUp() && (was == v1alpha1.ReasonFrozen || shown == WaitPredecessor) {
			return true
		}
		if d.isRollbackUnconfirmed() && len(d.effects) == 0 && d.hasNewConditions() {
			return true
		}
		// The other waits are transient, and are shown only if they last.
		isOutdated := d.hasNewWait() || !isShown || d.state() != was && d.assess().Reason != was
		return isOutdated && d.out.awaitTime(cmp.Or(d.waitsSince(), d.progress().began).Add(shortWait))
	}
}

// hasNewWait reports whether the values of status.wait are outdated. A status without them, from an older
// controller or CRD, is not updated for their sake.
func (d *description) hasNewWait() bool {
	w := &d.old.Wait
	return w.Reason != "" && (w.Reason != shownReason(d.st, d.waiting.Reason) || w.Gate != d.waiting.Gate || w.Images != d.waitingImages() ||
		!predecessor.IsSameWait(w.Predecessor, d.waiting.Predecessor))
}

// hasNewStall reports whether a handover is stalled at another point than the status names. Its waits
// otherwise count as one.
func (d *description) hasNewStall() bool {
	w := &d.old.Wait
	return w.Reason == v1alpha1.WaitHandOver && len(d.effects) == 0 && d.isStalled() && w.Summary != d.waitStatus(new(d.assess())).Summary
}

// hasNewTrouble reports whether status.stable.trouble is outdated.
func (d *description) hasNewTrouble() bool {
	return d.in.Fresh && words.Clip(d.trouble, maxTrouble) != d.st.Stable.Trouble
}

// awaitEvidence reports whether the analysis justifies a status update. It ignores the start of a step.
// Numbers are refreshed once a minute, or less often while a long step waits for another gate.
func (d display) awaitEvidence() bool {
	v, a, g := d.stepVerdict(), &d.st.Analysis, gate.Awaited(d.gates)
	if v == nil {
		return false
	}
	// Only the first estimate causes a status update. Later ones are written with other changes.
	first := g != nil && d.waiting.Reason == WaitAnalysis && a.EstimatedTime == nil && g.Expected != nil && g.Expected.Sub(d.in.Now) > shortWait
	shown, age := d.st.Release.VerifiedAt.Add(shortWait), freshFor
	if g == nil && !d.deferred {
		age = max(age, d.in.Now.Sub(d.st.Release.VerifiedAt.Time)/10)
	}
	if d.shownVerdict(v) == a.Verdict && words.Clip(v.Reason, maxReason) == a.Reason && !first {
		if a.WindowEnd == nil || !gate.Second(v.WindowEnd).After(a.WindowEnd.Time) { // The status has whole seconds.
			return false
		}
		shown = v.Delayed(a.WindowEnd.Add(age))
	}
	return d.out.awaitTime(shown)
}

// hasReportedStableDown reports whether the recorded status shows stable as down, so the warning was sent.
func (d *description) hasReportedStableDown() bool {
	if d.stateful { // Only a change of stableDownSince is news.
		return d.down && (d.old.Release.StableDownSince != nil || d.st.Release.StableDownSince == nil)
	}
	s := &d.old.Stable
	if d.rolls && d.old.Release.Stage == v1alpha1.StagePromoting && d.old.Canary.AvailableReplicas > 0 {
		return false
	}
	return d.old.Release.Stage.GoesUp() && (s.Replicas > 0 || d.old.Record.StandIn != "") && (s.AvailableReplicas == 0 || d.down && d.old.Record.StandIn != "")
}

// waitsSince returns when the current wait began, or zero if that is unknown.
func (o *observation) waitsSince() time.Time {
	switch r := &o.st.Release; {
	case r.DrainUntil != nil:
		return r.DrainUntil.Time
	case r.Deadline != nil:
		return r.Deadline.Add(-o.timeout)
	default:
		return time.Time{}
	}
}

// hasNewAnswers reports whether an approval gate or a Job gate has changed since the last status update.
func (d *description) hasNewAnswers() bool {
	return slices.ContainsFunc(d.gates, func(g gate.Gate) bool {
		r := find(d.st.Release.Gates, func(r v1alpha1.GateStatus) bool { return r.Type == g.Type && r.Name == g.Name })
		isAnswered := r.Type == "" || len(r.Approvers) != len(g.Approvers) || (r.AskedAt == nil) != (g.AskedAt == nil)
		if g.Type == v1alpha1.GateJob {
			return isAnswered || r.State != g.State || r.Reason != g.Reason || (r.Deadline == nil) != (g.Deadline == nil)
		}
		return isAnswered && g.Type == v1alpha1.GateApproval
	})
}

// shownVerdict returns the verdict to display. It is Unproven if a step has advanced without a verdict
// and the analysis is still undecided, or if failures would not have shown.
func (d *description) shownVerdict(v *gate.Verdict) v1alpha1.VerdictValue {
	reassures := v.Value == v1alpha1.VerdictPass || v.Value == v1alpha1.VerdictNoFailure
	if reassures && v.IsBlind {
		return v1alpha1.VerdictUnproven
	}

	sound := v.Value == v1alpha1.VerdictNoFailure || v.Value == v1alpha1.VerdictInconclusive
	if sound && (d.st.Release.UnprovenSteps > 0 || gate.Analysis(d.gates).IsUnproven()) {
		return v1alpha1.VerdictUnproven
	}
	return v.Value
}
