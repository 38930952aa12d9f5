package gate

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Subject is what people decide about: the release of a Rollout, or of another kind.
type Subject struct {
	Name string
	UID  types.UID
	// Release and its Revision, as they were read.
	Release  *v1alpha1.ReleaseStatus
	Revision string
	// Gates of a step by its index, nil for none, and how many Steps there are.
	Gates func(step int) *v1alpha1.Gates
	Steps int
	// Authors of the change beside those that the release names.
	Authors []string
	// Passes over those Approvals that were said at another time than they are about; nil for none.
	Passes func(*v1alpha1.Approval) bool
}

// Approvals are what people have said about a release.
type Approvals struct {
	subject Subject
	// all that name the subject, and those of them that are about its release. Admission has
	// checked the rights of the approver by the subject's name, so that counts as much as the UID.
	// The number of the release tells attempts apart, also of one revision.
	all, release []*v1alpha1.Approval
	// passed over are those that were said at another time than they are about.
	passedOver []*v1alpha1.Approval
}

// ApprovalsOf finds what a list has for a Rollout, with its status as it was read.
func ApprovalsOf(rollout *v1alpha1.Rollout, list []v1alpha1.Approval) Approvals {
	steps := rollout.Spec.Steps
	return ApprovalsFor(Subject{
		Name: rollout.Name, UID: rollout.UID,
		Release: &rollout.Status.Release, Revision: rollout.Status.Canary.Revision,
		Gates: func(step int) *v1alpha1.Gates { return steps[step].Gates }, Steps: len(steps),
	}, list)
}

// ApprovalsFor finds what a list has for a subject.
func ApprovalsFor(subject Subject, list []v1alpha1.Approval) Approvals {
	a := Approvals{subject: subject}
	for i := range list {
		one := &list[i]
		if one.Spec.TargetRef.UID != subject.UID || one.Spec.TargetRef.Name != subject.Name {
			continue
		}
		if subject.Passes != nil && subject.Passes(one) {
			a.passedOver = append(a.passedOver, one)
			continue
		}
		a.all = append(a.all, one)
		if one.Spec.Approver != nil && one.Spec.Release == subject.Release.Number && one.Spec.Revision == subject.Revision {
			a.release = append(a.release, one)
		}
	}
	return a
}

// maxApprovers is how many people a gate has on record.
const maxApprovers = 16

// Command is the oldest Approval that asks for an action on this release, nil if there is none.
func (a *Approvals) Command(action v1alpha1.ApprovalAction) *v1alpha1.Approval {
	return a.oldest(action, func(*v1alpha1.Approval) bool { return true })
}

// Rejection is the oldest Reject of a gate that is not behind the release, which is at a step.
func (a *Approvals) Rejection(step int32) *v1alpha1.Approval {
	return a.oldest(v1alpha1.ActionReject, func(one *v1alpha1.Approval) bool {
		gate, at := a.gateNamed(one.Spec.Gate)
		return gate != nil && at >= step && isAsked(gate, one.Spec.Approver.Username)
	})
}

// oldest is the Approval of this release with an action that came first of those that count.
func (a *Approvals) oldest(action v1alpha1.ApprovalAction, counts func(*v1alpha1.Approval) bool) *v1alpha1.Approval {
	var first *v1alpha1.Approval
	for _, one := range a.release {
		if one.Spec.Action == action && (first == nil || earlier(one, first)) && counts(one) {
			first = one
		}
	}
	return first
}

// earlier orders Approvals by creation, then by name.
func earlier(a, b *v1alpha1.Approval) bool {
	if !a.CreationTimestamp.Equal(&b.CreationTimestamp) {
		return a.CreationTimestamp.Before(&b.CreationTimestamp)
	}
	return a.Name < b.Name
}

// CommandOf is what the record says of an Approval that was followed.
func CommandOf(a *v1alpha1.Approval) v1alpha1.CommandStatus {
	return v1alpha1.CommandStatus{Action: a.Spec.Action, Username: a.Spec.Approver.Username, Approval: a.Name}
}

