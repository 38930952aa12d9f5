package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
	"github.com/weir-dev/weir/rollout/words"
)

// Fleet is what a Rollout's class, its predecessors and the Freezes allow.
type Fleet struct {
	gate.Freezes
	// Class is the Rollout's class. ClassRevision changes whenever the class may have changed the steps.
	Class         v1alpha1.ClassStatus
	ClassRevision string
	// Limit is the maxConcurrentReleases of the class. If it is not 0, a release needs a slot to advance.
	// After a decision that waits with WaitQueued, the caller tries to reserve one, and decides again.
	Limit int32
	// HasSlot and HasRevertSlot are true if a slot is reserved for an ordinary release, or for a revert.
	HasSlot, HasRevertSlot bool
	// IsFull is true if other Rollouts use or wait for all ordinary slots. It is set only while a release
	// runs whose workload has a newer template.
	IsFull bool
	// Approvals are the approvals that the class requires.
	Approvals []v1alpha1.ClassApproval
	// Conditions report defaults of the class that do not fit. Their types begin with "Default".
	Conditions []metav1.Condition
	// Predecessors are the entries of spec.releaseAfter. ObservedSince is when this process first observed the Rollout.
	Predecessors  []predecessor.Entry
	ObservedSince time.Time
}

// ClassField is the Field of a problem with the Rollout's class. The steps and approvals of the class may
// then be missing from the input.
const ClassField = "spec.rolloutClassName"

func (o *observation) hasClassProblem() bool {
	return slices.ContainsFunc(o.in.Problems, func(p Problem) bool { return p.Field == ClassField })
}

// hasUnknownSteps reports whether the default steps may only stand for those of a missing class.
func (o *observation) hasUnknownSteps() bool { return len(o.plan.steps) == 0 && o.hasClassProblem() }

// recordClass records a change to another class. Its gates may be stricter, so approvals are counted again.
func (d *draft) recordClass() {
	if class := d.in.Fleet.Class; class.Name != d.st.Class.Name {
		st := d.edit()
		st.Class, st.Release.ClassApprovals = class, nil
		st.Record.SlotReleased = d.stage.UnderWay() // Its slot belongs to the former class.
	}
}

// isClassEdited reports whether the class has changed while the release runs its steps.
func (o *observation) isClassEdited() bool {
	return o.stage == v1alpha1.StageProgressing && o.st.Record.ClassRevision != o.in.Fleet.ClassRevision && !o.hasClassProblem()
}

// hasNewClassConditions reports whether Fleet.Conditions differ from the recorded ones.
func (d *description) hasNewClassConditions() bool {
	next := d.in.Fleet.Conditions
	return conditions.HasTransition(d.old.Conditions, next) || slices.ContainsFunc(d.old.Conditions, func(c metav1.Condition) bool {
		return strings.HasPrefix(c.Type, "Default") && conditions.Find(next, c.Type).Type == ""
	})
}

// awaitTurn reports whether its ConfigMaps, Freezes, windows, predecessors, its MetricSources and the limit of the class
// let the release of the workload's template begin. It must be the last check before start, because WaitQueued reserves a slot.
func (d *decider) awaitTurn() bool {
	if !d.awaitConfig() {
		return false
	}
	f := &d.in.Fleet
	switch {
	case f.NoStart == nil && f.Limit == 0 && len(f.Predecessors) == 0 && !d.lacksSource(), d.approvals.NextExpedite() != nil:
		return true
	case !d.in.Fresh:
		return d.awaitLiveRead() // The caches show neither a revert nor what the push did to the Services.
	}
	next := v1alpha1.NextStatus{Revision: d.in.Target.Revision, Revert: d.templateGoesBack()}
	var wait Waiting
	switch freeze := d.templateBlocker(); {
	case freeze != nil && d.mayBeginEarly():
		return true
	case freeze != nil:
		next.Reason, wait = frozenState(freeze), frozenWait(freeze)
		d.wake(f.Until)
	case d.needsSlot(next.Revert):
		next.Reason, wait = v1alpha1.ReasonQueued, Waiting{Reason: WaitQueued, Message: d.slotText()}
	default:
		return true
	}
	if d.isExempt() { // It may have to wait for more when the exemption ends.
		d.wake(d.templateVersion().replacement(d.old.History).EndTime.Add(d.in.Rollout.Spec.RevertsWithin()))
	}
	if d.next = next; d.stage == v1alpha1.StageIdle {
		d.keepServicesOnStable()
	}
	return d.awaitAs(wait)
}

func frozenState(f *gate.Freeze) string {
	switch {
	case f.Predecessor != nil:
		return v1alpha1.ReasonWaitingForPredecessor
	case f.Source != "":
		return v1alpha1.ReasonWaitingForEvidence
	}
	return v1alpha1.ReasonFrozen
}

