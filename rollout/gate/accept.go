package gate

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A person accepts what holds a release by approving a gate that is named after it, so an Approval cannot apply to
// another finding. The admission policy weir-approvals requires the verb promote for such names.
const (
	findingPrefix = "finding-"
	findingDigits = 10
)

// FindingGate returns the name to approve in order to accept the hold among gates, or "" if there is none.
func FindingGate(gates []v1alpha1.GateStatus) string {
	i := slices.IndexFunc(gates, IsHarm)
	if i < 0 {
		return ""
	}
	hash := fnv.New64a()
	for _, f := range gates[i].Findings {
		hash.Write(fmt.Appendf(nil, "%q%q%q%d", f.Type, f.Metric, f.Subject, f.Percent))
	}
	return fmt.Sprintf("%s%0*x", findingPrefix, findingDigits, hash.Sum64()%(1<<(4*findingDigits)))
}

// IsFindingGate reports whether name has the form of a result of [FindingGate].
func IsFindingGate(name string) bool {
	digits, ok := strings.CutPrefix(name, findingPrefix)
	return ok && len(digits) == findingDigits && strings.Trim(digits, "0123456789abcdef") == ""
}

// IsRingFinding reports whether g holds a ring for something other than its metrics.
func IsRingFinding(g v1alpha1.GateStatus) bool {
	return slices.ContainsFunc(g.Findings, func(f v1alpha1.Finding) bool {
		return f.Type == v1alpha1.FindingCrashes || f.Type == v1alpha1.FindingWithdrawn || f.Type == v1alpha1.FindingDataLoss
	})
}

// Acceptance returns the oldest Approval that accepts the hold among gates, or nil.
func (a *Approvals) Acceptance(gates []v1alpha1.GateStatus) *v1alpha1.Approval {
	name := FindingGate(gates)
	return oldest(a.release, v1alpha1.ActionApprove, func(item *v1alpha1.Approval) bool { return name != "" && item.Spec.Gate == name && mayAccept(item) })
}

// mayAccept reports whether item is an approval by a person. One that has an answer was given before the hold.
func mayAccept(item *v1alpha1.Approval) bool {
	return item.Spec.Action == v1alpha1.ActionApprove && len(item.Status.Conditions) == 0 && !strings.HasPrefix(item.Spec.Approver.Username, v1alpha1.ChannelApprover)
}

// answerFinding answers an Approval that names a finding.
func answerFinding(item *v1alpha1.Approval, after *v1alpha1.ReleaseStatus) (Answer, bool) {
	switch {
	case !mayAccept(item):
		return Answer{Reason: v1alpha1.ReasonNotAsked, Message: "a finding can only be approved, and only by a person: to roll back, abort the release"}, true
	case FindingGate(after.Gates) == item.Spec.Gate && after.Stage == v1alpha1.StageProgressing:
		return Answer{}, false
	case slices.ContainsFunc(after.Accepted, func(a v1alpha1.Acceptance) bool { return a.Gate == item.Spec.Gate }):
		return Answer{Counted: true, Reason: v1alpha1.ReasonCounted, Message: "the difference is accepted for this release"}, true
	}
	return Answer{Reason: v1alpha1.ReasonNotAsked, Message: "this finding does not hold the release"}, true
}
