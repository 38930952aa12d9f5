package explain

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/internal/conditions"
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

// Subject holds the facts of an Object in a form that both kinds share. [Subject.View] interprets them.
// It points into the Object and must not be modified.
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
	// Wait has no reason if an older controller wrote the status.
	Wait *v1alpha1.WaitStatus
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

	waitingFor string
	// argument is the object's name on the command line.
	argument string
	// safetyGates are the gates that Weir added, which are not in the spec.
	safetyGates []v1alpha1.GateStatus
	// defaulted and ignored are as in class.Resolved.
	defaulted []string
	ignored   []class.Ignored
	// rollout or ring is Object, and the other is nil.
	rollout *v1alpha1.Rollout
	ring    *v1alpha1.CassandraRollout
}

// SubjectOf returns the Subject for o, or nil if o is not one of the [Kinds].
func SubjectOf(o runtime.Object) *Subject {
	switch r := o.(type) {
	case *v1alpha1.Rollout:
		return rolloutSubject(r)
	case *v1alpha1.CassandraRollout:
		return ringSubject(r)
	}
	return nil
}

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

func rolloutSubject(r *v1alpha1.Rollout) *Subject {
	st := &r.Status
	s := &Subject{
		ObjectMeta: &r.ObjectMeta, Kind: v1alpha1.KindRollout, Title: r.Namespace + "/" + r.Name, argument: r.Name, rollout: r,
		Conditions: st.Conditions, Wait: &st.Wait, waitingFor: st.WaitingFor, IsPaused: r.Spec.Paused, IsLetGo: isUnmanaged(r), KeepsUpdatedPods: keepsUpdatedPods(r),
		Release: &st.Release, Revision: Revision(r), History: st.History, Analysis: &st.Analysis, Weight: Weight(r),
		Gates: Gates(r), Notifications: r.Spec.Notifications, Object: r, Next: st.Next,
	}
	s.State, s.Message = State(r)
	for i := range r.Spec.Steps {
		s.Approvals = append(s.Approvals, approvalsOf(r.Spec.Steps[i].Gates)...)
	}
	return s
}

func ringSubject(r *v1alpha1.CassandraRollout) *Subject {
	st, kind := &r.Status, v1alpha1.KindCassandraRollout
	s := &Subject{
		ObjectMeta: &r.ObjectMeta, Kind: kind, Title: kind + " " + r.Namespace + "/" + r.Name, argument: ringPrefix + r.Name, ring: r,
		Conditions: st.Conditions, Wait: &st.Wait, waitingFor: st.WaitingFor, IsPaused: r.Spec.Paused,
		Release: &st.Release.ReleaseStatus, Revision: st.Release.Revision, History: st.History, Analysis: &st.Analysis,
		Datacenter: st.Datacenter, Updated: st.Updated, Object: r,
		Gates: ringGatesNow(r), safetyGates: st.Release.SafetyGates, Notifications: r.Spec.Notifications,
	}
	s.State, s.Message = RingState(r)
	s.Approvals = ringApprovals(r)
	return s
}

// Weight returns the canary's configured share of the traffic, or "" if that is not known.
func Weight(r *v1alpha1.Rollout) string {
	if !strings.Contains(r.Status.Exposure.Configured, "%") {
		return ""
	}
	return r.Status.Exposure.Configured
}

// releasedReason returns the reason of the Released condition, or "" if there is none.
func releasedReason(list []metav1.Condition) string {
	return conditions.Find(list, v1alpha1.ConditionReleased).Reason
}

// isUnmanaged reports whether the workload has the label that makes Weir stop managing it.
func isUnmanaged(r *v1alpha1.Rollout) bool {
	if reason := releasedReason(r.Status.Conditions); reason != "" {
		return reason == v1alpha1.ReasonNotManaged
	}
	// Older controllers do not write Released. With them, only an unmanaged Rollout is both Ready and
	// unable to release.
	state, _ := State(r)
	return Unable(state) && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionReady)
}

// HasRelease reports whether the latest release describes s: it is under way, or has failed and no
// other version waits.
func (s *Subject) HasRelease() bool {
	return s.Release.Stage.UnderWay() || s.Release.Stage == v1alpha1.StageAborted && !s.HasWaitingVersion()
}

// hasFailed reports whether the release that describes s was, or is being, rolled back.
func (s *Subject) hasFailed() bool {
	return s.HasRelease() && (s.Release.Stage == v1alpha1.StageAborted || s.Release.Stage == v1alpha1.StageRollingBack)
}

// DescribesChange reports whether the status of the release describes the newest version.
func (s *Subject) DescribesChange() bool {
	if s.IsBeforeRelease() || s.Release.Number == 0 {
		return false
	}
	end := s.Ending()
	return s.Release.Stage != v1alpha1.StageIdle || (s.State == v1alpha1.ReasonStable || s.Wait.Reason == v1alpha1.WaitNothing && s.health() == Down) &&
		end != nil && end.Result == v1alpha1.ResultPromoted && !end.Bypassed
}
