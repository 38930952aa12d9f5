package explain

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Decision is an action that a user can take on a release, such as an approval.
type Decision struct {
	Label  string
	Action v1alpha1.ApprovalAction
	Gate   string
	// Consequence is the warning to show before the user confirms. It is empty for an ordinary approval.
	Consequence string
}

// Decisions returns the decisions about the latest release that are possible now, without checking permissions.
// A ring gets no promotion, which would skip the gates of all datacenters.
func (s Subject) Decisions() []Decision {
	abort, retry := Decision{Label: "Abort...", Action: v1alpha1.ActionAbort}, Decision{Label: "Retry...", Action: v1alpha1.ActionRetry}
	var risks map[string]string
	if s.ring != nil {
		abort.Consequence = s.ringAbortEffect()
		retry.Consequence, risks = "Weir releases the same templates again.", safetyGateRisks
	} else {
		abort.Consequence = words.Join(" ", "Weir rolls the release back.", abortEffect(s.rollout), s.afterAbort())
		retry.Consequence = "Weir releases the same version again, starting at the first step."
	}
	switch {
	case s.IsLetGo, s.IsBeforeRelease() && !s.KeepsUpdatedPods:
	case s.IsBeforeRelease():
		return []Decision{abort}
	case s.KeepsUpdatedPods:
		return []Decision{retry, abort}
	case s.Release.Stage == v1alpha1.StageAborted:
		return []Decision{retry}
	case s.State == v1alpha1.ReasonHeld && s.rollout != nil && helpsToPromote(s.rollout):
		return append(s.gateDecisions(risks), Decision{Label: "Promote...", Action: v1alpha1.ActionPromote, Consequence: s.PromotionSkips()}, abort)
	case s.Release.IsAbortable():
		return append(s.gateDecisions(risks), abort)
	}
	return nil
}

// Buttons returns [Subject.Decisions], after the decision to expedite if a version waits for its turn or for templates.
func (v *View) Buttons() []Decision {
	if !v.mayExpedite() {
		return v.Decisions()
	}
	_, revision := v.Target(v1alpha1.ActionExpedite)
	consequence := v.skippedWaits() + " no longer apply to " + v.VersionName(revision) + "."
	if v.ring != nil {
		consequence = ringExpediteSkips
	}
	consequence += " It still runs all its steps and needs all its approvals."
	if queued := v.Release.QueuedRevision; queued != "" && queued != revision {
		consequence += " The newer " + v.queuedName() + " is not exempt."
	}
	return append([]Decision{{Label: "Expedite...", Action: v1alpha1.ActionExpedite, Consequence: consequence}}, v.Decisions()...)
}

// helpsToPromote reports whether a promotion would unblock the release. A promotion needs more canary
// pods, so it does not help if the current pods fail to start. It also does not help if the cluster
// keeps the step from taking effect, unless only that step's routes were rejected.
func helpsToPromote(r *v1alpha1.Rollout) bool {
	if state, _ := State(r); state == v1alpha1.ReasonHeld && r.Status.Release.VerifiedAt == nil && r.Status.Exposure.Rejection == "" && !SubjectOf(r).looksHarmful() {
		return false
	}
	canary := &r.Status.Canary
	return r.Status.Release.Stage == v1alpha1.StageProgressing && !lacksTemplate(r) && r.Status.Wait.Reason != v1alpha1.WaitPredecessor &&
		canary.AvailableReplicas > 0 && canary.AvailableReplicas >= canary.Replicas
}

// safetyGateRisks holds the warning for approving each safety gate. An accidental click could lose data.
var safetyGateRisks = map[string]string{
	v1alpha1.GateUnhealthy:    "Weir replaces the pods of the nodes that are down, even one that is replaying its commit log.",
	v1alpha1.GateIrreversible: "More nodes will write data that the old version cannot read. They cannot be rolled back.",
	v1alpha1.GateRepaired:     "You confirm that the node that missed writes has been repaired.",
	v1alpha1.GateSchemaFrozen: "You confirm that nobody changes the schema, runs repairs, or adds or removes nodes until the upgrade ends.",
}

// gateDecisions returns the acceptance of a hold, and an approval and a rejection for each waiting approval gate.
// Approving a gate that is listed in risks needs a confirmation.
func (s *Subject) gateDecisions(risks map[string]string) []Decision {
	var all []Decision
	if name := s.FindingGate(); name != "" {
		all = append(all, Decision{Label: "Accept and continue...", Action: v1alpha1.ActionApprove, Gate: name, Consequence: acceptanceEffect})
	}
	var rejection string
	if len(s.finishedDatacenters()) > 0 { // Users may expect a rejection to take those back.
		rejection = s.ringAbortEffect()
	}
	for _, gate := range s.PendingApprovals() {
		approve := Decision{Label: "Approve " + gate, Action: v1alpha1.ActionApprove, Gate: gate, Consequence: risks[gate]}
		if approve.Consequence != "" {
			approve.Label += "..."
		}
		all = append(all, approve, Decision{Label: "Reject " + gate + "...", Action: v1alpha1.ActionReject, Gate: gate, Consequence: rejection})
	}
	return all
}

// PendingApprovals returns the names of the approval gates that are waiting for a decision.
func (s *Subject) PendingApprovals() []string {
	var names []string
	for i := range s.Gates {
		if g := &s.Gates[i]; isWaitingApproval(g) {
			names = append(names, g.Name)
		}
	}
	return names
}

// isWaitingApproval reports whether a gate is an approval that waits for an answer.
func isWaitingApproval(g *v1alpha1.GateStatus) bool {
	return g.Type == v1alpha1.GateApproval && g.State == v1alpha1.GateWaiting
}
