// Package conditions derives the conditions of Rollouts and CassandraRollouts. It is pure.
package conditions

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Progress is the kstatus state of the desired version.
type Progress int

// Values of Progress.
const (
	InProgress Progress = iota
	Current
	Failed
)

// State is what the conditions are derived from.
type State struct {
	// Progress decides Released. With readyWhen Promoted, it decides the other conditions too.
	Progress Progress
	// NotReady and Stalled decide Ready and Stalled with readyWhen Started.
	NotReady, Stalled bool
	// Reason and Message apply to all conditions. ReleasedReason, if set, overrides Reason for Released.
	Reason, ReleasedReason, Message string
}

// List returns Ready, Reconciling, Stalled and Released, without generations and times.
func (s State) List(when v1alpha1.ReadyWhen) []metav1.Condition {
	released := Status(s.Progress == Current)
	if s.Progress == InProgress {
		released = metav1.ConditionUnknown
	}
	ready, reconciling, stalled := Status(!s.NotReady), false, s.Stalled
	if when == v1alpha1.ReadyWhenPromoted {
		ready, reconciling, stalled = released, s.Progress == InProgress, s.Progress == Failed
	}
	return []metav1.Condition{
		{Type: v1alpha1.ConditionReady, Status: ready, Reason: s.Reason, Message: s.Message},
		{Type: v1alpha1.ConditionReconciling, Status: Status(reconciling), Reason: s.Reason, Message: s.Message},
		{Type: v1alpha1.ConditionStalled, Status: Status(stalled), Reason: s.Reason, Message: s.Message},
		{Type: v1alpha1.ConditionReleased, Status: released, Reason: cmp.Or(s.ReleasedReason, s.Reason), Message: s.Message},
	}
}

// Status returns True or False.
func Status(isTrue bool) metav1.ConditionStatus {
	if isTrue {
		return metav1.ConditionTrue
	}
	return metav1.ConditionFalse
}

// Find returns the condition of a type, or an empty one.
func Find(list []metav1.Condition, kind string) metav1.Condition {
	if i := slices.IndexFunc(list, func(c metav1.Condition) bool { return c.Type == kind }); i >= 0 {
		return list[i]
	}
	return metav1.Condition{}
}

// HasTransition reports whether any condition's status differs between old and next.
func HasTransition(old, next []metav1.Condition) bool {
	return slices.ContainsFunc(next, func(c metav1.Condition) bool { return Find(old, c.Type).Status != c.Status })
}

// Date sets the generation and transition time in next. The time changes only if the status has.
func Date(old, next []metav1.Condition, generation int64, now metav1.Time) {
	for i := range next {
		n := &next[i]
		n.ObservedGeneration, n.LastTransitionTime = generation, now
		if was := Find(old, n.Type); was.Status == n.Status {
			n.LastTransitionTime = was.LastTransitionTime
		}
	}
}
