package cassandra

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
)

// fixture is a fake API server with a one-node ring, and a Reconciler whose decisions the test supplies.
type fixture struct {
	*Reconciler
	api   client.Client
	clock time.Time
	// polled counts the polls. refuses, if set, is the error that they return.
	polled  int
	refuses error
	targets []nodes.Target
	// reported is the last state passed to Telemetry.
	reported telemetry.State
}

func (f *fixture) Ask(_ context.Context, targets []nodes.Target) map[types.UID]nodes.Answer {
	f.polled, f.targets = f.polled+1, targets
	if f.refuses != nil {
		return map[types.UID]nodes.Answer{"pod": {Err: f.refuses}}
	}
	answer := &ring.Answer{HostID: "a", Datacenter: "eu-1", Version: "5.0.6", Gossip: []ring.Gossip{{HostID: "a", Address: "10.0.0.1", Status: "NORMAL"}}}
	return map[types.UID]nodes.Answer{"pod": {Answer: answer, At: f.clock}}
}

func (f *fixture) Effect(string, error)                        {}
func (f *fixture) ReleaseEnded(string, v1alpha1.ReleaseResult) {}
func (f *fixture) Set(_ v1alpha1.Key, state telemetry.State)   { f.reported = state }
func (f *fixture) Forget(v1alpha1.Key)                         { f.reported = telemetry.State{} }

func newFixture(t *testing.T, change func(*v1alpha1.CassandraRollout), objects ...client.Object) *fixture {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	labels := map[string]string{"app": "cassandra"}
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "cassandra", UID: "set", Labels: labels}}
	set.Spec.Selector, set.Spec.UpdateStrategy.Type = &metav1.LabelSelector{MatchLabels: labels}, appsv1.RollingUpdateStatefulSetStrategyType
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "cassandra-0", UID: "pod", Labels: labels}}
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: set.Name, UID: set.UID, Controller: ptr.To(true)}}
	pod.Status = corev1.PodStatus{PodIP: "10.0.0.1", Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	owner := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop", UID: "owner"}}
	owner.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: labels}}}
	f := &fixture{clock: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	owner.Status.CheckedAt = ptr.To(metav1.NewTime(f.clock))
	if change != nil {
		change(owner)
	}
	f.api = fake.NewClientBuilder().WithScheme(scheme).WithObjects(append(objects, set, pod, owner)...).
		WithStatusSubresource(owner, set, &v1alpha1.Approval{}).
		WithInterceptorFuncs(interceptor.Funcs{
			Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
				if _, ok := obj.(*corev1.Secret); ok && key.Name == "hidden" {
					return apierrors.NewForbidden(schema.GroupResource{Resource: "secrets"}, key.Name, errors.New("no right"))
				}
				return c.Get(ctx, key, obj, opts...)
			},
			Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
				if review, ok := obj.(*authenticationv1.SelfSubjectReview); ok {
					review.Status.UserInfo.Username = "system:serviceaccount:weir-system:weir"
					return nil
				}
				return c.Create(ctx, obj, opts...)
			},
		}).Build()
	f.Reconciler = &Reconciler{
		Live: f.api, Writer: f.api, Sets: sets.New(f.api, f.api), Nodes: f, Events: events.NewFakeRecorder(100), Telemetry: f,
		Now: func() time.Time { return f.clock }, Pace: Normal,
	}
	return f
}

// reconcile calls Reconcile with the given decision function. It returns that function's inputs and the
// requeue delay.
func (f *fixture) reconcile(t *testing.T, decision func(decide.Input) decide.Decision) ([]decide.Input, time.Duration) {
	t.Helper()
	var inputs []decide.Input
	f.Decide = func(in decide.Input) decide.Decision {
		inputs = append(inputs, in)
		return decision(in)
	}
	result, err := f.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}})
	if err != nil {
		t.Fatal(err)
	}
	return inputs, result.RequeueAfter
}

