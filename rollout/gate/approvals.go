package gate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Subject is the release that Approvals refer to. It may belong to a Rollout or to another kind.
type Subject struct {
	Name string
	UID  types.UID
	// Release and Revision come from the status as it was read.
	Release  *v1alpha1.ReleaseStatus
	Revision string
	// Next is the revision that the next release would have, if any. It can be expedited before it begins.
	Next string
	// IsNextWaiting is true if the status shows a version that waits for its turn, or a rollback that one may
	// follow. Such a version can be promoted in advance.
	IsNextWaiting bool
	// Class has the approvals that the class requires. They replace the steps' gates of the same names.
	Class []v1alpha1.ClassApproval
	// Gates returns the gates of a step, or nil. Steps is the number of steps.
	Gates func(step int) *v1alpha1.Gates
	Steps int
	// Authors lists authors of the change in addition to the ones in Release.
	Authors []string
	// Passes, if set, reports whether to ignore an Approval because it was given at the wrong time.
	Passes func(*v1alpha1.Approval) bool
}

// Approvals holds the Approval objects of a subject.
type Approvals struct {
	subject Subject
	// all match the subject's UID and name; admission authorizes approvers by that name. release is the
	// subset for the current revision and release number, which distinguishes retries.
	all, release []*v1alpha1.Approval
	// ignored are the Approvals that Subject.Passes has excluded.
	ignored []*v1alpha1.Approval
}

// ApprovalsOf returns the Approvals in list that refer to a Rollout.
func ApprovalsOf(rollout *v1alpha1.Rollout, list []v1alpha1.Approval) Approvals {
	return ApprovalsFor(SubjectOf(rollout), list)
}

// SubjectOf returns the subject for a Rollout, without its class.
func SubjectOf(rollout *v1alpha1.Rollout) Subject {
	steps := rollout.Spec.Steps
	return Subject{
		Name: rollout.Name, UID: rollout.UID,
		Release: &rollout.Status.Release, Revision: rollout.Status.Canary.Revision, Next: rollout.Status.Next.Revision,
		IsNextWaiting: rollout.Status.Next.Revision != "" || rollout.Status.Release.QueuedRevision != "" || rollout.Status.Release.Stage == v1alpha1.StageRollingBack,
		Gates:         func(step int) *v1alpha1.Gates { return steps[step].Gates }, Steps: len(steps),
	}
}

// ApprovalsFor returns the Approvals in list that refer to a subject.
func ApprovalsFor(subject Subject, list []v1alpha1.Approval) Approvals {
	a := Approvals{subject: subject}
	for i := range list {
		item := &list[i]
		if item.Spec.TargetRef.UID != subject.UID || item.Spec.TargetRef.Name != subject.Name {
			continue
		}
		if subject.Passes != nil && subject.Passes(item) {
			a.ignored = append(a.ignored, item)
			continue
		}
		a.all = append(a.all, item)
		if item.Spec.Approver != nil && item.Spec.Release == subject.Release.Number && item.Spec.Revision == subject.Revision {
			a.release = append(a.release, item)
		}
	}
	return a
}

// maxApprovers is the maximum number of approvers in a gate's status.
const maxApprovers = 16

// Command returns the oldest Approval that requests an action on this release, or nil.
func (a *Approvals) Command(action v1alpha1.ApprovalAction) *v1alpha1.Approval {
	return oldest(a.release, action, func(*v1alpha1.Approval) bool { return true })
}

// LatestCommand is like Command, but returns the newest Approval.
func (a *Approvals) LatestCommand(action v1alpha1.ApprovalAction) (last *v1alpha1.Approval) {
	for _, item := range a.release {
		if item.Spec.Action == action && (last == nil || earlier(last, item)) {
			last = item
		}
	}
	return last
}

// Rejection returns the oldest Reject of a gate in the given step or a later one, or nil.
func (a *Approvals) Rejection(step int32) *v1alpha1.Approval {
	return oldest(a.release, v1alpha1.ActionReject, func(item *v1alpha1.Approval) bool {
		gate, at := a.gateNamed(item.Spec.Gate)
		return gate != nil && at >= step && mayAnswer(gate, item.Spec.Approver.Username)
	})
}

func oldest(items []*v1alpha1.Approval, action v1alpha1.ApprovalAction, counts func(*v1alpha1.Approval) bool) *v1alpha1.Approval {
	var first *v1alpha1.Approval
	for _, item := range items {
		if item.Spec.Action == action && (first == nil || earlier(item, first)) && counts(item) {
			first = item
		}
	}
	return first
}

// earlier orders Approvals by creation, then by name.
func earlier(a, b *v1alpha1.Approval) bool {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name)) < 0
}

