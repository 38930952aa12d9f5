package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Applicable returns an error if a decision would have no effect now.
func (s Subject) Applicable(action v1alpha1.ApprovalAction, gate string) error {
	if s.ring != nil {
		return RingApplicable(s.ring, action, gate)
	}
	return Applicable(s.rollout, action, gate)
}

// Applicable returns an error if the decision would have no effect on r in its current state.
func Applicable(r *v1alpha1.Rollout, action v1alpha1.ApprovalAction, gate string) error {
	stage := r.Status.Release.Stage
	underWay := stage == v1alpha1.StageProgressing || stage == v1alpha1.StagePromoting
	if s := SubjectOf(r); s.mayPrecedeRelease(action) {
		return nil
	} else if s.IsBeforeRelease() && (action != v1alpha1.ActionAbort || !s.KeepsUpdatedPods) {
		return s.notBegun(action)
	}
	switch action {
	case v1alpha1.ActionRetry:
		if stage == v1alpha1.StageAborted || keepsUpdatedPods(r) {
			return nil
		}
		if stage == v1alpha1.StageRollingBack {
			return fmt.Errorf("release %d of rollout %s is still being rolled back. Run 'kubectl weir status %s --wait', then retry", r.Status.Release.Number, r.Name, Reference(r))
		}
		return fmt.Errorf("the latest release of rollout %s was not rolled back, so there is nothing to retry. To start a release, change the pod template", r.Name)
	case v1alpha1.ActionApprove, v1alpha1.ActionReject:
		// The status names the gates of a class only during a release.
		if names := SubjectOf(r).gateNames(); !slices.Contains(names, gate) && (underWay || r.Status.Class.Name == "") {
			hint := "none of its steps asks for approvals"
			if len(names) > 0 {
				hint = "its gates are " + strings.Join(names, ", ")
			}
			return SubjectOf(r).checkUnlistedGate(action, gate, hint)
		}
	case v1alpha1.ActionAbort:
		underWay = r.Status.Release.IsAbortable() || keepsUpdatedPods(r)
	case v1alpha1.ActionPromote:
		if lacksTemplate(r) {
			return fmt.Errorf("rollout %s cannot be promoted while its Deployment has a newer template. %s", r.Name, withdrawHint(r))
		}
	case v1alpha1.ActionExpedite:
	}
	if underWay {
		return nil
	}
	return nothingUnderWay(r, strings.ToLower(string(action)))
}

// nothingUnderWay returns the error for a decision that needs a release in progress.
func nothingUnderWay(r *v1alpha1.Rollout, verb string) error {
	switch stage := r.Status.Release.Stage; {
	case keepsUpdatedPods(r):
		return fmt.Errorf("release %d of rollout %s has failed, so there is nothing to %s. Run %s to release it again, or %s to roll its pods back",
			r.Status.Release.Number, r.Name, verb, quoted(r, "retry"), quoted(r, "abort"))
	case stage == v1alpha1.StageAdopting && r.Status.Release.Reversible:
		return fmt.Errorf("release %d of rollout %s is being promoted, so there is nothing to %s. To roll it back, run %s", r.Status.Release.Number, r.Name, verb, quoted(r, "abort"))
	case stage == v1alpha1.StageAdopting:
		undo := "put the old template back in the workload, or run " + quoted(r, "undo") + " when the release has ended"
		if r.Status.Workload.ManagedBy.SyncsFromGit() {
			undo = "revert the change in Git"
		}
		return fmt.Errorf("release %d of rollout %s has been promoted. To undo it, %s", r.Status.Release.Number, r.Name, undo)
	case stage == v1alpha1.StageRollingBack:
		return fmt.Errorf("release %d of rollout %s is being rolled back, so there is nothing to %s. If there is a newer template, Weir releases it next. "+
			"To prevent that, run 'kubectl weir pause %s' or push another template", r.Status.Release.Number, r.Name, verb, Reference(r))
	case r.Spec.Paused:
		return fmt.Errorf("rollout %s is paused with no release under way, so there is nothing to %s. To allow releases again, run 'kubectl weir resume %s'", r.Name, verb, Reference(r))
	}
	return fmt.Errorf("rollout %s has no release under way, so there is nothing to %s. To see its state, run 'kubectl weir get %s'", r.Name, verb, Reference(r))
}

// Reference returns the command-line arguments that name r, including its namespace.
func Reference(r *v1alpha1.Rollout) string { return words.Reference(r.Namespace, r.Name) }

// gateNames returns the names of all approval gates, in order.
func (s *Subject) gateNames() []string {
	var names []string
	for _, gate := range s.Approvals {
		names = append(names, gate.Name)
	}
	for i := range s.safetyGates {
		names = append(names, s.safetyGates[i].Name)
	}
	recorded := s.PendingApprovals()
	if ClassName(s.Object) != "" { // The status also serves users who cannot read the class.
		recorded = slices.Concat(recorded, s.Release.PendingApprovals, s.Release.ClassApprovals)
	}
	for _, name := range recorded {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// quoted returns the command verb for r, quoted for use in a sentence.
func quoted(r *v1alpha1.Rollout, verb string) string { return words.Command(verb, Reference(r)) }
