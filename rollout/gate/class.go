package gate

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// classGate returns the named gate of the class, or nil.
func (a *Approvals) classGate(name string) *v1alpha1.ApprovalGate {
	for i := range a.subject.Class {
		if g := &a.subject.Class[i].ApprovalGate; g.Name == name {
			return g
		}
	}
	return nil
}

// IsOfClass reports whether the class has a gate of the given name.
func (a *Approvals) IsOfClass(name string) bool { return a.classGate(name) != nil }

// Satisfy reports whether a release has an approval of its class. A gate that it has passed stays passed.
func (a *Approvals) Satisfy(c *v1alpha1.ClassApproval, release *v1alpha1.ReleaseStatus) bool {
	return slices.Contains(release.ClassApprovals, c.Name) || a.isApproved(&c.ApprovalGate, release.Gates)
}

// EvaluateClass returns the state of a gate of the class, and requests approval if ask is true. Such a
// gate belongs to no step, so only Now, Recorded, Rollout and Approvals need to be set.
func (s *Step) EvaluateClass(c *v1alpha1.ClassApproval, ask bool) Gate {
	g := s.approval(&Standing{}, &c.ApprovalGate, ask)
	if g.Wait.Reason == WaitTimedOut { // A promotion would not skip the gate.
		g.Wait.Message = fmt.Sprintf("%s and then %s: gate %s was %s", words.Command("abort", s.Rollout), words.Command("retry", s.Rollout), c.Name, g.Message)
	}
	return g
}
