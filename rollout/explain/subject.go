package explain

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
)

// Object is a Rollout or a CassandraRollout.
type Object interface {
	metav1.Object
	runtime.Object
}

// List is a list of Objects of one kind.
type List interface {
	metav1.ListInterface
	runtime.Object
}

// Kind is an API kind that has releases.
type Kind struct {
	Name    string
	New     func() Object
	NewList func() List
}

// Kinds returns all kinds that have releases.
func Kinds() []Kind {
	return []Kind{
		{v1alpha1.KindRollout, func() Object { return &v1alpha1.Rollout{} }, func() List { return &v1alpha1.RolloutList{} }},
		{v1alpha1.KindCassandraRollout, func() Object { return &v1alpha1.CassandraRollout{} }, func() List { return &v1alpha1.CassandraRolloutList{} }},
	}
}

// KindNamed returns the kind with the given name, and reports whether it exists.
func KindNamed(name string) (Kind, bool) {
	for _, kind := range Kinds() {
		if kind.Name == name {
			return kind, true
		}
	}
	return Kind{}, false
}

// Resource returns the API resource of a kind, as RBAC and URLs name it.
func Resource(kind string) string { return strings.ToLower(kind) + "s" }

// Subject is a kind-independent view of an Object, used by notifications, the command line and the
// dashboard. It points into the Object and must not be modified.
type Subject struct {
	*metav1.ObjectMeta
	Kind string
	// Object is the described object. After [SubjectIn] it has the effective spec, and must not be written back.
	Object Object
	// Class is the class that was passed to [SubjectIn], or nil.
	Class *v1alpha1.RolloutClass
	// Title is the display name. Objects of different kinds never share a title.
	Title string

	// State and Message are the reason and the message of the Ready condition.
	State, Message string
	Conditions     []metav1.Condition
	// IsPaused mirrors spec.paused. IsLetGo is true if a user made Weir stop managing the workload.
	IsPaused, IsLetGo bool
	// KeepsUpdatedPods is true if the latest release has failed, and its pods serve until a user aborts it.
	KeepsUpdatedPods bool

	// Release is the latest release. Revision is the revision that an Approval for it must name.
	Release  *v1alpha1.ReleaseStatus
	Revision string
	History  []v1alpha1.HistoryEntry
	Analysis *v1alpha1.AnalysisStatus
	// Next is the version that is frozen or queued, if any.
	Next v1alpha1.NextStatus
	// Weight is the canary's share of a Rollout's traffic. Datacenter and Updated give the progress of a
	// CassandraRollout.
	Weight, Datacenter, Updated string

	// Gates are the release's current gates. Approvals are all approval gates in the spec and the class.
	Gates         []v1alpha1.GateStatus
	Approvals     []*v1alpha1.ApprovalGate
	Notifications []v1alpha1.Notification

	// argument is the object's name on the command line.
	argument string
	// safetyGates are the gates that Weir added, which are not in the spec.
	safetyGates []v1alpha1.GateStatus
	// defaulted and ignored are as in class.Resolved.
	defaulted []string
	ignored   []class.Ignored
	kindSpecific
}

// kindSpecific holds the methods of Subject that each kind implements differently.
type kindSpecific interface {
	// Decisions returns the decisions that are possible now, without checking permissions.
	Decisions() []Decision
	// Applicable returns an error if a decision would have no effect now.
	Applicable(action v1alpha1.ApprovalAction, gate string) error
	// Hold returns why the release is blocked: a key that is stable while the cause lasts, and a description.
	Hold() (key, text string)
	// progress returns a sentence about the progress of the release, or "".
	progress(now time.Time) string
	// rollback returns the headline and details for a rollback that is in progress or finished.
	rollback() (headline, detail string)
	waitingFor(now time.Time) string
}

// SubjectOf returns the Subject for o, or nil if o is not one of the [Kinds].
func SubjectOf(o runtime.Object) *Subject {
	switch r := o.(type) {
	case *v1alpha1.Rollout:
		return rollout{r}.subject()
	case *v1alpha1.CassandraRollout:
		return ring{r}.subject()
	}
	return nil
}

// Change describes what the latest release changes and who changed it.
func (s *Subject) Change() string { return change(s.Release) }

// Author returns who made the change, if that is known.
func (s *Subject) Author() string { return author(s.Release) }

// Approval returns the spec of an approval gate, or nil for a safety gate that Weir added.
func (s *Subject) Approval(gate string) *v1alpha1.ApprovalGate {
	if i := slices.IndexFunc(s.Approvals, func(a *v1alpha1.ApprovalGate) bool { return a.Name == gate }); i >= 0 {
		return s.Approvals[i]
	}
	return nil
}

// ChannelOf returns the Channel whose external system approves gate, or "" if only users do.
func (s *Subject) ChannelOf(gate string) string {
	if a := s.Approval(gate); a != nil && a.ChannelRef != nil {
		return a.ChannelRef.Name
	}
	return ""
}

// Waiting returns an approval gate if it is waiting for an answer, and otherwise nil.
func (s *Subject) Waiting(gate string) *v1alpha1.GateStatus {
	if i := slices.IndexFunc(s.Gates, func(g v1alpha1.GateStatus) bool { return g.Name == gate && isWaitingApproval(&g) }); i >= 0 {
		return &s.Gates[i]
	}
	return nil
}

// PendingApprovals returns the names of the approval gates that are waiting for a decision.
func (s *Subject) PendingApprovals() []string { return waitingApprovals(s.Gates) }

// Occasion returns the Unix time at which Weir requested approval of a safety gate, or zero for other
// gates. A safety gate depends on the ring's state and can recur for the same revision, so the time
// identifies the request.
func (s *Subject) Occasion(gate string) int64 {
	for i := range s.safetyGates {
		if g := &s.safetyGates[i]; g.Name == gate && g.AskedAt != nil {
			return g.AskedAt.Unix()
		}
	}
	return 0
}

// Ending returns how the latest release ended, or nil if it has not.
func (s *Subject) Ending() *v1alpha1.HistoryEntry {
	if s.Release.Stage.UnderWay() || len(s.History) == 0 || s.History[0].Number != s.Release.Number {
		return nil
	}
	return &s.History[0]
}

// approvalsOf returns the approval gates in gates, which may be nil.
func approvalsOf(gates *v1alpha1.Gates) []*v1alpha1.ApprovalGate {
	if gates == nil {
		return nil
	}
	all := make([]*v1alpha1.ApprovalGate, len(gates.Approvals))
	for i := range all {
		all[i] = &gates.Approvals[i]
	}
	return all
}
