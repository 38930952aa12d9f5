package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// limits is what holds for every goal.
type limits struct {
	// weight and rules are the most that the routes may send the canary.
	weight int32
	rules  string
	// isDeferred is true if that is the exposure of an interrupted step. See defersDecrease.
	isDeferred bool
	// isWithdrawn is true if the canary must get no new callers.
	isWithdrawn bool
	// skipsWaits is true if a wait for the load balancer would protect no request.
	skipsWaits bool
}

func (o *observation) limits() limits {
	l := limits{
		isDeferred: o.defersDecrease(), isWithdrawn: o.stage == v1alpha1.StageRollingBack && !o.hasReplacedPods(),
		skipsWaits: o.delay > 0 && o.hasNoRequestsToProtect(),
	}
	if r := &o.st.Record; !r.Lowered || l.isDeferred {
		l.weight, l.rules = r.DesiredWeight, r.DesiredExtras
	}
	return l
}

// An interruption is a reason to take the canary's traffic without ending its release. The step starts over afterward.
type interruption struct {
	// event tells users why, unless it is the zero value.
	event Event
	// isCertain is true if cached reads suffice. They may combine a new weight with old pods, or lack an Approval.
	isCertain bool
	// isLoss is true if the canary has lost its pods or a Service, and isAsleep if the workload is too small for it.
	isLoss, isAsleep bool
}

// lowered returns the event of most interruptions.
func lowered(message string) Event {
	return Event{Type: EventWarning, Reason: "ExposureLowered", Action: "LowerExposure", Message: message}
}

const goesToStable = "The canary's traffic goes to stable"

// interruption returns why the canary cannot have its traffic now, or nil.
func (o *observation) interruption() *interruption {
	hasWeight := o.in.Route.exposes() && !o.st.Record.Lowered
	switch lost, problem := o.exposureLost(), o.routeProblem(); {
	case o.hasUnreadTrouble():
		return &interruption{isCertain: true, event: lowered(goesToStable + " because Weir cannot check its failing pods: " + o.readError)}
	case lost != "":
		return &interruption{isLoss: true, event: lowered(o.byKind(goesToStable, "The step is interrupted") + " because " + lost)}
	case problem != nil && hasWeight && o.stableAvailable > 0:
		return &interruption{event: lowered(goesToStable + " because of a problem with the routes: " + problem.Message)}
	case o.autoscalerProblem() != nil && hasWeight:
		return &interruption{event: lowered(goesToStable + " because " + o.autoscalerProblem().Message)}
	case o.hasTooFewReplicas() && !o.st.Record.Asleep:
		return &interruption{isAsleep: true}
	}
	return nil
}

// prohibition is like interruption, for a canary that could have its traffic but may not. An edit, a scale-down
// or the end of a fallback can change it.
func (o *observation) prohibition() *interruption {
	switch {
	case o.st.Record.Lowered, o.isOnlyServer():
		return nil
	case o.isUnapproved():
		missing := approvalsText(o.missingClassApprovals(o.currentShare()))
		return &interruption{event: lowered("The step is interrupted because it now needs " + missing + " of class " + o.in.Fleet.Class.Name)}
	case !o.isShielded() && !o.removesPods():
		return nil
	case o.isSkewed():
		return &interruption{event: lowered(goesToStable + " because " + gate.SkewCause)}
	case o.harm() == nil:
		return &interruption{event: lowered(goesToStable + " because Weir cannot see it")}
	case gate.IsRename(o.harm().GateStatus):
		return &interruption{event: lowered(goesToStable + " because " + gate.RenameCause)}
	default:
		return &interruption{event: lowered(goesToStable + " because it looks harmful")}
	}
}

// interrupt records i, which may be nil, and so lowers the limits. It returns false if that needs live reads.
func (d *draft) interrupt(i *interruption) bool {
	if i == nil {
		return true
	}
	if !i.isCertain && !d.ensureLive() {
		return false
	}
	exposed := d.exposedSeconds()
	d.stopClock()
	st := d.edit()
	switch st.Record.Lowered = true; {
	case i.isAsleep:
		st.Record.Asleep, st.Release.ExposedSeconds = true, exposed
	case i.isLoss && d.isOwnLoss():
		st.Record.Lowerings++
	case i.isLoss && d.available > 0 && d.lacksCanaryService():
		d.countServiceDeletion()
	}
	if e := i.event; e.Reason != "" {
		d.event(e.Type, e.Reason, e.Action, e.Message)
	}
	return true
}

// defersDecrease reports whether an interrupted step keeps the traffic that it still has, because the canary
// has the only available pods by now.
func (o *observation) defersDecrease() bool {
	return o.st.Record.Lowered && o.stage.GoesUp() && o.isCanaryAlone() && o.isOnlyServer() && !o.hasTooFewReplicas() &&
		!o.isRejected() && !o.lacksCanaryService()
}

// hasNoRequestsToProtect reports whether the canary has gone with its workload, or no pod is left to take requests while a wait
// would keep a canary running at zero replicas, or would delay a fix or a deletion.
func (o *observation) hasNoRequestsToProtect() bool {
	isScaledDown := o.in.Target.Replicas == 0 && (o.observed || o.active == 0) // A scale-up may yet come first.
	switch {
	case o.hasNothingToProtect(), isScaledDown && !o.isWorkloadLost() && o.runsCanary():
		return true
	case o.stage.GoesUp() || slices.ContainsFunc(o.groups, (*podGroup).isUp):
		return false
	default:
		return o.deleting || o.in.Target.Replicas > 0 && o.hasNewTemplate()
	}
}
