package rollout

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func releasedAfter(name string) func(*v1alpha1.Rollout) {
	return func(r *v1alpha1.Rollout) {
		r.Spec.ReleaseAfter = []v1alpha1.Predecessor{{PredecessorReference: v1alpha1.PredecessorReference{Name: name}}}
	}
}

func released(status metav1.ConditionStatus, reason string) func(*v1alpha1.Rollout) {
	return func(r *v1alpha1.Rollout) {
		r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReleased, Status: status, Reason: reason}}
	}
}

// stablePredecessors has a stable Rollout for each key of after, which releases after the key's value.
type stablePredecessors struct {
	after map[string]string
	err   error
}

func (p stablePredecessors) Get(_ context.Context, _ string, ref v1alpha1.PredecessorReference) (client.Object, error) {
	if p.err != nil {
		return nil, p.err
	}
	if next, ok := p.after[ref.Name]; ok {
		return newRollout(releasedAfter(next), released(metav1.ConditionTrue, v1alpha1.ReasonStable)), nil
	}
	return nil, apierrors.NewNotFound(schema.GroupResource{}, ref.Name)
}

func TestObservePredecessors(t *testing.T) {
	self := newRollout().Name
	for name, c := range map[string]struct {
		stablePredecessors
		state v1alpha1.PredecessorState
		cause string
	}{
		"missing":         {state: v1alpha1.PredecessorNotFound},
		"starting":        {stablePredecessors{err: ErrNotSynced}, v1alpha1.PredecessorConnecting, ""},
		"cut off":         {stablePredecessors{err: errors.New("no route")}, v1alpha1.PredecessorUnreachable, "no route"},
		"cycle":           {stablePredecessors{after: map[string]string{"a": "b", "b": self}}, v1alpha1.PredecessorCycle, self + " after a after b after " + self},
		"cycle of others": {stablePredecessors{after: map[string]string{"a": "b", "b": "a"}}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFleetFixture(t, newRollout(releasedAfter("a")), shopNamespace())
			s.Predecessors = c.stablePredecessors
			in := s.lastInput()
			if got := in.Fleet.Predecessors[0]; got.State != c.state || got.Cause != c.cause || in.Unread.Message != "" {
				t.Errorf("got %+v and the read error %q, want state %q and cause %q", got.Status, in.Unread.Message, c.state, c.cause)
			}
		})
	}
}

func TestPredecessorChanged(t *testing.T) {
	old := newRollout(released(metav1.ConditionUnknown, v1alpha1.ReasonReleasing))
	for reason, want := range map[string]bool{v1alpha1.ReasonWaitingForEvidence: false, v1alpha1.ReasonWaitingForApproval: true, v1alpha1.ReasonRolledBack: true} {
		if got := PredecessorChanged(old, newRollout(released(metav1.ConditionUnknown, reason))); got != want {
			t.Errorf("%s: got %t, want %t", reason, got, want)
		}
	}
	edited := old.DeepCopy()
	if edited.Generation++; PredecessorChanged(old, edited) {
		t.Error("any edit of the spec counts as a change")
	}
	if edited.Spec.ReleaseAfter = make([]v1alpha1.Predecessor, 1); !PredecessorChanged(old, edited) {
		t.Error("an edit of spec.releaseAfter, which may close a cycle, does not count as a change")
	}
}
