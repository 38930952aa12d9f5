package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
)

// leader returns the spec of the controller's Lease, given when a test began.
type leader func(began time.Time) coordinationv1.LeaseSpec

func heldBy(holder string, renewed time.Time) coordinationv1.LeaseSpec {
	return coordinationv1.LeaseSpec{HolderIdentity: &holder, RenewTime: &metav1.MicroTime{Time: renewed}, LeaseDurationSeconds: new(int32(15))}
}

func runningLeader(time.Time) coordinationv1.LeaseSpec       { return heldBy("a", time.Now()) }
func killedLeader(began time.Time) coordinationv1.LeaseSpec  { return heldBy("a", began) }
func stoppedLeader(began time.Time) coordinationv1.LeaseSpec { return heldBy("", began) }

// withLeader returns a client of a user who may get the Lease, unless l is nil, and may not list Leases.
func withLeader(l leader, objects ...client.Object) client.Client {
	began := time.Now()
	forbidden := apierrors.NewForbidden(coordinationv1.Resource("leases"), inspect.LeaseName, errors.New("no role"))
	return fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(objects...).WithInterceptorFuncs(interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
			held, ok := into.(*coordinationv1.Lease)
			switch {
			case !ok:
				return c.Get(ctx, key, into, opts...)
			case l == nil:
				return forbidden
			}
			held.Namespace, held.Name, held.Spec = key.Namespace, key.Name, l(began)
			return nil
		},
		List: func(ctx context.Context, c client.WithWatch, into client.ObjectList, opts ...client.ListOption) error {
			if _, ok := into.(*coordinationv1.LeaseList); ok {
				return forbidden
			}
			return c.List(ctx, into, opts...)
		},
	}).Build()
}

// secondRelease returns a Rollout in a stage of release 2, and a decision about that release.
func secondRelease(stage v1alpha1.Stage, action v1alpha1.ApprovalAction) (*v1alpha1.Rollout, *v1alpha1.Approval) {
	r := fixture.Rollout(v1alpha1.ReasonReleasing, "", nil)
	r.UID, r.Status.Release.Number, r.Status.Release.Stage, r.Status.Canary.Revision = "u", 2, stage, "b"
	return r, &v1alpha1.Approval{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-1"},
		Spec: v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.TargetOf(v1alpha1.KindRollout, r), Release: 2, Action: action, Approver: &v1alpha1.Approver{Username: "alice"},
		},
	}
}

func TestAwaitAnswer(t *testing.T) {
	const abort, promote, approve = v1alpha1.ActionAbort, v1alpha1.ActionPromote, v1alpha1.ActionApprove
	skewed := func(time.Time) coordinationv1.LeaseSpec { return heldBy("a", time.Now().Add(-time.Hour)) }
	replaced := func(began time.Time) coordinationv1.LeaseSpec {
		if time.Since(began) < 17*time.Second {
			return killedLeader(began)
		}
		return heldBy("b", time.Now())
	}
	for name, tc := range map[string]struct {
		action         v1alpha1.ApprovalAction
		leader         leader
		answer         string
		stage          v1alpha1.Stage
		paused, failed bool
		want           string
	}{
		"Accepted":          {action: abort, answer: v1alpha1.ReasonCounted, want: "accepted"},
		"Busy":              {action: promote, leader: runningLeader, want: "is running"},
		"AbortNotFollowed":  {action: abort, leader: runningLeader, failed: true, want: "the running controller has not carried it out"},
		"ClocksDiffer":      {action: promote, leader: skewed, want: "is running"},
		"NewLeader":         {action: promote, leader: replaced, want: "is running"},
		"Stopped":           {action: abort, leader: stoppedLeader, failed: true, want: "docs/operate/break-glass.md"},
		"Killed":            {action: promote, leader: killedLeader, failed: true, want: "The controller is down"},
		"Paused":            {action: promote, leader: stoppedLeader, paused: true, want: "kubectl weir resume web"},
		"AbortWhilePaused":  {action: abort, leader: stoppedLeader, paused: true, failed: true, want: "The controller is down"},
		"NoLeaseForAbort":   {action: abort, failed: true, want: "may be down"},
		"NoLeaseForPromote": {action: promote, want: "may be down"},
		"TooLate":           {action: abort, answer: v1alpha1.ReasonNotAsked, stage: v1alpha1.StageAdopting, failed: true, want: "does not count: no way"},
		"OverAlready":       {action: abort, answer: v1alpha1.ReasonNotAsked, stage: v1alpha1.StageRollingBack, want: "changes nothing"},
		"Twice":             {action: approve, answer: v1alpha1.ReasonSameUser, want: "changes nothing"},
		"Author":            {action: approve, answer: v1alpha1.ReasonChangeAuthor, failed: true, want: "does not count"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, a := secondRelease(v1alpha1.StageProgressing, tc.action)
				r.Spec.Paused = tc.paused
				stored := r.DeepCopy()
				if tc.stage != "" {
					stored.Status.Release.Stage = tc.stage
				}
				if tc.answer != "" {
					status := map[bool]metav1.ConditionStatus{true: metav1.ConditionTrue, false: metav1.ConditionFalse}[tc.answer == v1alpha1.ReasonCounted]
					a.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAccepted, Status: status, Reason: tc.answer, Message: "no\nway"}}
				}
				var out strings.Builder
				err := (&session{out: &out}).awaitAnswer(t.Context(), withLeader(tc.leader, stored, a), explain.SubjectOf(r), a)
				if got := fmt.Sprint(out.String(), err); (err != nil) != tc.failed || !strings.Contains(got, tc.want) {
					t.Errorf("printed %q with error %v, want %q and an error: %t", out.String(), err, tc.want, tc.failed)
				}
			})
		})
	}
}

