package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// A class with a limit has that many slots. A release has one while it can advance. It gives the slot up
// while it cannot, and then stays at its step, as in a Freeze, until it gets one again.

func (o *observation) slotText() string { return "a slot in class " + o.in.Fleet.Class.Name }

// isReserved reports whether the caller has reserved a slot of the given kind.
func (f *Fleet) isReserved(isRevert bool) bool {
	if isRevert {
		return f.HasRevertSlot
	}
	return f.HasSlot
}

// needsSlot reports whether the next release has yet to get a slot. A workload that serves nothing needs none.
func (o *observation) needsSlot(isRevert bool) bool {
	f := &o.in.Fleet
	return f.Limit > 0 && !f.isReserved(isRevert) && o.in.Target.Replicas > 0 && (o.stableAvailable > 0 || o.stateful && !o.isDownAfterRollback()) &&
		(o.st.Release.Cause != v1alpha1.CauseSuperseded || !o.mayPassSlotOn(isRevert))
}

// mayPassSlotOn reports whether a version that supersedes the recorded release gets its slot.
func (o *observation) mayPassSlotOn(isRevert bool) bool {
	r := &o.old.Release
	usesSlot := r.Stage.UnderWay() && !o.old.Record.SlotReleased && r.ExpeditedBy == "" && o.hasSlotTimeLeft()
	return usesSlot && r.IsRevert() == isRevert && o.old.Class.Name == o.in.Fleet.Class.Name
}

// hasSlotTimeLeft reports whether the recorded release, and those that it inherited its slot from, have had
// it for less than MaxSlotTime. Otherwise frequent pushes would keep a slot forever.
func (o *observation) hasSlotTimeLeft() bool {
	since, history := o.old.Release.StartTime, o.old.History
	inherited := 0
	for ; inherited < len(history) && history[inherited].Cause == v1alpha1.CauseSuperseded && history[inherited].EndTime.Equal(since); inherited++ {
		since = history[inherited].StartTime
	}
	return inherited < maxHistory && since != nil && o.in.Now.Sub(since.Time) < gate.MaxSlotTime
}

// hasSlot reports whether the running release has a slot, or may take one.
func (o *observation) hasSlot() bool {
	f, r := &o.in.Fleet, &o.st.Release
	return !o.st.Record.SlotReleased || f.Limit == 0 && !o.hasClassProblem() || f.isReserved(r.IsRevert()) || r.ExpeditedBy != ""
}

// lacksSlot reports whether the running release has to get a slot before it goes on.
func (o *observation) lacksSlot() bool {
	// A missing pod counts as updated as soon as the step begins. Stopping the step for that would undo it, again and again.
	isDown := o.isStableDown() || o.stateful && o.hasNoPodToUpdate()
	return o.stage.GoesUp() && !o.hasSlot() && !o.hasTooFewReplicas() && (!isDown || o.awaitsStart())
}

// updateSlot records whether the release has a slot or waits for one. It needs the final wait of the decision.
func (d *decider) updateSlot() {
	if d.lacksSlot() && d.couldGoOn() {
		d.await(WaitQueued, d.slotText())
	}
	if d.waiting.Reason == WaitQueued && !d.in.Fresh {
		d.prefersLive = true // The caller reserves the slot for this input.
	}
	released := d.stage.UnderWay() && (!d.hasSlot() || d.in.Fleet.Limit > 0 && !d.awaitStandstill())
	requested := d.stage.GoesUp() && d.waiting.Reason == WaitQueued
	if r := &d.st.Record; released == r.SlotReleased && requested == (r.SlotRequestTime != nil) {
		return
	}
	r := &d.edit().Record
	if r.SlotReleased, r.SlotRequestTime = released, nil; requested {
		r.SlotRequestTime = micro(d.in.Now)
	}
}

// couldGoOn reports whether the release waits only for gates that pass by themselves, or that a promote
// command skips.
func (d *decider) couldGoOn() bool {
	endsSoon := d.waitsFor(WaitHold, WaitAnalysis, WaitShare, WaitJob) && !gate.AwaitsUsers(d.gates)

	return (endsSoon || d.isPromotionDue) && d.scheduledFreeze() == nil
}

// awaitStandstill reports whether the release can advance, and so keeps its slot. One that a fault blocks
// keeps it for MaxSlotTime, because the next release would probably meet the same fault. So does one that lacks
// users, who may come at any moment.
func (d *decider) awaitStandstill() bool {
	r := &d.st.Release
	if d.stage.GoesUp() && d.waitsFor(WaitApproval, WaitTimedOut, WaitPaused, WaitProblem, WaitFrozen, WaitPredecessor, WaitScaledToZero, WaitTemplate) {
		return false
	}
	advances := d.stage.GoesUp() && d.describe().state() != v1alpha1.ReasonHeld && !gate.AwaitsUsers(d.gates)
	if r.StartTime == nil || advances {
		return true
	}
	until := r.StartTime.Add(gate.MaxSlotTime)
	if r.Deadline != nil && r.Deadline.After(until) && !d.stage.GoesUp() {
		until = r.Deadline.Time
	}
	if d.isRolling() && !d.held { // The update itself may free the room that it lacks.
		until = d.describe().progress().moved.Add(gate.MaxSlotTime)
	}
	return !d.awaitTime(until)
}