// CommandOf returns the status entry for an Approval that was acted on.
func CommandOf(a *v1alpha1.Approval) v1alpha1.CommandStatus {
	return v1alpha1.CommandStatus{Action: a.Spec.Action, Username: a.Spec.Approver.Username, Approval: a.Name}
}

// gateNamed returns the named gate, or nil, and the index of its step. A gate of the class lies ahead of
// every step until the release has passed it.
func (a *Approvals) gateNamed(name string) (*v1alpha1.ApprovalGate, int32) {
	if g := a.classGate(name); g != nil {
		if slices.Contains(a.subject.Release.ClassApprovals, name) {
			return g, -1
		}
		return g, math.MaxInt32
	}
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

// approversOf returns the distinct valid approvers of a gate, recorded ones first. asked may be nil.
func (a *Approvals) approversOf(g *v1alpha1.ApprovalGate, asked *v1alpha1.GateStatus) []string {
	var approvers []string
	if asked != nil {
		approvers = slices.DeleteFunc(slices.Clone(asked.Approvers), func(user string) bool {
			// The user may have approved a laxer gate of the same name before the class applied.
			return !mayAnswer(g, user) || a.IsOfClass(g.Name) && a.isAuthor(g, user)
		})
	}
	for _, item := range a.release {
		if user := item.Spec.Approver.Username; item.Spec.Action == v1alpha1.ActionApprove && item.Spec.Gate == g.Name &&
			mayAnswer(g, user) && !a.isAuthor(g, user) && !isLate(item, asked) && !slices.Contains(approvers, user) {
			approvers = append(approvers, user)
		}
	}
	approvers = slices.DeleteFunc(approvers, func(user string) bool { return a.refusesShared(g, user) })
	return approvers[:min(len(approvers), maxApprovers)]
}

// mayAnswer reports whether a user may answer a gate. RBAC covers users; a Channel must be the gate's own.
func mayAnswer(g *v1alpha1.ApprovalGate, user string) bool {
	channel, ok := strings.CutPrefix(user, v1alpha1.ChannelApprover)
	return !ok || g.ChannelRef != nil && g.ChannelRef.Name == channel
}

// isAuthor reports whether a gate excludes a user for being the change's author. The user
// who wrote the template counts too, because that user could name anyone as the author.
func (a *Approvals) isAuthor(g *v1alpha1.ApprovalGate, user string) bool {
	r := a.subject.Release
	return g.ChangeAuthor == v1alpha1.ChangeAuthorExcluded && (user == r.ChangeAuthor || user == r.ChangedBy || slices.Contains(a.subject.Authors, user))
}

// sharedAccountLabel marks an Approval that a tool has created in its own name for an unknown person.
const sharedAccountLabel = "weir.dev/shared-account"

// refusesShared reports whether a gate must tell people apart, and user is an account that they share. The
// person behind it could be the author, or one of the other approvers.
func (a *Approvals) refusesShared(g *v1alpha1.ApprovalGate, user string) bool {
	needsPerson := needed(g) > 1 || g.ChangeAuthor == v1alpha1.ChangeAuthorExcluded
	return needsPerson && slices.ContainsFunc(a.release, func(item *v1alpha1.Approval) bool {
		return item.Spec.Approver.Username == user && item.Labels[sharedAccountLabel] != ""
	})
}

// isLate reports whether an Approval came after its gate had timed out.
func isLate(item *v1alpha1.Approval, asked *v1alpha1.GateStatus) bool {
	return asked != nil && asked.Deadline != nil && item.CreationTimestamp.After(asked.Deadline.Time)
}

func needed(g *v1alpha1.ApprovalGate) int { return int(max(g.MinApprovals, 1)) }

// HaveAll reports whether all gates are approved, including approvals given in advance.
func (a *Approvals) HaveAll(gates []v1alpha1.ApprovalGate, onRecord []v1alpha1.GateStatus) bool {
	return len(a.Lacking(gates, onRecord)) == 0
}

// Everyone returns the users who approved any gate of the release.
func (a *Approvals) Everyone() []string {
	var approvers []string
	for _, item := range a.release {
		user := item.Spec.Approver.Username
		if item.Spec.Action != v1alpha1.ActionApprove || slices.Contains(approvers, user) {
			continue
		}
		if g, _ := a.gateNamed(item.Spec.Gate); g != nil && !a.isAuthor(g, user) && !a.refusesShared(g, user) && len(approvers) < maxApprovers {
			approvers = append(approvers, user)
		}
	}
	return approvers
}

// Answer is the Accepted condition of an Approval.
type Answer struct {
	// Name and UID identify the Approval.
	Name string
	UID  types.UID
	// Counted is the status of the condition.
	Counted         bool
	Reason, Message string
}

// Answers returns the Accepted conditions to write, given the new release status. True is final.
func (a *Approvals) Answers(release *v1alpha1.ReleaseStatus) []Answer {
	var out []Answer
	for _, item := range a.ignored {
		if len(item.Status.Conditions) == 0 {
			out = append(out, Answer{Name: item.Name, UID: item.UID, Reason: v1alpha1.ReasonNotAsked, Message: "it was given before Weir asked: approve again when the gate is waiting"})
		}
	}
	for _, item := range a.all {
		at := slices.IndexFunc(item.Status.Conditions, func(c metav1.Condition) bool { return c.Type == v1alpha1.ConditionAccepted })
		isAnswered := at >= 0
		if isAnswered && item.Status.Conditions[at].Status == metav1.ConditionTrue {
			continue
		}
		answer, known := a.answer(item, release)
		// An answer changes only from false to true, which happens when the named gate is added.
		if !known || isAnswered && !answer.Counted {
			continue
		}
		answer.Name, answer.UID = item.Name, item.UID
		out = append(out, answer)
	}
	return out
}

// answer returns the answer to one Approval, or false if it is still undecided.
func (a *Approvals) answer(item *v1alpha1.Approval, after *v1alpha1.ReleaseStatus) (Answer, bool) {
	no := func(reason, message string) (Answer, bool) { return Answer{Reason: reason, Message: message}, true }
	before := &a.subject
	switch {
	case item.Spec.Approver == nil:
		return no(v1alpha1.ReasonNotAsked, "spec.approver is empty: name yourself in spec.approver.username")
	case after.Command == CommandOf(item):
		return Answer{Counted: true, Reason: v1alpha1.ReasonCounted, Message: "it was followed"}, true
	case item.Spec.Action == v1alpha1.ActionExpedite && a.namesNext(item):
		return expedited(item), true
	case item.Spec.Action == v1alpha1.ActionPromote && a.namesNext(item) && before.IsNextWaiting:
		return Answer{}, false
	case !slices.Contains(a.release, item):
		return no(v1alpha1.ReasonWrongRelease, fmt.Sprintf("it names release %d of revision %s, and the newest is release %d of revision %s",
			item.Spec.Release, item.Spec.Revision, before.Release.Number, before.Revision))
	}
	switch item.Spec.Action {
	case v1alpha1.ActionApprove, v1alpha1.ActionReject:
		return a.answerGate(item, after)
	case v1alpha1.ActionExpedite:
		return answerExpedite(item, after)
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
func (a *Approvals) answerGate(item *v1alpha1.Approval, after *v1alpha1.ReleaseStatus) (Answer, bool) {
	no := func(reason, message string) (Answer, bool) { return Answer{Reason: reason, Message: message}, true }
	g, step := a.gateNamed(item.Spec.Gate)
	before := a.subject.Release
	switch {
	case g == nil && IsFindingGate(item.Spec.Gate):
		return answerFinding(item, after)
	case g == nil:
		return no(v1alpha1.ReasonNotAsked, "no step has a gate of this name")
	case before.Stage != v1alpha1.StageProgressing:
		return no(v1alpha1.ReasonNotAsked, "the release has no steps left")
	case !mayAnswer(g, item.Spec.Approver.Username):
		return no(v1alpha1.ReasonNotAsked, "the gate does not name this Channel")
	case item.Spec.Action == v1alpha1.ActionReject && step < before.StepIndex:
		return no(v1alpha1.ReasonNotAsked, "the release is beyond this gate: abort it instead")
	case item.Spec.Action == v1alpha1.ActionReject:
		return Answer{}, false
	case a.refusesShared(g, item.Spec.Approver.Username):
		return no(v1alpha1.ReasonNotAsked, "a shared account does not count for a gate with minApprovals above 1 or changeAuthor Excluded: approve in your own name")
	case a.isAuthor(g, item.Spec.Approver.Username):
		return no(v1alpha1.ReasonChangeAuthor, "the author of the change may not approve it")
	case isLate(item, recorded(after.Gates, v1alpha1.GateApproval, g.Name)):
		return no(v1alpha1.ReasonExpired, "the gate timed out before it came")
	case a.isRepeat(item):
		return no(v1alpha1.ReasonSameUser, "the same person has approved already")
	default:
		return Answer{Counted: true, Reason: v1alpha1.ReasonCounted, Message: "it counts for gate " + g.Name}, true
	}
}

// isRepeat reports whether the same user has approved the same gate before.
func (a *Approvals) isRepeat(item *v1alpha1.Approval) bool {
	return slices.ContainsFunc(a.release, func(other *v1alpha1.Approval) bool {
		return other.Spec.Action == item.Spec.Action && other.Spec.Gate == item.Spec.Gate &&
			other.Spec.Approver.Username == item.Spec.Approver.Username && earlier(other, item)
	})
}
