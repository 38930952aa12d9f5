package explain

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Explanation describes the state of a Rollout and the reasons for it.
type Explanation struct {
	// Rollout is the namespace/name of the object. State is the reason of its Ready condition.
	Rollout string `json:"rollout"`
	State   string `json:"state"`
	// Message is the message of the Ready condition.
	Message string `json:"message"`
	// Change describes what the latest release changes, if known.
	Change string `json:"change,omitempty"`
	// Position is the current step, such as "3/5". Exposure is the canary's share of the traffic.
	Position string                  `json:"position,omitempty"`
	Exposure v1alpha1.ExposureStatus `json:"exposure,omitzero"`
	// ByPods is true if Exposure is a share of the pods instead.
	ByPods bool `json:"byPods,omitempty"`
	// Gates are the gates of the current step.
	Gates []v1alpha1.GateStatus `json:"gates,omitempty"`
	// Evidence holds the latest analysis results.
	Evidence []string `json:"evidence,omitempty"`
	// Warnings report bypassed gates, a degraded service and queued versions.
	Warnings []string `json:"warnings,omitempty"`
	// Pods reports canary pod failures and pending restarts.
	Pods []string `json:"pods,omitempty"`
	// Class describes the Rollout's class, if it has one.
	Class *Class `json:"class,omitempty"`
	// Next lists what Weir is waiting for and what the user can do.
	Next []string `json:"next,omitempty"`

	// The remaining fields do not come from the Rollout. Callers that can read other objects set them.

	// Split describes the weight of the Ingresses or, if no route splits the traffic, the canary's share
	// of the pods behind the Services.
	Split string `json:"split,omitempty"`
	// Waiting describes the position in the queue, and the Freezes that the status does not name.
	Waiting []string `json:"waiting,omitempty"`
	// Related describes the predecessors that a version waits for, or the releases that began with a failed one.
	Related []string `json:"related,omitempty"`
	// Obstacles are current problems in the cluster, such as pods that do not start.
	Obstacles []string `json:"obstacles,omitempty"`
	// Pending are the decisions that the controller has not carried out.
	Pending []string `json:"pending,omitempty"`
	// Unseen lists the reads that the user lacks permission for.
	Unseen []string `json:"unseen,omitempty"`
}

// New returns the explanation of r.
func New(r *v1alpha1.Rollout, now time.Time) Explanation { return SubjectOf(r).Explain(now) }

// Explain returns the explanation of a Rollout. It is empty for other kinds.
func (s *Subject) Explain(now time.Time) Explanation {
	r := s.rollout
	if r == nil {
		return Explanation{}
	}
	v := s.View(now)
	e := Explanation{
		Rollout: s.Title, State: s.State, Message: s.Message, Position: s.Release.Position, Gates: slices.Clone(s.Gates),
		Next: v.actionLines(), Evidence: v.evidenceLines(), Warnings: v.Warnings, Pods: v.Pods, Class: s.describeClass(r, now),
	}
	if s.isOnlyDegraded(now) { // An Explanation has no headline.
		e.Warnings = slices.Insert(e.Warnings, 0, words.Line(s.Degraded()))
	}
	if s.IsBeforeRelease() {
		e.Position = ""
	} else if r.Status.Release.Stage != v1alpha1.StageIdle {
		e.Change = s.Change()
	}
	if r.Status.Release.Stage.UnderWay() {
		e.Exposure, e.ByPods = r.Status.Exposure, ByPods(r)
	}
	return e
}

// State returns the reason and message of a Rollout's Ready condition.
func State(r *v1alpha1.Rollout) (reason, message string) {
	return stateOf(v1alpha1.KindRollout, r.Status.Conditions)
}

// IsRefusal reports whether state means that Weir cannot use the spec or an object that it references.
func IsRefusal(state string) bool {
	return state == v1alpha1.ReasonInvalidSpec || state == v1alpha1.ReasonWorkloadNotFound || state == v1alpha1.ReasonUnsupported
}

// unknown is the state of an object that has no status yet.
const unknown = "Unknown"

func stateOf(kind string, conditions []metav1.Condition) (reason, message string) {
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	if ready == nil {
		return unknown, "The controller has not looked at this " + kind + " yet. Check that it is running and watches this namespace."
	}
	return ready.Reason, words.Line(ready.Message)
}

// Change describes what the latest release changes and who changed it, if that was recorded.
func (s *Subject) Change() string {
	parts := []string{s.Release.Change, s.Release.OtherChanges}
	if s.Release.ChangeRef != "" {
		parts = append(parts, "change "+s.Release.ChangeRef)
	}
	if by := s.Author(); by != "" {
		parts = append(parts, "by "+by)
	}
	return words.Plain(words.Join(", ", parts...))
}

// Author returns the declared author of the change, or else the user who wrote the template, if that is known.
func (s *Subject) Author() string {
	return words.Plain(cmp.Or(s.Release.ChangeAuthor, s.Release.ChangedBy))
}

// Gates returns the gates of the current step, or nil if the release is not progressing.
func Gates(r *v1alpha1.Rollout) []v1alpha1.GateStatus {
	if r.Status.Release.Stage != v1alpha1.StageProgressing {
		return nil
	}
	return r.Status.Release.Gates
}

// Revision returns the revision of the latest release.
func Revision(r *v1alpha1.Rollout) string {
	return cmp.Or(r.Status.Canary.Revision, r.Status.Release.FailedRevision, r.Status.Stable.Revision)
}