// gateNamed finds a gate by its name over all steps, with the index of its step.
func (a *Approvals) gateNamed(name string) (*v1alpha1.ApprovalGate, int32) {
	for i := range a.subject.Steps {
		if gates := a.subject.Gates(i); gates != nil {
			for j := range gates.Approvals {
				if gates.Approvals[j].Name == name {
					return &gates.Approvals[j], int32(i)
				}
			}
		}
	}
	return nil, 0
}

// by are the different people whose approval of a gate counts, in the order in which they
// came: those on record, which may be nil, and those of the Approvals that are there.
func (a *Approvals) by(g *v1alpha1.ApprovalGate, asked *v1alpha1.GateStatus) []string {
	var people []string
	if asked != nil {
		people = slices.DeleteFunc(slices.Clone(asked.Approvers), func(user string) bool { return !isAsked(g, user) })
	}
	for _, one := range a.release {
		if one.Spec.Action == v1alpha1.ActionApprove && one.Spec.Gate == g.Name &&
			isAsked(g, one.Spec.Approver.Username) && !a.isAuthor(g, one) && !isLate(one, asked) && !slices.Contains(people, one.Spec.Approver.Username) {
			people = append(people, one.Spec.Approver.Username)
		}
	}
	return people[:min(len(people), maxApprovers)]
}

// isAsked reports whether somebody may answer a gate: a person, whom RBAC has admitted, or the system
// of the Channel that the gate names now.
func isAsked(g *v1alpha1.ApprovalGate, user string) bool {
	channel, ok := strings.CutPrefix(user, v1alpha1.ChannelApprover)
	return !ok || g.ChannelRef != nil && g.ChannelRef.Name == channel
}

// isAuthor reports whether an Approval is by the author of the change, at a gate where that
// does not count: by the one who is named, and by the one who wrote the template. Else who
// makes a change could name somebody else.
func (a *Approvals) isAuthor(g *v1alpha1.ApprovalGate, one *v1alpha1.Approval) bool {
	user, r := one.Spec.Approver.Username, a.subject.Release
	return g.ChangeAuthor == v1alpha1.ChangeAuthorExcluded && (user == r.ChangeAuthor || user == r.ChangedBy || slices.Contains(a.subject.Authors, user))
}

// isLate reports whether an Approval came after its gate had timed out.
func isLate(one *v1alpha1.Approval, asked *v1alpha1.GateStatus) bool {
	return asked != nil && asked.Deadline != nil && one.CreationTimestamp.After(asked.Deadline.Time)
}

// needed is how many people have to approve.
func needed(g *v1alpha1.ApprovalGate) int { return int(max(g.MinApprovals, 1)) }

// HaveAll reports whether people have approved all gates, maybe before they were asked.
func (a *Approvals) HaveAll(gates []v1alpha1.ApprovalGate, onRecord []v1alpha1.GateStatus) bool {
	return len(a.Lacking(gates, onRecord)) == 0
}

// Everyone who approved a gate of the release.
func (a *Approvals) Everyone() []string {
	var people []string
	for _, one := range a.release {
		if one.Spec.Action != v1alpha1.ActionApprove || slices.Contains(people, one.Spec.Approver.Username) {
			continue
		}
		if g, _ := a.gateNamed(one.Spec.Gate); g != nil && !a.isAuthor(g, one) && len(people) < maxApprovers {
			people = append(people, one.Spec.Approver.Username)
		}
	}
	return people
}

// Answer says whether an Approval counted: its condition Accepted.
type Answer struct {
	// Name and UID of the Approval.
	Name string
	UID  types.UID
	// Counted is the status of the condition, Reason and Message the rest of it.
	Counted         bool
	Reason, Message string
}

// Answers say of every Approval whether it counted, where its status does not say so yet. What
// has counted stays so. The release is given as it will be on record.
func (a *Approvals) Answers(release *v1alpha1.ReleaseStatus) []Answer {
	var out []Answer
	for _, one := range a.passedOver {
		if len(one.Status.Conditions) == 0 {
			out = append(out, Answer{Name: one.Name, UID: one.UID, Reason: v1alpha1.ReasonNotAsked, Message: "it was given before Weir asked: approve again when the gate is waiting"})
		}
	}
	for _, one := range a.all {
		var has *metav1.Condition
		for j := range one.Status.Conditions {
			if one.Status.Conditions[j].Type == v1alpha1.ConditionAccepted {
				has = &one.Status.Conditions[j]
			}
		}
		if has != nil && has.Status == metav1.ConditionTrue {
			continue
		}
		answer, known := a.answer(one, release)
		// An answer is given once. Only one that did not count may come to count, when a gate of
		// its name is added.
		if !known || has != nil && !answer.Counted {
			continue
		}
		answer.Name, answer.UID = one.Name, one.UID
		out = append(out, answer)
	}
	return out
}

