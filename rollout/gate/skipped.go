package gate

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Event reasons for a release that continues without an approval.
const (
	// ReasonApprovalRemoved means that a change of the spec has removed the gate.
	ReasonApprovalRemoved = "ApprovalRemoved"
	// ReasonApprovalSkipped means that a promotion has skipped the gate.
	ReasonApprovalSkipped = "ApprovalSkipped"
)

// maxNames is how many names pendingApprovals and skippedApprovals may have.
const maxNames = 120

// Lacking returns the names of the gates that do not have their approvals yet. It omits those that the
// class replaces.
func (a *Approvals) Lacking(gates []v1alpha1.ApprovalGate, onRecord []v1alpha1.GateStatus) []string {
	var names []string
	for i := range gates {
		if !a.IsOfClass(gates[i].Name) && !a.isApproved(&gates[i], onRecord) {
			names = append(names, gates[i].Name)
		}
	}
	return names
}

func (a *Approvals) isApproved(g *v1alpha1.ApprovalGate, onRecord []v1alpha1.GateStatus) bool {
	return len(a.approversOf(g, recorded(onRecord, v1alpha1.GateApproval, g.Name))) >= needed(g)
}

// AddNames returns a copy of names with more appended, without duplicates and up to the status limit.
func AddNames(names []string, more ...string) []string {
	names = slices.Clone(names)
	for _, name := range more {
		if !slices.Contains(names, name) && len(names) < maxNames {
			names = append(names, name)
		}
	}
	return names
}

// Without returns a new list of the gate names that are not among the others.
func Without(names, others []string) []string {
	var rest []string
	for _, name := range names {
		if !slices.Contains(others, name) {
			rest = append(rest, name)
		}
	}
	return rest
}
