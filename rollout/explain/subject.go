package explain

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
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

// KindNamed finds one of the Kinds.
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

// Subject is the view of an Object that messages, buttons and the page are made from, so that
// none of them has to know the kinds. It points into the Object and must not be changed.
type Subject struct {
	*metav1.ObjectMeta
	Kind string
	// Title names it for people. Objects of different kinds never have the same one.
	Title string

	// State and Message are the reason and the message of the Ready condition.
	State, Message string
	Conditions     []metav1.Condition
	// IsLetGo is true if somebody has taken the workload away from Weir.
	IsPaused, IsLetGo bool

	// Release is the latest one, and Revision is what an Approval for it has to name.
	Release  *v1alpha1.ReleaseStatus
	Revision string
	History  []v1alpha1.HistoryEntry
	Analysis *v1alpha1.AnalysisStatus
	// Weight is the canary's share, for a Rollout. Datacenter and Updated say how far a
	// CassandraRollout is.
	Weight, Datacenter, Updated string

	// Gates are those that the release is at now. Approvals are all that the spec declares.
	Gates         []v1alpha1.GateStatus
	Approvals     []*v1alpha1.ApprovalGate
	Notifications []v1alpha1.Notification

	// argument names it on the command line.
	argument string
	// ownGates are the Gates that Weir has added by itself.
	ownGates []v1alpha1.GateStatus
	particulars
}

// particulars are what each kind says in its own way.
type particulars interface {
	// Decisions returns what people can decide now. RBAC says who may.
	Decisions() []Decision
	// Applicable returns an error if a decision would have no effect now.
	Applicable(action v1alpha1.ApprovalAction, gate string) error
	// Hold says why the release is held: by a key that lasts as long as the cause, and in words.
	Hold() (key, text string)
	// progress is a sentence on how far a running release is, or empty.
	progress(now time.Time) string
	// rollback gives the headline and the details of a release that is, or was, rolled back.
	rollback() (headline, detail string)
	waitingFor(now time.Time) string
}

// SubjectOf returns the view of an object of one of the Kinds, and nil for any other.
func SubjectOf(o runtime.Object) *Subject {
	switch r := o.(type) {
	case *v1alpha1.Rollout:
		return rollout{r}.subject()
	case *v1alpha1.CassandraRollout:
		return ring{r}.subject()
	}
	return nil
}

// Change names what the latest release changes, and who made the change.
func (s *Subject) Change() string { return change(s.Release) }

// Author returns who made the change, if that is known.
func (s *Subject) Author() string { return author(s.Release) }

// Approval finds a gate in the spec. It returns nil for one that Weir has added by itself.
func (s *Subject) Approval(gate string) *v1alpha1.ApprovalGate {
	if i := slices.IndexFunc(s.Approvals, func(a *v1alpha1.ApprovalGate) bool { return a.Name == gate }); i >= 0 {
		return s.Approvals[i]
	}
	return nil
}

// ChannelOf returns the Channel whose system answers a gate, or "" if only people do.
func (s *Subject) ChannelOf(gate string) string {
	if a := s.Approval(gate); a != nil && a.ChannelRef != nil {
		return a.ChannelRef.Name
	}
	return ""
}

// Waiting returns an approval gate if it is waiting for an answer, and otherwise nil.
func (s *Subject) Waiting(gate string) *v1alpha1.GateStatus {
	if i := slices.IndexFunc(s.Gates, func(g v1alpha1.GateStatus) bool { return g.Name == gate && isAsking(&g) }); i >= 0 {
		return &s.Gates[i]
	}
	return nil
}

// Questions returns the names of the approval gates that are waiting for an answer.
func (s *Subject) Questions() []string { return waitingApprovals(s.Gates) }

// Occasion tells apart the times that Weir asks one of its own gates. Such a gate is about a
// state of the ring, so it can come up again for the same revision. For other gates it is zero.
func (s *Subject) Occasion(gate string) int64 {
	for i := range s.ownGates {
		if g := &s.ownGates[i]; g.Name == gate && g.AskedAt != nil {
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

// approvalsOf returns the approvals among some gates, which may be nil.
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