func frozenWait(f *gate.Freeze) Waiting {
	w := Waiting{Reason: WaitFrozen, Message: f.WaitingFor, Summary: "Waiting for " + cmp.Or(f.Event, f.WaitingFor), Until: f.End}
	if f.Predecessor != nil {
		w.Reason, w.Predecessor = WaitPredecessor, f.Predecessor
	}
	if f.Source != "" {
		w.Reason = WaitMissingData
	}
	return w
}

// recordNext records the version that awaitTurn has held, or that there is none.
func (d *decider) recordNext() {
	was, next := d.st.Next, d.next
	if next.Revision == was.Revision {
		next.Since = was.Since
	} else if next.Revision != "" {
		next.Since = micro(d.in.Now)
	}
	if next == was || next.Revision == "" && d.keepsNext() {
		return
	}
	if d.edit().Next = next; next.Revision != "" {
		d.recordGeneration()
		d.event(EventNormal, next.Reason, "Hold", d.describe().describeNext().Message)
	}
}

// keepsNext reports whether a waiting version keeps its position although the decision did not reach
// awaitTurn. Otherwise every scaling of the workload would cost it that, and two status updates.
func (d *decider) keepsNext() bool {
	revision := d.in.Target.Revision
	transient := !d.observed || d.needsConfig || d.waitsFor(WaitPin, WaitRemoval, WaitExposure)
	return transient && (revision == d.st.Next.Revision || revision == PendingRevision) && d.st.Release.Number == d.old.Release.Number &&
		d.held && !d.deleting && !d.isPaused()
}

// recordExpedite records an Approval that expedites the release. It may be nil.
func (d *draft) recordExpedite(a *v1alpha1.Approval) {
	if a == nil || d.st.Release.ExpeditedBy != "" {
		return
	}
	r := &d.edit().Release
	r.ExpeditedBy = words.Clip(a.Spec.Approver.Username, maxUsername)
	d.event(EventNormal, "Expedited", "Expedite", fmt.Sprintf("%s is expedited by %s%s", d.releaseTitle(), r.ExpeditedBy, words.Because(words.Plain(a.Spec.Reason))))
}

// templateBlocker is like templateFreeze, but also returns the outage of a MetricSource. It needs live reads.
func (o *observation) templateBlocker() *gate.Freeze {
	if f := o.templateFreeze(); f != nil || !o.templateNeedsSource() {
		return f
	}
	return o.in.DownSource.freeze()
}

// templateFreeze returns the Freeze, window or predecessor that keeps the workload's template from beginning unless
// it is expedited, or nil.
func (o *observation) templateFreeze() *gate.Freeze {
	if f := o.in.Fleet.NoStart; f != nil && !o.isExempt() && !o.templateVersion().isReturn(o.old.History) {
		return f
	}
	if !o.in.Fresh && len(o.in.Fleet.Predecessors) > 0 {
		return &gate.Freeze{WaitingFor: "spec.releaseAfter"} // The caches do not show which version it is.
	}
	return o.templatePredecessor().Freeze()
}

// freeze returns what keeps the running release from growing: a Freeze, a window, a predecessor, a MetricSource or the
// lack of a slot. It returns nil if the release may grow.
func (o *observation) freeze() *gate.Freeze {
	if f := o.scheduledFreeze(); f != nil || !o.lacksSlot() {
		return f
	}
	return &gate.Freeze{WaitingFor: o.slotText()}
}

// scheduledFreeze is like freeze, but ignores slots. A release that has yet to get the pods of its first
// step counts as a new one.
func (o *observation) scheduledFreeze() *gate.Freeze {
	switch r := &o.st.Release; {
	case !o.stage.GoesUp(), r.Revert, r.ExpeditedBy != "":
		return nil
	case recordedVersion(o.st).asPromoted(o.old.History).isReturn(o.old.History):
		return o.releasePredecessor().Freeze()
	case o.stage == v1alpha1.StageProgressing && o.isDormant() && r.StepIndex == 0 && r.ExposedSeconds == 0:
		return cmp.Or(o.in.Fleet.NoStart, o.releasePredecessor().Freeze(), o.sourceFreeze())
	default:
		return cmp.Or(o.in.Fleet.NoGrowth, o.releasePredecessor().Freeze())
	}
}

// isStopped reports whether freeze keeps a step from getting its exposure, or a promotion from going on. A
// step that has its exposure still runs its gates, and the canary may still become the fallback.
func (o *observation) isStopped() bool {
	if o.freeze() == nil || o.hasTooFewReplicas() {
		return false
	}
	if o.isShielded() && o.scheduledFreeze() == nil {
		return false // A held release asks for no slot, but its canary must keep up with the workload.
	}
	if o.isApplied() {
		return o.stage == v1alpha1.StagePromoting
	}
	written := o.routed && !o.st.Record.Lowered && o.in.Route.carries(o.allowed())
	return !written && !o.isStableDown()
}

