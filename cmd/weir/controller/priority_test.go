package controller

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func TestPriorities(t *testing.T) {
	scheme := daemon.NewScheme()
	type cause func(watches, queue)
	ctx, key := t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}
	workload := func(generation int64, digest string) client.Object {
		return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Generation: generation,
			Labels: map[string]string{v1alpha1.RolloutLabel: "web"}, Annotations: map[string]string{template.DigestAnnotation: digest},
		}}
	}
	restart := func(generation int64) cause {
		return func(w watches, q queue) {
			w.templateHandler().Create(ctx, event.CreateEvent{Object: workload(generation, "a"), IsInInitialList: true}, q)
		}
	}
	update := func(generation int64, from, to string) cause {
		return func(w watches, q queue) {
			w.templateHandler().Update(ctx, event.UpdateEvent{ObjectOld: workload(1, from), ObjectNew: workload(generation, to)}, q)
		}
	}
	approval := func(action v1alpha1.ApprovalAction, conditions ...metav1.Condition) cause {
		a := &v1alpha1.Approval{Spec: v1alpha1.ApprovalSpec{Action: action, TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: "web"}}}
		a.Namespace, a.Status.Conditions = "shop", conditions
		return func(_ watches, q queue) {
			approvalHandler(v1alpha1.KindRollout).Create(ctx, event.TypedCreateEvent[*v1alpha1.Approval]{Object: a, IsInInitialList: true}, q)
		}
	}
	verdict := func(value v1alpha1.VerdictValue) cause {
		return func(_ watches, q queue) {
			enqueue(q, answerPriority(analysis.Answer{Verdict: &metrics.Verdict{Value: value}}), key)
		}
	}
	available := func(from, to int32) cause {
		e := event.TypedUpdateEvent[*appsv1.ReplicaSet]{ObjectOld: replicaSet(2, 2), ObjectNew: replicaSet(2, 2)}
		e.ObjectOld.Labels[v1alpha1.ManagedLabel] = "web"
		e.ObjectOld.Status.AvailableReplicas, e.ObjectNew.Status.AvailableReplicas = from, to
		return func(w watches, q queue) { w.outageHandler().Update(ctx, e, q) }
	}
	trouble := func(_ watches, q queue) {
		(&trigger{kind: v1alpha1.KindRollout, queue: q}).call(v1alpha1.RolloutKey(key))
	}
	idle := v1alpha1.ReleaseStatus{Stage: v1alpha1.StageIdle}
	progressing, rollingBack := v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing}, v1alpha1.ReleaseStatus{Stage: v1alpha1.StageRollingBack}
	for name, tc := range map[string]struct {
		release v1alpha1.ReleaseStatus
		cause   cause
		want    int
	}{
		"Abort":                {progressing, approval(v1alpha1.ActionAbort), urgent},
		"Reject":               {progressing, approval(v1alpha1.ActionReject), urgent},
		"Approve":              {progressing, approval(v1alpha1.ActionApprove), normal},
		"AnsweredAbort":        {idle, approval(v1alpha1.ActionAbort, metav1.Condition{Type: v1alpha1.ConditionAccepted}), low},
		"Fail":                 {progressing, verdict(v1alpha1.VerdictFail), urgent},
		"Pass":                 {progressing, verdict(v1alpha1.VerdictPass), normal},
		"PodFails":             {progressing, trouble, urgent},
		"PodEndsInRollback":    {rollingBack, trouble, high},
		"CanaryDown":           {progressing, available(1, 0), urgent},
		"DownInPromotion":      {v1alpha1.ReleaseStatus{Stage: v1alpha1.StageAdopting, Reversible: true}, available(1, 0), urgent},
		"CanaryStarting":       {progressing, available(0, 0), normal},
		"TemplateReverted":     {progressing, update(2, "a", "b"), urgent},
		"TemplateWhileIdle":    {idle, update(2, "a", "b"), low},
		"Scaled":               {progressing, update(2, "a", "a"), normal},
		"StatefulSetSpec":      {progressing, update(2, "", ""), urgent},
		"StatefulSetStatus":    {progressing, update(1, "", ""), normal},
		"RestartIdle":          {idle, restart(1), low},
		"RestartInRelease":     {progressing, restart(1), normal},
		"RestartInRollback":    {rollingBack, restart(1), high},
		"RestartInRevert":      {v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing, Revert: true}, restart(1), high},
		"RestartAfterTemplate": {progressing, restart(2), urgent},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRollout("web")
			r.Status.Release, r.Status.Workload.ObservedGeneration = tc.release, 1
			w := watches{cached: fake.NewClientBuilder().WithScheme(scheme).WithObjects(r).Build()}
			var marked bool
			options := w.controllerOptions(ctx, reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				marked = ctx.Value(urgentKey{}) != nil
				return reconcile.Result{}, nil
			}), 1)
			q := options.NewQueue("", options.RateLimiter).(*fairQueue)
			defer q.ShutDown()
			enqueue(q, low, key)
			tc.cause(w, q)
			request, got, _ := q.GetWithPriority()
			if got != tc.want {
				t.Errorf("got priority %d, want %d", got, tc.want)
			}
			if _, err := options.Reconciler.Reconcile(ctx, request); err != nil || marked != (tc.want == urgent) {
				t.Errorf("the context is marked as urgent: %t; error: %v", marked, err)
			}
		})
	}
}