func TestBacklog(t *testing.T) {
	r, abort := secondRelease(v1alpha1.StageProgressing, v1alpha1.ActionAbort)
	answered, older := abort.DeepCopy(), abort.DeepCopy()
	answered.Name, answered.Status.Conditions = "answered", []metav1.Condition{{Type: v1alpha1.ConditionAccepted}}
	older.Name, older.Spec.Release = "older", 1
	for isDown, l := range map[bool]leader{true: stoppedLeader, false: nil} {
		report, err := inspect.ReadReport(t.Context(), withLeader(l, r, abort, answered, older), explain.SubjectOf(r), fixture.Noon)
		if err != nil {
			t.Fatal(err)
		}
		if got := report.Facts.Pending; (report.Outage != "") != isDown || len(got) != 1 || !strings.HasPrefix(got[0], "abort by alice") {
			t.Errorf("outage %q and pending %q, want one abort and an outage: %t", report.Outage, got, isDown)
		}
		if advice := fmt.Sprint(report.Actions); strings.Contains(advice, "weir abort") {
			t.Errorf("an abort is pending, but the advice is %s", advice)
		}
	}
}

func TestPendingAbortIsNotFollowedByPromote(t *testing.T) {
	r, abort := secondRelease(v1alpha1.StageProgressing, v1alpha1.ActionAbort)
	r.Status.Wait.Reason, r.Status.Canary.AvailableReplicas = v1alpha1.WaitTimedOut, 1
	report, err := inspect.ReadReport(t.Context(), withLeader(nil, r, abort), explain.SubjectOf(r), fixture.Noon)
	if err != nil {
		t.Fatal(err)
	}
	fixture.WantTexts(t, report.Actions[0].String(), "Wait for the controller")
}

func TestGetChecksTheLease(t *testing.T) {
	r := fixture.Rollout(v1alpha1.ReasonStable, "", nil)
	for want, l := range map[bool]leader{true: stoppedLeader, false: runningLeader} {
		var out, warnings strings.Builder
		header, rows := render.List{}.States([]*explain.Subject{explain.SubjectOf(r)}, fixture.Noon)
		if err := (&listing{session: &session{out: &out, errOut: &warnings}}).printStates(t.Context(), withLeader(l), header, rows); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(out.String(), "may be down") != want || strings.Contains(warnings.String(), "break-glass") != want {
			t.Errorf("controller down: %t, but got\n%s%s", want, &out, &warnings)
		}
	}
}

func TestAnswerToExpedite(t *testing.T) {
	r, a := secondRelease(v1alpha1.StageProgressing, v1alpha1.ActionExpedite)
	a.Spec.Revision, r.Status.Release.Images = "b", v1alpha1.Images{Stable: "web:v1", Canary: "web:v2"}
	before := explain.SubjectOf(r.DeepCopy())
	r.Status.Release.ExpeditedBy = "alice"
	var out strings.Builder
	if err := (&session{out: &out, errOut: &out}).awaitAnswer(t.Context(), withLeader(runningLeader, r), before, a); err != nil {
		t.Fatal(err)
	}
	fixture.WantTexts(t, out.String(), "Revision b is v2.", "Release 2 of shop/web is expedited.")
}