// awaitStopped keeps a stopped release where it is. The pods that it has must still meet the deadline.
func (d *decider) awaitStopped() {
	if !d.recordLostExposure() || !d.stage.GoesUp() {
		return
	}
	if d.hasSurplus() && (!d.switched || AllowedWeight(d.st) > 0) {
		d.ensureSize(routesKept)
	}
	if c := d.canary.orEmpty(); c.Available < min(c.Size, d.requiredSize()) {
		d.awaitPods()
		return
	}
	if d.stopDeadline(); !d.isBanned() {
		d.awaitUnfrozen()
	}
}

// isDormant reports whether the canary has neither traffic nor pods, although its step may ask for them.
func (o *observation) isDormant() bool {
	return o.st.Record.Lowered && !o.canary.wantsPods()
}

// awaitUnfrozen reports whether Freezes, windows, predecessors and the limit of the class let the running release grow.
func (d *decider) awaitUnfrozen() bool {
	f := d.freeze()
	if f == nil {
		return true
	}
	if d.scheduledFreeze() == nil {
		return d.await(WaitQueued, f.WaitingFor)
	}
	if d.awaitAs(frozenWait(f)); d.describe().waitingFor() != d.old.WaitingFor {
		d.event(EventNormal, frozenState(f), "Hold", fmt.Sprintf("Release %d waits at %s for %s%s",
			d.st.Release.Number, d.stepText(), f.WaitingFor, freezeReason(f)))
	}
	return false
}

// assessNext derives the state while a version waits for its turn.
func (d *description) assessNext() report {
	r := d.describeNext()
	if d.fallback().isActive() && !d.isDownAfterRollback() {
		r.lead("The stable version" + d.shortageText() + ", so " + d.baseText() + " keeps serving")
		r.NotReady, r.Reason, r.Message = true, v1alpha1.ReasonHeld, r.summary+". "+r.Message
	}
	return r
}

// describeNext describes a version that waits for its turn. It omits the limit, so that an edit of the class
// does not update every waiting Rollout.
func (d *description) describeNext() report {
	version := d.title(d.next.Revision)
	r := report{State: conditions.State{Reason: d.next.Reason}, summary: version + " waits for " + d.waiting.Message}
	r.Message = r.summary + ", which limits concurrent releases"
	if f := d.templateBlocker(); f != nil {
		r.Message, r.summary = r.summary, version+" waits for "+cmp.Or(f.Event, f.WaitingFor)
		if f.Predecessor != nil {
			d.describePredecessor(&r, f)
			return r
		}
		if f.Source != "" {
			r.Reason = d.waitState()
			d.describeSource(&r, f)
			return r
		}
		r.Message += freezeReason(f)
		r.explain("Releases are frozen" + freezeReason(f))
	}
	r.offer("To begin now, despite Freezes, windows and the queue, a user with the verb expedite can run " + words.Command("expedite", d.reference()))
	return r
}

func freezeReason(f *gate.Freeze) string {
	if f.Reason == "" {
		return ""
	}
	return " (" + words.Plain(f.Reason) + ")"
}

// describePolicy adds what Freezes and the class mean for a running release.
func (d *description) describePolicy(r *report) {
	switch f := d.freeze(); {
	case d.waiting.Reason == WaitPredecessor && f != nil:
		d.describePredecessor(r, f)
	case d.waiting.Reason == WaitMissingData && f != nil && f.Source != "":
		d.describeSource(r, f)
	case d.waiting.Reason == WaitFrozen && f != nil:
		r.add("Releases are frozen" + freezeReason(f))
		r.offer("To continue now, despite Freezes, windows and the queue, a user with the verb expedite can run " + words.Command("expedite", d.reference()))
	case d.isWithheld() && d.waiting.Reason == WaitApproval:
		r.add("Class " + d.in.Fleet.Class.Name + " requires the approval before this step")
	case d.approvals.Command(v1alpha1.ActionPromote) == nil:
	case f != nil:
		r.explain("The requested promotion waits for " + cmp.Or(f.Event, f.WaitingFor))
		r.offer("The requested promotion waits for " + d.promotionBlocker())
	case d.promotionBlocker() != "":
		r.add("The requested promotion waits for " + d.promotionBlocker())
	}
}

// promotionBlocker returns what the promote command cannot skip, or "".
func (o *observation) promotionBlocker() string {
	if f := o.freeze(); f != nil {
		return f.WaitingFor + ", or for " + words.Command("expedite", o.reference())
	}
	if names := o.missingClassApprovals(v1alpha1.FullWeight); len(names) > 0 {
		return approvalsText(names) + " of class " + o.in.Fleet.Class.Name
	}
	return ""
}

// isFallbackForbidden reports whether the class or a Freeze keeps a running release from serving in place
// of stable. For a StatefulSet, that would be a promotion.
func (o *observation) isFallbackForbidden() bool {
	return o.stage == v1alpha1.StageProgressing &&
		(o.hasClassProblem() || o.needsClassApproval(v1alpha1.FullWeight) || o.isWithheld() || o.stateful && o.freeze() != nil)
}