// answer says whether one Approval counted; false while that is open.
func (a *Approvals) answer(one *v1alpha1.Approval, after *v1alpha1.ReleaseStatus) (Answer, bool) {
	no := func(reason, message string) (Answer, bool) { return Answer{Reason: reason, Message: message}, true }
	before := &a.subject
	switch {
	case one.Spec.Approver == nil:
		return no(v1alpha1.ReasonNotAsked, "spec.approver is empty: name yourself in spec.approver.username")
	case after.Command == CommandOf(one):
		return Answer{Counted: true, Reason: v1alpha1.ReasonCounted, Message: "it was followed"}, true
	case !slices.Contains(a.release, one):
		return no(v1alpha1.ReasonWrongRelease, fmt.Sprintf("it names release %d of revision %s, and the newest is release %d of revision %s",
			one.Spec.Release, one.Spec.Revision, before.Release.Number, before.Revision))
	}
	switch one.Spec.Action {
	case v1alpha1.ActionApprove, v1alpha1.ActionReject:
		return a.answerGate(one, after)
	case v1alpha1.ActionRetry:
		if after.Stage == v1alpha1.StageAborted || after.Stage == v1alpha1.StageRollingBack {
			return Answer{}, false
		}
		return no(v1alpha1.ReasonNotAsked, "only a release that was rolled back can be tried again")
	case v1alpha1.ActionPromote:
		if after.Stage == v1alpha1.StageProgressing {
			return Answer{}, false
		}
		return no(v1alpha1.ReasonNotAsked, "only a release that has steps left can be promoted")
	default:
		if after.Stage == v1alpha1.StageAdopting {
			return no(v1alpha1.ReasonNotAsked, "the release is past the point of no return: revert the template instead")
		}
		return no(v1alpha1.ReasonNotAsked, "the release is over already")
	}
}

// answerGate answers an Approve or a Reject.
func (a *Approvals) answerGate(one *v1alpha1.Approval, after *v1alpha1.ReleaseStatus) (Answer, bool) {
	no := func(reason, message string) (Answer, bool) { return Answer{Reason: reason, Message: message}, true }
	g, step := a.gateNamed(one.Spec.Gate)
	before := a.subject.Release
	switch {
	case g == nil:
		return no(v1alpha1.ReasonNotAsked, "no step has a gate of this name")
	case before.Stage != v1alpha1.StageProgressing:
		return no(v1alpha1.ReasonNotAsked, "the release has no steps left")
	case !isAsked(g, one.Spec.Approver.Username):
		return no(v1alpha1.ReasonNotAsked, "the gate does not name this Channel")
	case one.Spec.Action == v1alpha1.ActionReject && step < before.StepIndex:
		return no(v1alpha1.ReasonNotAsked, "the release is beyond this gate: abort it instead")
	case one.Spec.Action == v1alpha1.ActionReject:
		return Answer{}, false
	case a.isAuthor(g, one):
		return no(v1alpha1.ReasonChangeAuthor, "the author of the change may not approve it")
	case isLate(one, recorded(after.Gates, v1alpha1.GateApproval, g.Name)):
		return no(v1alpha1.ReasonExpired, "the gate timed out before it came")
	case a.hasSaid(one):
		return no(v1alpha1.ReasonSameUser, "the same person has approved already")
	default:
		return Answer{Counted: true, Reason: v1alpha1.ReasonCounted, Message: "it counts for gate " + g.Name}, true
	}
}

// hasSaid reports whether the same person has approved the same gate before.
func (a *Approvals) hasSaid(one *v1alpha1.Approval) bool {
	return slices.ContainsFunc(a.release, func(other *v1alpha1.Approval) bool {
		return other.Spec.Action == one.Spec.Action && other.Spec.Gate == one.Spec.Gate &&
			other.Spec.Approver.Username == one.Spec.Approver.Username && earlier(other, one)
	})
}
