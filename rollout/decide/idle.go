package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// planIdle maintains the workload between releases, and starts a release for a new template.
func (d *decider) planIdle() {
	t := &d.in.Target
	switch {
	case d.deleting:
		d.leave()
	case len(d.in.Problems) > 0:
		if d.mayHold() {
			d.strategy.hold(holdDespiteProblem)
		}
		d.keepServicesOnStable()
		if isExposed := d.ownsRoutes() && d.in.Route.exposes(); isExposed && d.ensureLive() && d.onlyRoutedServer() == nil {
			d.ensure(d.closedGoal("no release is under way"))
		}
		d.await(WaitProblem, d.in.Problems[0].Message)
	case t.UID == "" && !d.in.Fresh:
		// The cache has only labeled workloads, and the label may have been removed.
		d.awaitLiveRead()
	case t.UID == "":
		d.await(WaitWorkload, "the workload to exist")
	default:
		if d.strategy.settle() {
			d.begin()
		}
	}
	waits := (d.isWaiting() || d.waitsFor(WaitScaledToZero)) && d.held && d.hasOtherTemplate()
	if waits && d.mayHold() {
		d.ensureFinalizer() // A workload whose Rollout is gone would be resumed.
	}
}

// mayHold reports whether Weir holds new templates. It does so even if the spec is invalid, or they
// would skip all gates. It does not if the workload is another Rollout's or cannot be released in steps.
func (o *observation) mayHold() bool {
	return !o.unmanaged && !slices.ContainsFunc(o.in.Problems, func(p Problem) bool { return strings.HasPrefix(p.Field, workloadField) })
}

// ownsRoutes reports whether no problem suggests that a split of the routes is another Rollout's.
func (o *observation) ownsRoutes() bool {
	return o.mayHold() && !slices.ContainsFunc(o.in.Problems, func(p Problem) bool { return strings.HasPrefix(p.Field, "spec.traffic") })
}

func (d *decider) setStable(r v1alpha1.RevisionStatus) {
	d.edit().Stable = r
	d.refresh()
}

// begin starts the release of a held template, unless something blocks it.
func (d *decider) begin() {
	t := &d.in.Target
	if d.st.Stable.Revision != d.old.Stable.Revision {
		// Revision names depend on the stable revision, so they must be read again.
		d.await(WaitWorkload, awaitsNewStable)
		return
	}
	if !d.awaitNewTraffic() {
		return
	}
	isFinal := d.observed && d.in.Config.State == ConfigVersioned // Other content would make it another version.
	if isFinal && !d.pausedByOthers && d.stable != nil && d.holdFailed() {
		return
	}
	switch {
	case d.isPaused():
		d.keepServicesOnStable()
		d.awaitAs(cmp.Or(d.suspension(), d.pauseWait))
	case !d.observed:
		d.await(WaitWorkload, awaitsObservation)
	case t.Replicas == 0 && d.mayPromoteAtZero() != "":
		if !d.awaitTurn() {
			return
		}
		d.strategy.resume(t.Revision, 0, d.mayPromoteAtZero())
		d.await(WaitWorkload, "the workload to take its new template at zero replicas: "+d.mayPromoteAtZero())
	case d.active == 0 && t.Replicas > 0 && !d.keepsServing:
		d.await(WaitWorkload, "the workload to run its stable version")
	default:
		if d.awaitRestored() && d.awaitTurn() {
			d.start(v1alpha1.CommandStatus{})
		}
	}
}

// mayPromoteAtZero returns why a template pushed at zero replicas is promoted at once, or "" if it is not.
func (o *observation) mayPromoteAtZero() string {
	switch {
	case o.stable == nil:
		return "nothing is left of the stable version"
	case o.in.Rollout.Spec.OnScaledToZero == v1alpha1.ZeroPromote && (len(o.in.Fleet.Approvals) == 0 || o.isExempt()):
		return "spec.onScaledToZero is Promote"
	default:
		return ""
	}
}

// start records a new release of the workload's template.
func (d *decider) start(command v1alpha1.CommandStatus) {
	t, st := &d.in.Target, d.edit()
	last := d.lastServer()
	d.recordTraffic()
	st.Record.StableCore = cmp.Or(d.stable.orEmpty().Core, st.Record.StableCore)
	before, expedite := *st, d.approvals.NextExpedite()
	goesBack, isExempt := d.isTemplateRevert(), d.isExempt()
	st.Record.Early = d.in.Fresh && expedite == nil && d.mayBeginEarly()
	d.newRelease()
	d.approvals = gate.ApprovalsFor(subjectOf(d.in), nil)
	st.Release.GoesBack = goesBack
	st.Release.Revert = isExempt
	d.noteRestart()
	st.Release.Command, st.Release.Deadline = command, d.deadline
	d.enter(v1alpha1.StageProgressing)
	st.Record.ReleaseSeq, st.Record.ExposureSeq = st.Record.Seq, st.Record.Seq
	if st.Record.Capacity = ""; d.in.Rollout.Spec.CapacityType() == v1alpha1.CapacityReplace {
		st.Record.Capacity = v1alpha1.CapacityReplace
	}
	d.refresh()
	d.inheritConfig(&before)
	asleep := d.hasTooFewReplicas()
	st.Record.Lowered, st.Record.Asleep, st.Record.Lowerings, st.Record.ServiceDeletions = asleep, asleep, 0, 0
	st.Record.Rewrites = v1alpha1.Rewrites{}
	st.Record.Unmet, st.Record.Bypassed, st.Record.RollingUpdate = false, false, false
	st.Record.SlotReleased = t.Replicas == 0 || st.Record.Early // It has needed no slot to begin.
	if st.Record.Replicas = 0; d.inPlace {
		st.Record.Replicas = t.Replicas
	}
	if st.Record.UpdateReplicas = nil; d.stateful {
		st.Record.UpdateReplicas = new(t.Replicas)
	}
	if asleep { // The steps begin when stable has pods again.
		st.Release.Deadline = nil
	}
	d.recordSteps()
	d.recordGeneration()
	d.refresh()
	st.Release.PendingApprovals = d.openApprovals(0)
	first := d.plan.at(0)
	st.Release.StepName = first.name
	st.Record.DesiredWeight, st.Record.DesiredExtras = first.exposure(t.Replicas, d.sharing), first.rules.ID()
	st.Record.Lowered = asleep || st.Record.Early || d.isUnapproved()
	if d.mayKeepServing(last) {
		st.Record.StandIn = last.Hash
		d.refresh()
	}
	how := "with " + words.Count(d.plan.count(), "step")
	if isExempt {
		how = "as a revert that skips the steps"
	} else if goesBack {
		how = "as a revert that skips the steps, apart from approvals and smoke tests"
	}
	note := fmt.Sprintf("%s begins, %s; stable is %s", d.releaseTitle(), how, d.name(st.Stable.Revision))
	if warning := words.NoAnalysis(d.in.Rollout); warning != "" {
		note += ". " + warning
	}
	d.event(EventNormal, "ReleaseStarted", "StartRelease", note)
	d.inheritApprovals(&before)
	d.recordExpedite(expedite)
}
