package conditions

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// rule says which state a wait leads to.
type rule struct {
	// state is empty if the stage decides it.
	state string
	// heldAfter is the age from which the wait needs a person. It is zero if its age does not matter.
	heldAfter time.Duration
}

const (
	// controllerTimeout is for the data plane and other controllers. Cloud load balancers often need a minute.
	controllerTimeout = 2 * time.Minute
	// metricsTimeout is for gaps in the metrics, such as a restart of Prometheus or a few failed queries.
	metricsTimeout = 3 * time.Minute
	// ringTimeout is for faults of a ring, which may end with the restart of a node.
	ringTimeout = 5 * time.Minute
	// podTimeout is for waits that include the start or the end of pods.
	podTimeout = 15 * time.Minute
)

// rules applies to Rollouts and CassandraRollouts alike.
var rules = map[v1alpha1.WaitReason]rule{
	v1alpha1.WaitApproval: {state: v1alpha1.ReasonWaitingForApproval},
	v1alpha1.WaitAnalysis: {state: v1alpha1.ReasonWaitingForEvidence},
	v1alpha1.WaitShare:    {state: v1alpha1.ReasonWaitingForEvidence, heldAfter: podTimeout},
	v1alpha1.WaitJob:      {state: v1alpha1.ReasonWaitingForEvidence},

	v1alpha1.WaitMissingData: {state: v1alpha1.ReasonWaitingForEvidence, heldAfter: metricsTimeout},

	v1alpha1.WaitPaused: {state: v1alpha1.ReasonPaused},
	v1alpha1.WaitFrozen: {state: v1alpha1.ReasonFrozen},
	v1alpha1.WaitQueued: {state: v1alpha1.ReasonQueued},

	v1alpha1.WaitPredecessor: {state: v1alpha1.ReasonWaitingForPredecessor},

	v1alpha1.WaitJobBarred: {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitTimedOut:  {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitProblem:   {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitObstacle:  {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitTemplate:  {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitRejected:  {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitStable:    {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitWrite:     {state: v1alpha1.ReasonHeld},
	v1alpha1.WaitHeld:      {state: v1alpha1.ReasonHeld},

	v1alpha1.WaitExposure:  {heldAfter: controllerTimeout},
	v1alpha1.WaitPin:       {heldAfter: controllerTimeout},
	v1alpha1.WaitEndpoints: {heldAfter: controllerTimeout},
	v1alpha1.WaitWorkload:  {heldAfter: controllerTimeout},
	v1alpha1.WaitRegion:    {heldAfter: controllerTimeout},

	v1alpha1.WaitRing: {heldAfter: ringTimeout},
	v1alpha1.WaitBack: {heldAfter: ringTimeout},

	v1alpha1.WaitPods:         {heldAfter: podTimeout},
	v1alpha1.WaitStuck:        {heldAfter: podTimeout},
	v1alpha1.WaitHandOver:     {heldAfter: podTimeout},
	v1alpha1.WaitRemoval:      {heldAfter: podTimeout},
	v1alpha1.WaitFirst:        {heldAfter: podTimeout},
	v1alpha1.WaitHoldBypassed: {heldAfter: podTimeout},
	v1alpha1.WaitDeletion:     {heldAfter: podTimeout},

	v1alpha1.WaitNothing: {state: v1alpha1.ReasonStable},
	v1alpha1.WaitRevert:  {state: v1alpha1.ReasonRolledBack},
}

// HeldAt returns when a wait has lasted long enough to need a person, or zero if its age does not matter.
// A wait is never too long before its stated end.
func HeldAt(w *v1alpha1.WaitStatus) time.Time {
	after := rules[w.Reason].heldAfter
	if after == 0 || w.Since == nil {
		return time.Time{}
	}
	at := w.Since.Add(after)
	if w.Until != nil && w.Until.After(at) {
		return w.Until.Time
	}
	return at
}

// StateOf returns the reason of the Ready condition for a wait.
func StateOf(stage v1alpha1.Stage, w *v1alpha1.WaitStatus, now time.Time) string {
	switch at := HeldAt(w); {
	case !at.IsZero() && !now.Before(at), w.Predecessor.NeedsPerson():
		return v1alpha1.ReasonHeld
	case rules[w.Reason].state != "":
		return rules[w.Reason].state
	case stage == v1alpha1.StagePromoting, stage == v1alpha1.StageAdopting:
		return v1alpha1.ReasonPromoting
	case stage == v1alpha1.StageRollingBack:
		return v1alpha1.ReasonRollingBack
	case stage == v1alpha1.StageAborted:
		return v1alpha1.ReasonRolledBack
	default:
		return v1alpha1.ReasonReleasing
	}
}
