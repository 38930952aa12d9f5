package round_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/round"
)

func TestRepeat(t *testing.T) {
	broken := errors.New("broken")
	cases := map[string]struct {
		reason   string
		errs     []error
		attempts int
		want     error
	}{
		"Done":     {"a reconcile that ends well is the only one", []error{nil}, 1, nil},
		"Conflict": {"when somebody else has written, the next reconcile follows at once", []error{fence.Unmet("changed"), fence.ErrFenced, nil}, 3, nil},
		"Broken":   {"another error is for the queue", []error{broken}, 1, broken},
		"Forever":  {"what never works out is for the queue, too", []error{fence.ErrPrecondition}, round.MaxAttempts, fence.ErrPrecondition},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			attempts := 0
			err := round.Repeat(t.Context(), func(again bool) error {
				if again != (attempts > 0) {
					t.Errorf("reconcile %d: again is %t", attempts+1, again)
				}
				attempts++
				return tc.errs[min(attempts, len(tc.errs))-1]
			})
			if !errors.Is(err, tc.want) || attempts != tc.attempts {
				t.Errorf("%s: got %v after %d reconciles, want %v after %d", tc.reason, err, attempts, tc.want, tc.attempts)
			}
		})
	}
}

func TestNext(t *testing.T) {
	now := time.Unix(1000, 0)
	for wake, want := range map[time.Time]time.Duration{{}: 0, now.Add(time.Minute): time.Minute, now.Add(-time.Second): round.MinWake} {
		if got := round.Next(wake, now).RequeueAfter; got != want {
			t.Errorf("wake at %s: got %s, want %s", wake, got, want)
		}
	}
}

// TestApprovals checks that Approvals are matched by kind and UID, and answered only for a current owner.
func TestApprovals(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	about := func(name, kind, uid string) *v1alpha1.Approval {
		return &v1alpha1.Approval{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name)},
			Spec:       v1alpha1.ApprovalSpec{TargetRef: v1alpha1.ApprovalTarget{Kind: kind, Name: "web", UID: types.UID(uid)}},
		}
	}
	api := fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(&v1alpha1.Approval{}).
		WithObjects(about("b", "Rollout", "1"), about("a", "Rollout", "1"), about("other-kind", "Another", "1"), about("other-uid", "Rollout", "2")).Build()
	owner := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "1"}}
	mine, err := round.Approvals(t.Context(), api, "Rollout", owner)
	if err != nil || len(mine) != 2 || mine[0].Name != "a" || mine[1].Name != "b" {
		t.Fatalf("got %d Approvals, want a and b: %v", len(mine), err)
	}
	answers := []gate.Answer{{Name: "a", UID: "a", Counted: true, Reason: "Counted"}, {Name: "gone", UID: "gone"}}
	answer := func(confirmed error) (writes int) {
		confirm := func(context.Context) error { return confirmed }
		round.Answer(t.Context(), api, confirm, metav1.Unix(1000, 0), mine, answers, func(err error) {
			if writes++; err != nil {
				t.Error(err)
			}
		})
		return writes
	}
	if n := answer(fence.ErrPrecondition); n != 0 {
		t.Errorf("%d answers rest on an outdated owner", n)
	}
	if n := answer(nil); n != 1 {
		t.Errorf("%d Approvals are answered, want 1", n)
	}
	mine, err = round.Approvals(t.Context(), api, "Rollout", owner)
	if err != nil || len(mine[0].Status.Conditions) != 1 || mine[0].Status.Conditions[0].Status != metav1.ConditionTrue {
		t.Errorf("the answer is %+v: %v", mine[0].Status.Conditions, err)
	}
}

func TestRetryHidesOnlyConflicts(t *testing.T) {
	conflict, broken := &apierrors.StatusError{ErrStatus: metav1.Status{Reason: metav1.StatusReasonConflict}}, errors.New("broken")
	if result, err := round.Retry(errors.Join(conflict, fmt.Errorf("patch: %w", conflict))); err != nil || result.IsZero() {
		t.Errorf("two conflicts: got %+v and %v", result, err)
	}
	if _, err := round.Retry(errors.Join(conflict, fmt.Errorf("patch: %w", errors.Join(conflict, broken)))); !errors.Is(err, broken) {
		t.Errorf("conflicts and a failure: got %v", err)
	}
}