func (f *fixture) owner(t *testing.T) *v1alpha1.CassandraRollout {
	t.Helper()
	r := &v1alpha1.CassandraRollout{}
	if err := f.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "shop"}, r); err != nil {
		t.Fatal(err)
	}
	return r
}

func atRest(decide.Input) decide.Decision {
	return decide.Decision{Waiting: decide.Waiting{Reason: decide.WaitNothing}}
}

// TestPollsOnlyWhenNeeded checks that nodes are polled for a release or a live read, but not while the
// ring is idle.
func TestPollsOnlyWhenNeeded(t *testing.T) {
	f := newFixture(t, nil)
	f.clock = f.clock.Add(10 * time.Minute)
	inputs, next := f.reconcile(t, atRest)
	if f.polled != 0 || len(inputs) != 1 || inputs[0].Fresh || next != idleInterval {
		t.Errorf("idle: %d polls, %d decisions, next in %s", f.polled, len(inputs), next)
	}
	inputs, _ = f.reconcile(t, func(in decide.Input) decide.Decision { return decide.Decision{ReadLive: !in.Fresh} })
	if f.polled != 1 || len(inputs) != 2 || !inputs[1].Fresh || inputs[1].Ring.Find("eu-1", "cassandra-0").State != ring.Up {
		t.Errorf("a decision that needs the nodes: %d polls, %d decisions", f.polled, len(inputs))
	}
	f = newFixture(t, func(r *v1alpha1.CassandraRollout) { r.Status.Release.Stage = v1alpha1.StageProgressing })
	inputs, next = f.reconcile(t, atRest)
	if f.polled != 1 || len(inputs) != 1 || !inputs[0].Fresh || next != Normal.Poll {
		t.Errorf("during a release: %d polls, %d decisions, next in %s", f.polled, len(inputs), next)
	}
}

