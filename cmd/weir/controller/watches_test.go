package controller

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/rollout"
)

// newRollout returns a Rollout for the Deployment of the same name.
func newRollout(name string, with ...func(*v1alpha1.Rollout)) *v1alpha1.Rollout {
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}
	r.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: "Deployment", Name: name}
	for _, f := range with {
		f(r)
	}
	return r
}

func routed(r *v1alpha1.Rollout) {
	r.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "edge"}}}
}

func analyzed(r *v1alpha1.Rollout) {
	r.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{
		{Kind: "AnalysisTemplate", Name: "errors"}, {Kind: "ClusterAnalysisTemplate", Name: "errors"},
	}}
}

func elsewhere(r *v1alpha1.Rollout) { r.Namespace = "other" }

func TestWatches(t *testing.T) {
	scheme := daemon.NewScheme()
	w := watches{cached: fake.NewClientBuilder().WithScheme(scheme).
		WithIndex(&v1alpha1.Rollout{}, rollout.ReferenceIndex, rollout.IndexReferences).
		WithObjects(newRollout("web", routed), newRollout("api", routed, analyzed), newRollout("web", elsewhere, analyzed)).
		Build()}
	labeled := emptyDeployment()
	labeled.SetNamespace("shop")
	labeled.SetName("anything")
	labeled.SetLabels(map[string]string{v1alpha1.RolloutLabel: "web"})
	deployment := emptyDeployment()
	deployment.SetNamespace("shop")
	deployment.SetName("api")
	owned := replicaSet(1, 1)
	controller := true
	owned.SetOwnerReferences([]metav1.OwnerReference{{Kind: "Deployment", Name: "web", Controller: &controller}})
	canary := replicaSet(1, 1)
	canary.SetLabels(map[string]string{v1alpha1.ManagedLabel: "api"})
	named := func(obj client.Object, namespace, name string) client.Object {
		obj.SetNamespace(namespace)
		obj.SetName(name)
		return obj
	}
	split := named(emptyDeployment(), "shop", "edge")
	split.SetAnnotations(map[string]string{v1alpha1.SplitAnnotation: "gone a a-canary 1000 *;web b b-canary 500 *"})

	ctx := t.Context()
	cases := map[string]struct {
		reason string
		got    []reconcile.Request
		want   []string
	}{
		"Label":           {reason: "the label names the Rollout", got: byLabel(ctx, labeled), want: []string{"shop/web"}},
		"NoLabel":         {reason: "an object without the label maps to no Rollout", got: byLabel(ctx, deployment)},
		"Workload":        {reason: "a workload maps to the Rollout that refers to it", got: w.byKind("Deployment")(ctx, deployment), want: []string{"shop/api"}},
		"Owned":           {reason: "a ReplicaSet maps to the Rollout of its Deployment", got: w.byReplicaSet(ctx, owned), want: []string{"shop/web"}},
		"Canary":          {reason: "a canary maps to the Rollout that created it", got: w.byReplicaSet(ctx, canary), want: []string{"shop/api"}},
		"Orphan":          {reason: "a ReplicaSet without a controller maps to no Rollout", got: w.byReplicaSet(ctx, replicaSet(1, 1))},
		"Route":           {reason: "a route maps to all Rollouts that share it", got: w.byRoute("HTTPRoute")(ctx, named(emptyDeployment(), "shop", "edge")), want: []string{"shop/api", "shop/web"}},
		"Split":           {reason: "a route maps once to each Rollout that has split it", got: w.byRoute("HTTPRoute")(ctx, split), want: []string{"shop/api", "shop/gone", "shop/web"}},
		"Template":        {reason: "a template maps to Rollouts in its namespace", got: w.byKind("AnalysisTemplate")(ctx, named(&v1alpha1.AnalysisTemplate{}, "shop", "errors")), want: []string{"shop/api"}},
		"ClusterTemplate": {reason: "a cluster template maps to Rollouts in all namespaces", got: w.byKind("ClusterAnalysisTemplate")(ctx, named(&v1alpha1.ClusterAnalysisTemplate{}, "", "errors")), want: []string{"other/web", "shop/api"}},
		"Source":          {reason: "a source maps to all Rollouts with an analysis", got: w.bySource(ctx, &v1alpha1.MetricSource{}), want: []string{"other/web", "shop/api"}},
		"Sibling":         {reason: "a Rollout maps to the Rollouts that share a route with it", got: w.siblings(ctx, newRollout("web", routed)), want: []string{"shop/api"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, request := range tc.got {
				got = append(got, request.String())
			}
			slices.Sort(got)
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

func TestOutageWakesWaitingVersions(t *testing.T) {
	source := func(reason, message string) *v1alpha1.MetricSource {
		ready := metav1.Condition{Type: v1alpha1.ConditionReady, Reason: reason, Message: message}
		return &v1alpha1.MetricSource{Status: v1alpha1.MetricSourceStatus{Conditions: []metav1.Condition{ready}}}
	}
	down := source("Unreachable", "connection refused")
	if !outageChanged().Update(event.UpdateEvent{ObjectOld: down, ObjectNew: source("Answering", "")}) {
		t.Error("the end of an outage is ignored")
	}
	if outageChanged().Update(event.UpdateEvent{ObjectOld: down, ObjectNew: source("Unreachable", "timeout")}) {
		t.Error("another error causes reconciles")
	}

	waiting := newRollout("api", analyzed, func(r *v1alpha1.Rollout) { r.Status.Next.Revision = "w2" })
	w := watches{cached: fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(newRollout("web", analyzed), waiting).Build()}
	if diff := cmp.Diff(named("shop", "api"), w.byOutage(t.Context(), down)); diff != "" {
		t.Errorf("only a version that waits is woken: -want, +got:\n%s", diff)
	}
}

// order takes n items from q and returns their names.
func order(q priorityqueue.PriorityQueue[reconcile.Request], n int) []string {
	var out []string
	for range n {
		item, _, _ := q.GetWithPriority()
		out = append(out, item.Name)
		q.Done(item)
	}
	return out
}

func TestUrgentEventsGoFirst(t *testing.T) {
	q := priorityqueue.New[reconcile.Request]("test")
	defer q.ShutDown()
	call := &trigger{kind: v1alpha1.KindRollout}
	call.call(v1alpha1.RolloutKey(types.NamespacedName{Name: "too early"})) // Dropped: the controller has not started.
	if err := call.Start(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	q.Add(reconcile.Request{NamespacedName: types.NamespacedName{Name: "routine"}})
	for kind, name := range map[string]string{v1alpha1.KindRollout: "aborted", "Another": "not mine"} {
		approval := &v1alpha1.Approval{Spec: v1alpha1.ApprovalSpec{Action: v1alpha1.ActionAbort, TargetRef: v1alpha1.ApprovalTarget{Kind: kind, Name: name}}}
		approvalHandler(v1alpha1.KindRollout).Create(t.Context(), event.TypedCreateEvent[*v1alpha1.Approval]{Object: approval}, q)
	}
	call.call(v1alpha1.RolloutKey(types.NamespacedName{Name: "failed"}))
	call.call(v1alpha1.Key{Kind: "Another", NamespacedName: types.NamespacedName{Name: "not mine"}})
	if diff := cmp.Diff([]string{"aborted", "failed", "routine"}, order(q, q.Len())); diff != "" {
		t.Errorf("events that may decrease exposure go before the rest: -want, +got:\n%s", diff)
	}
}
