package explain

import (
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Decision is an action that a user can take on a release, such as an approval.
type Decision struct {
	Label  string
	Action v1alpha1.ApprovalAction
	Gate   string
	// Consequence is the warning to show before the user confirms. It is empty for an ordinary approval.
	Consequence string
}

func (r rollout) Decisions() []Decision {
	if r.isUnmanaged() {
		return nil
	}
	abort := Decision{Label: "Abort...", Action: v1alpha1.ActionAbort, Consequence: "Weir rolls the release back." + abortEffect(r.Rollout)}
	retry := Decision{Label: "Retry...", Action: v1alpha1.ActionRetry, Consequence: "Weir releases the same version again, starting at the first step."}
	switch s := r.subject(); {
	case s.IsBeforeRelease() && s.KeepsUpdatedPods:
		return []Decision{abort}
	case s.IsBeforeRelease():
		return nil
	case s.KeepsUpdatedPods:
		return []Decision{retry, abort}
	}
	switch r.Status.Release.Stage {
	case v1alpha1.StageAborted:
		return []Decision{retry}
	case v1alpha1.StageProgressing, v1alpha1.StagePromoting:
	default:
		return nil
	}
	all := gateDecisions(Gates(r.Rollout), nil)
	if state, _ := State(r.Rollout); state == v1alpha1.ReasonHeld && helpsToPromote(r.Rollout) {
		all = append(all, Decision{Label: "Promote...", Action: v1alpha1.ActionPromote, Consequence: skipped(r.Rollout)})
	}
	return append(all, abort)
}

// Decisions never offers a promotion, which would skip the gates of all datacenters. Also, a ring is
// almost always blocked by its health, which a promotion does not override.
func (r ring) Decisions() []Decision {
	switch r.Status.Release.Stage {
	case v1alpha1.StageAborted:
		return []Decision{{Label: "Retry...", Action: v1alpha1.ActionRetry, Consequence: "Weir releases the same templates again."}}
	case v1alpha1.StageProgressing:
		return append(gateDecisions(ringGatesNow(r.CassandraRollout), safetyGateRisks), Decision{
			Label: "Abort...", Action: v1alpha1.ActionAbort, Consequence: "Weir rolls back the updated nodes of this datacenter, where their data allows it. Finished datacenters keep the new template.",
		})
	default:
		return nil
	}
}

// safetyGateRisks holds the warning for approving each safety gate. An accidental click could lose data.
var safetyGateRisks = map[string]string{
	v1alpha1.GateUnhealthy:    "Weir replaces the pods of the nodes that are down, even one that is replaying its commit log.",
	v1alpha1.GateIrreversible: "More nodes will write data that the old version cannot read. They cannot be rolled back.",
	v1alpha1.GateRepaired:     "You confirm that the node that missed writes has been repaired.",
	v1alpha1.GateSchemaFrozen: "You confirm that nobody changes the schema, runs repairs, or adds or removes nodes until the upgrade ends.",
}

// gateDecisions returns an approval and a rejection for each waiting approval gate. Approving a gate that is
// listed in risks needs a confirmation.
func gateDecisions(gates []v1alpha1.GateStatus, risks map[string]string) []Decision {
	var all []Decision
	for _, gate := range waitingApprovals(gates) {
		approve := Decision{Label: "Approve " + gate, Action: v1alpha1.ActionApprove, Gate: gate, Consequence: risks[gate]}
		if approve.Consequence != "" {
			approve.Label += "..."
		}
		all = append(all, approve, Decision{Label: "Reject " + gate + "...", Action: v1alpha1.ActionReject, Gate: gate})
	}
	return all
}

// waitingApprovals returns the names of the gates that are waiting for approval.
func waitingApprovals(gates []v1alpha1.GateStatus) []string {
	var names []string
	for i := range gates {
		if g := &gates[i]; isWaitingApproval(g) {
			names = append(names, g.Name)
		}
	}
	return names
}

// isWaitingApproval reports whether a gate is an approval that waits for an answer.
func isWaitingApproval(g *v1alpha1.GateStatus) bool {
	return g.Type == v1alpha1.GateApproval && g.State == v1alpha1.GateWaiting
}

// skipped describes the steps and approvals that a promotion would skip.
func skipped(r *v1alpha1.Rollout) string {
	text := "This skips all steps after " + r.Status.Release.Position
	var gates []string
	for i := int(r.Status.Release.StepIndex); i < len(r.Spec.Steps); i++ {
		for _, approval := range approvalsOf(r.Spec.Steps[i].Gates) {
			gates = append(gates, approval.Name)
		}
	}
	if len(gates) > 0 {
		text += ", and the approvals " + strings.Join(gates, ", ")
	}
	if name := r.Status.Class.Name; name != "" {
		text += ". It skips no approval that class " + name + " requires"
	}
	return text + "."
}