// TestRequestIsWatched checks that nodes are polled while a requested restart waits, even without a release.
func TestRequestIsWatched(t *testing.T) {
	f := newFixture(t, nil)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "cassandra-0"}}
	if err := f.api.Patch(t.Context(), pod, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"weir.dev/restart": "pod"}}}`))); err != nil {
		t.Fatal(err)
	}
	_, next := f.reconcile(t, func(decide.Input) decide.Decision {
		return decide.Decision{Waiting: decide.Waiting{Reason: decide.WaitRing}}
	})
	if f.polled != 1 || next != Normal.Poll {
		t.Errorf("%d polls, the next in %s", f.polled, next)
	}
}

// TestStatusComesFirst checks that no effect is performed until the status update succeeds.
func TestStatusComesFirst(t *testing.T) {
	f := newFixture(t, nil)
	partition := func() *int32 {
		set := &appsv1.StatefulSet{}
		if err := f.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "cassandra"}, set); err != nil {
			t.Fatal(err)
		}
		if set.Spec.UpdateStrategy.RollingUpdate == nil {
			return nil
		}
		return set.Spec.UpdateStrategy.RollingUpdate.Partition
	}
	attempts := 0
	inputs, next := f.reconcile(t, func(in decide.Input) decide.Decision {
		if attempts++; attempts == 1 { // Cause a conflict.
			edited := f.owner(t)
			edited.Spec.Paused = true
			if err := f.api.Update(t.Context(), edited); err != nil {
				t.Fatal(err)
			}
		} else if partition() != nil {
			t.Error("an effect was performed although the status update failed")
		}
		status := in.Rollout.Status.DeepCopy()
		status.Record.Seq++
		return decide.Decision{Status: status, Effects: []decide.Effect{
			{Kind: decide.EffectAddFinalizer}, {Kind: decide.EffectHold, Set: "cassandra", Partition: decide.Held},
		}}
	})
	if len(inputs) != 2 || !inputs[1].Rollout.Spec.Paused {
		t.Errorf("a conflict must cause a new decision: got %d decisions", len(inputs))
	}
	r := f.owner(t)
	if at := partition(); at == nil || *at != decide.Held || r.Status.Record.Seq != 1 || len(r.Finalizers) != 1 || next > time.Second {
		t.Errorf("partition %v, seq %d, finalizers %v, next in %s", at, r.Status.Record.Seq, r.Finalizers, next)
	}
}

// TestLabelAdded checks that Weir emits a warning when it adds its label to a StatefulSet.
func TestLabelAdded(t *testing.T) {
	for _, label := range []string{"", "shop"} {
		f := newFixture(t, nil)
		recorder := events.NewFakeRecorder(10)
		f.Events = recorder
		f.reconcile(t, func(in decide.Input) decide.Decision {
			in.Sets[0].Label = label
			return decide.Decision{Effects: []decide.Effect{{Kind: decide.EffectHold, Datacenter: "eu-1", Set: "cassandra", Partition: decide.Held}}}
		})
		if warned := len(recorder.Events) == 1 && strings.Contains(<-recorder.Events, "Add it to the manifest"); warned != (label == "") {
			t.Errorf("with the label %q got a warning: %t", label, warned)
		}
	}
}

// TestStillHeldWarning checks that freeing a StatefulSet with old pods emits an event that explains how
// to update them.
func TestStillHeldWarning(t *testing.T) {
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) { r.Finalizers = []string{v1alpha1.Finalizer} })
	recorder := events.NewFakeRecorder(10)
	f.Events = recorder
	if err := f.api.Delete(t.Context(), f.owner(t)); err != nil {
		t.Fatal(err)
	}
	f.reconcile(t, func(in decide.Input) decide.Decision {
		in.Sets[0].UpdateRevision = "new"
		return decide.Decision{Effects: []decide.Effect{{Kind: decide.EffectFree, Datacenter: "eu-1", Set: "cassandra"}}}
	})
	select {
	case event := <-recorder.Events:
		if !strings.Contains(event, "rollingUpdate.partition to 0") {
			t.Errorf("the event says %q", event)
		}
	default:
		t.Error("got no event")
	}
}

// TestChecks checks that the checks run on creation, and once for each user request.
func TestChecks(t *testing.T) {
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) { r.Status.CheckedAt = nil })
	f.reconcile(t, atRest)
	r := f.owner(t)
	if f.polled != 1 || r.Status.CheckedAt == nil || r.Status.Checks[0].Result != v1alpha1.CheckPass {
		t.Fatalf("at the creation: %d polls, %+v", f.polled, r.Status.Checks)
	}
	f.clock = f.clock.Add(time.Minute)
	r.Annotations = map[string]string{v1alpha1.CheckAnnotation: f.clock.Add(-time.Hour).Format(time.RFC3339Nano)} // The user's clock is behind.
	if err := f.api.Update(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	f.clock = f.clock.Add(time.Second)
	f.reconcile(t, atRest)
	if r := f.owner(t); !r.Status.CheckedAt.Equal(ptr.To(metav1.NewTime(f.clock))) {
		t.Errorf("after a request: checked at %s", r.Status.CheckedAt)
	}
	if f.reconcile(t, atRest); f.polled != 2 {
		t.Errorf("asked once, and checked %d times", f.polled-1)
	}
}

// TestNodeLost checks that a down node in an idle ring is reported without waiting for the hourly checks.
func TestNodeLost(t *testing.T) {
	f := newFixture(t, nil)
	f.clock = f.clock.Add(2 * time.Minute)
	pod := &corev1.Pod{}
	if err := f.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "cassandra-0"}, pod); err != nil {
		t.Fatal(err)
	}
	pod.Status.Conditions[0].Status = corev1.ConditionFalse
	if err := f.api.Update(t.Context(), pod); err != nil {
		t.Fatal(err)
	}
	f.refuses = errors.New("connection refused")
	_, next := f.reconcile(t, atRest)
	for range 100 {
		if r := f.owner(t); slices.ContainsFunc(r.Status.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }) {
			return
		}
		f.clock = f.clock.Add(next)
		_, next = f.reconcile(t, atRest)
	}
	t.Errorf("after %s no check has failed: %+v", f.clock.Sub(f.owner(t).Status.CheckedAt.Time), f.owner(t).Status.Checks)
}

// manual returns a StatefulSet of the ring with the OnDelete strategy.
func manual() *appsv1.StatefulSet {
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "a-manual", UID: "manual", Labels: map[string]string{"app": "cassandra"}}}
	set.Spec.Selector, set.Spec.UpdateStrategy.Type = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "none"}}, appsv1.OnDeleteStatefulSetStrategyType
	return set
}

func (f *fixture) set(t *testing.T, name string) *appsv1.StatefulSet {
	t.Helper()
	set := &appsv1.StatefulSet{}
	if err := f.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: name}, set); err != nil {
		t.Fatal(err)
	}
	return set
}

// TestAnotherStrategy checks that an OnDelete StatefulSet prevents neither holding the others nor
// deleting the CassandraRollout.
func TestAnotherStrategy(t *testing.T) {
	f := newFixture(t, nil, manual())
	f.reconcile(t, decide.Decide)
	f.reconcile(t, decide.Decide)
	if set := f.set(t, "cassandra"); set.Spec.UpdateStrategy.RollingUpdate == nil || *set.Spec.UpdateStrategy.RollingUpdate.Partition != decide.Held {
		t.Errorf("the other StatefulSet is not held: %+v", set.Spec.UpdateStrategy)
	}
	if set := f.set(t, "a-manual"); set.Labels[v1alpha1.RolloutLabel] != "shop" || set.Spec.UpdateStrategy.RollingUpdate != nil {
		t.Errorf("it has labels %v and strategy %+v", set.Labels, set.Spec.UpdateStrategy)
	}
	if ready := f.owner(t).Status.Conditions[0]; ready.Reason != v1alpha1.ReasonUnsupported || !strings.Contains(ready.Message, "OnDelete") || f.reported.Reason != ready.Reason {
		t.Errorf("the status says: %s, and metrics say %q", ready.Message, f.reported.Reason)
	}
	f.remove(t)
}

// remove deletes the CassandraRollout and checks that it disappears.
func (f *fixture) remove(t *testing.T) {
	t.Helper()
	if err := f.api.Delete(t.Context(), f.owner(t)); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		f.reconcile(t, decide.Decide)
	}
	err := f.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "shop"}, &v1alpha1.CassandraRollout{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("the CassandraRollout is still there: %v", err)
	}
}

// TestNotSelectedAnyMore checks that a held StatefulSet that matches no datacenter is reported, and is
// freed on deletion.
func TestNotSelectedAnyMore(t *testing.T) {
	left := manual()
	left.Labels = map[string]string{v1alpha1.RolloutLabel: "shop"}
	left.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{
		Type: appsv1.RollingUpdateStatefulSetStrategyType, RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: ptr.To(decide.Held)},
	}
	f := newFixture(t, nil, left)
	f.reconcile(t, decide.Decide)
	if ready := f.owner(t).Status.Conditions[0]; ready.Reason != v1alpha1.ReasonBlocked || !strings.Contains(ready.Message, "a-manual is held by its label") {
		t.Errorf("the status says: %s", ready.Message)
	}
	f.remove(t)
	if set := f.set(t, "a-manual"); set.Labels[v1alpha1.RolloutLabel] != "" || *set.Spec.UpdateStrategy.RollingUpdate.Partition != 0 {
		t.Errorf("it is still held: %v, %d", set.Labels, *set.Spec.UpdateStrategy.RollingUpdate.Partition)
	}
}

// TestRenamed checks that a StatefulSet stays held while one CassandraRollout takes it over from another.
func TestRenamed(t *testing.T) {
	for _, renamed := range []bool{false, true} {
		next := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "next", UID: "next"}}
		next.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": map[bool]string{true: "cassandra", false: "another"}[renamed]}}}}
		f := newFixture(t, nil, next)
		f.reconcile(t, decide.Decide)
		f.reconcile(t, decide.Decide)
		f.remove(t)
		set := f.set(t, "cassandra")
		if held := *set.Spec.UpdateStrategy.RollingUpdate.Partition == decide.Held; held != renamed || set.Labels[v1alpha1.RolloutLabel] != "" {
			t.Errorf("with a successor: %t, held: %t, labels %v", renamed, held, set.Labels)
		}
	}
}

// TestHeldByNobody checks the warning on a held StatefulSet whose CassandraRollout does not exist.
func TestHeldByNobody(t *testing.T) {
	left := manual()
	left.Labels = map[string]string{v1alpha1.RolloutLabel: "gone"}
	f := newFixture(t, nil, left)
	recorder := events.NewFakeRecorder(10)
	f.Events = recorder
	for _, want := range []bool{false, true} {
		if _, err := f.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "gone"}}); err != nil {
			t.Fatal(err)
		}
		if warned := len(recorder.Events) == 1; warned != want {
			t.Errorf("held: %t, warned: %t", want, warned)
		}
		left = f.set(t, "a-manual")
		left.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{
			Type: appsv1.RollingUpdateStatefulSetStrategyType, RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: ptr.To(decide.Held)},
		}
		if err := f.api.Update(t.Context(), left); err != nil {
			t.Fatal(err)
		}
	}
}

// TestOneCannotBeHeld checks that after a failed hold, the remaining holds are performed and other
// effects are skipped.
func TestOneCannotBeHeld(t *testing.T) {
	f := newFixture(t, nil)
	f.Decide = func(decide.Input) decide.Decision {
		return decide.Decision{Effects: []decide.Effect{
			{Kind: decide.EffectHold, Set: "gone", Partition: decide.Held}, {Kind: decide.EffectHold, Set: "cassandra", Partition: decide.Held},
			{Kind: decide.EffectDeletePod, Set: "cassandra", Pod: "cassandra-0", UID: "pod", Ready: true, Raise: true},
		}}
	}
	if _, err := f.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}}); err == nil {
		t.Error("the failed hold returned no error")
	}
	if strategy := f.set(t, "cassandra").Spec.UpdateStrategy.RollingUpdate; strategy == nil || *strategy.Partition != decide.Held {
		t.Errorf("the other one is not held: %+v", strategy)
	}
	if err := f.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "cassandra-0"}, &corev1.Pod{}); err != nil {
		t.Errorf("a pod went down: %v", err)
	}
}

// refusing is a cluster in which a webhook denies every write.
type refusing struct{ Sets }

func (refusing) Apply(context.Context, *v1alpha1.CassandraRollout, decide.Effect) error {
	return errors.New("the webhook denies it")
}

// TestWritesKeepFailing checks that the status reports failing writes after a minute and until they
// succeed, also during deletion. The checks must still run.
func TestWritesKeepFailing(t *testing.T) {
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) { r.Status.CheckedAt = nil })
	working := f.Sets
	f.Sets, f.Decide = refusing{working}, decide.Decide
	for i, want := range []bool{false, false, true} {
		if _, err := f.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}}); err == nil {
			t.Fatal("the reconcile is not retried")
		}
		status := f.owner(t).Status
		if ready := status.Conditions[0]; status.CheckedAt == nil || want != (ready.Reason == v1alpha1.ReasonBlocked && strings.Contains(ready.Message, "the webhook denies it")) {
			t.Errorf("reconcile %d: checked at %s, and the status is %s: %s", i, status.CheckedAt, ready.Reason, ready.Message)
		}
		f.clock = f.clock.Add(failingFor / 2)
	}
	f.Sets = working
	f.reconcile(t, decide.Decide)
	f.reconcile(t, decide.Decide)
	if ready := f.owner(t).Status.Conditions[0]; strings.Contains(ready.Message, "webhook") {
		t.Errorf("the status still says: %s", ready.Message)
	}
	f.Sets = refusing{working}
	if err := f.api.Delete(t.Context(), f.owner(t)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, _ = f.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}})
		f.clock = f.clock.Add(failingFor)
	}
	if ready := f.owner(t).Status.Conditions[0]; !strings.Contains(ready.Message, "webhook") {
		t.Errorf("the deletion hangs, and the status says: %s", ready.Message)
	}
}
