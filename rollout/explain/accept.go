package explain

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

const acceptanceEffect = "The release continues at its step, with all later gates. Any other finding still stops it."

// FindingGate returns the gate to approve in order to accept the difference that holds the release, or "".
func (s *Subject) FindingGate() string {
	if !s.looksHarmful() || s.ring != nil && !slices.ContainsFunc(s.Gates, gate.IsRingFinding) {
		return ""
	}
	return gate.FindingGate(s.Gates)
}

// Accepts describes what an approval of the named gate accepts, or returns "" for an ordinary gate.
func (s *Subject) Accepts(name string) string {
	if name == "" || name != s.FindingGate() {
		return ""
	}
	return words.Sentence("This accepts: "+words.Line(gate.RecordedHarm(s.Gates, "").Message)) + " " + acceptanceEffect
}

// GateToApprove returns name, unless that is what the status calls the current hold. It then returns
// [Subject.FindingGate].
func (s *Subject) GateToApprove(name string) string {
	if finding := s.FindingGate(); finding != "" && name == gate.RecordedHarm(s.Gates, "").Name && !slices.Contains(s.gateNames(), name) {
		return finding
	}
	return name
}

// checkUnlistedGate returns an error for a gate that no step has, unless the decision accepts the current hold.
// hint names the gates that exist.
func (s *Subject) checkUnlistedGate(action v1alpha1.ApprovalAction, name, hint string) error {
	noun := "rollout"
	if s.ring != nil {
		noun = s.Kind
	}
	switch {
	case !gate.IsFindingGate(name):
		return fmt.Errorf("%s %s has no approval gate named %q: %s", noun, s.Name, name, hint)
	case name != s.FindingGate():
		return fmt.Errorf("%s does not hold the release of %s %s. Run %s and decide again", name, noun, s.Name, words.Command("why", s.Reference()))
	case action == v1alpha1.ActionReject:
		return fmt.Errorf("%s can only be approved. To roll the release back, run %s", name, words.Command("abort", s.Reference()))
	}
	return nil
}

// addAcceptance offers to accept the difference that holds the release, if one does.
func (v *View) addAcceptance(purpose string) {
	if name := v.FindingGate(); name != "" {
		v.add(Action{Purpose: purpose, Command: v.DecisionCommand("approve", name), Note: acceptanceEffect, Decision: v1alpha1.ActionApprove, Gate: name})
	}
}
