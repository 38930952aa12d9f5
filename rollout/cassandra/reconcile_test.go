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

// world is an API server with a ring of one node, and a Reconciler whose decisions the test makes.
type world struct {
	*Reconciler
	api   client.Client
	clock time.Time
	// polled counts the polls, and refuses is what the node says to them.
	polled  int
	refuses error
	targets []nodes.Target
	// told is what metrics say of the CassandraRollout.
	told telemetry.State
}

func (w *world) Ask(_ context.Context, targets []nodes.Target) map[types.UID]nodes.Answer {
	w.polled, w.targets = w.polled+1, targets
	if w.refuses != nil {
		return map[types.UID]nodes.Answer{"pod": {Err: w.refuses}}
	}
	answer := &ring.Answer{HostID: "a", Datacenter: "eu-1", Version: "5.0.6", Gossip: []ring.Gossip{{HostID: "a", Address: "10.0.0.1", Status: "NORMAL"}}}
	return map[types.UID]nodes.Answer{"pod": {Answer: answer, At: w.clock}}
}

func (w *world) Effect(string, error)                        {}
func (w *world) ReleaseEnded(string, v1alpha1.ReleaseResult) {}
func (w *world) Set(_ v1alpha1.Key, state telemetry.State)   { w.told = state }
func (w *world) Forget(v1alpha1.Key)                         { w.told = telemetry.State{} }

func newWorld(t *testing.T, change func(*v1alpha1.CassandraRollout), objects ...client.Object) *world {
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
	w := &world{clock: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	owner.Status.CheckedAt = ptr.To(metav1.NewTime(w.clock))
	if change != nil {
		change(owner)
	}
	w.api = fake.NewClientBuilder().WithScheme(scheme).WithObjects(append(objects, set, pod, owner)...).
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
	w.Reconciler = &Reconciler{
		Live: w.api, Writer: w.api, Sets: sets.New(w.api, w.api), Nodes: w, Events: events.NewFakeRecorder(100), Telemetry: w,
		Now: func() time.Time { return w.clock }, Pace: Normal,
	}
	return w
}

// pass makes one with a decision, and gives the inputs that it was asked with.
func (w *world) pass(t *testing.T, decision func(decide.Input) decide.Decision) ([]decide.Input, time.Duration) {
	t.Helper()
	var inputs []decide.Input
	w.Decide = func(in decide.Input) decide.Decision {
		inputs = append(inputs, in)
		return decision(in)
	}
	result, err := w.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}})
	if err != nil {
		t.Fatal(err)
	}
	return inputs, result.RequeueAfter
}

func (w *world) owner(t *testing.T) *v1alpha1.CassandraRollout {
	t.Helper()
	r := &v1alpha1.CassandraRollout{}
	if err := w.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "shop"}, r); err != nil {
		t.Fatal(err)
	}
	return r
}

func atRest(decide.Input) decide.Decision {
	return decide.Decision{Waiting: decide.Waiting{Reason: decide.WaitNothing}}
}

// TestNodesAreAskedWhenItMatters: those of a ring at rest are asked once an hour.
func TestNodesAreAskedWhenItMatters(t *testing.T) {
	w := newWorld(t, nil)
	w.clock = w.clock.Add(10 * time.Minute)
	inputs, next := w.pass(t, atRest)
	if w.polled != 0 || len(inputs) != 1 || inputs[0].Fresh || next != lookEvery {
		t.Errorf("at rest: %d polls, %d decisions, next in %s", w.polled, len(inputs), next)
	}
	inputs, _ = w.pass(t, func(in decide.Input) decide.Decision { return decide.Decision{ReadLive: !in.Fresh} })
	if w.polled != 1 || len(inputs) != 2 || !inputs[1].Fresh || inputs[1].Ring.Find("eu-1", "cassandra-0").State != ring.Up {
		t.Errorf("a decision that needs the nodes: %d polls, %d decisions", w.polled, len(inputs))
	}
	w = newWorld(t, func(r *v1alpha1.CassandraRollout) { r.Status.Release.Stage = v1alpha1.StageProgressing })
	inputs, next = w.pass(t, atRest)
	if w.polled != 1 || len(inputs) != 1 || !inputs[0].Fresh || next != Normal.Poll {
		t.Errorf("during a release: %d polls, %d decisions, next in %s", w.polled, len(inputs), next)
	}
}

// TestRequestIsWatched: a requested restart does not wait on old facts, although no release is under way.
func TestRequestIsWatched(t *testing.T) {
	w := newWorld(t, nil)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "cassandra-0"}}
	if err := w.api.Patch(t.Context(), pod, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"weir.dev/restart": "pod"}}}`))); err != nil {
		t.Fatal(err)
	}
	_, next := w.pass(t, func(decide.Input) decide.Decision {
		return decide.Decision{Waiting: decide.Waiting{Reason: decide.WaitRing}}
	})
	if w.polled != 1 || next != Normal.Poll {
		t.Errorf("%d polls, the next in %s", w.polled, next)
	}
}

// TestRecordComesFirst: an effect rests on the record, and is not performed without it.
func TestRecordComesFirst(t *testing.T) {
	w := newWorld(t, nil)
	partition := func() *int32 {
		set := &appsv1.StatefulSet{}
		if err := w.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "cassandra"}, set); err != nil {
			t.Fatal(err)
		}
		if set.Spec.UpdateStrategy.RollingUpdate == nil {
			return nil
		}
		return set.Spec.UpdateStrategy.RollingUpdate.Partition
	}
	attempts := 0
	inputs, next := w.pass(t, func(in decide.Input) decide.Decision {
		if attempts++; attempts == 1 { // Somebody edits the CassandraRollout meanwhile.
			edited := w.owner(t)
			edited.Spec.Paused = true
			if err := w.api.Update(t.Context(), edited); err != nil {
				t.Fatal(err)
			}
		} else if partition() != nil {
			t.Error("an effect was performed on a record that was not made")
		}
		status := in.Rollout.Status.DeepCopy()
		status.Record.Seq++
		return decide.Decision{Status: status, Effects: []decide.Effect{
			{Kind: decide.EffectAddFinalizer}, {Kind: decide.EffectHold, Set: "cassandra", Partition: decide.Held},
		}}
	})
	if len(inputs) != 2 || !inputs[1].Rollout.Spec.Paused {
		t.Errorf("after a conflict it has to decide anew: %d decisions", len(inputs))
	}
	r := w.owner(t)
	if at := partition(); at == nil || *at != decide.Held || r.Status.Record.Seq != 1 || len(r.Finalizers) != 1 || next > time.Second {
		t.Errorf("partition %v, seq %d, finalizers %v, next in %s", at, r.Status.Record.Seq, r.Finalizers, next)
	}
}

// TestLabelAdded: the owner of a StatefulSet learns that its manifest lacks the label.
func TestLabelAdded(t *testing.T) {
	for _, label := range []string{"", "shop"} {
		w := newWorld(t, nil)
		recorder := events.NewFakeRecorder(10)
		w.Events = recorder
		w.pass(t, func(in decide.Input) decide.Decision {
			in.Sets[0].Label = label
			return decide.Decision{Effects: []decide.Effect{{Kind: decide.EffectHold, Datacenter: "eu-1", Set: "cassandra", Partition: decide.Held}}}
		})
		if said := len(recorder.Events) == 1 && strings.Contains(<-recorder.Events, "Add it to the manifest"); said != (label == "") {
			t.Errorf("with the label %q the owner is told: %t", label, said)
		}
	}
}

// TestGivenBack: a StatefulSet whose nodes have an older template stays held, and its owner is told
// how to go on.
func TestGivenBack(t *testing.T) {
	w := newWorld(t, func(r *v1alpha1.CassandraRollout) { r.Finalizers = []string{v1alpha1.Finalizer} })
	recorder := events.NewFakeRecorder(10)
	w.Events = recorder
	if err := w.api.Delete(t.Context(), w.owner(t)); err != nil {
		t.Fatal(err)
	}
	w.pass(t, func(in decide.Input) decide.Decision {
		in.Sets[0].UpdateRevision = "new"
		return decide.Decision{Effects: []decide.Effect{{Kind: decide.EffectFree, Datacenter: "eu-1", Set: "cassandra"}}}
	})
	select {
	case event := <-recorder.Events:
		if !strings.Contains(event, "rollingUpdate.partition to 0") {
			t.Errorf("the event says %q", event)
		}
	default:
		t.Error("nobody is told")
	}
}

// TestChecks: what they find is written, and they are repeated when it is bad, or when a person
// asks.
func TestChecks(t *testing.T) {
	w := newWorld(t, func(r *v1alpha1.CassandraRollout) { r.Status.CheckedAt = nil })
	w.pass(t, atRest)
	r := w.owner(t)
	if w.polled != 1 || r.Status.CheckedAt == nil || r.Status.Checks[0].Result != v1alpha1.CheckPass {
		t.Fatalf("at the creation: %d polls, %+v", w.polled, r.Status.Checks)
	}
	w.clock = w.clock.Add(time.Minute)
	r.Annotations = map[string]string{v1alpha1.CheckAnnotation: w.clock.Add(-time.Hour).Format(time.RFC3339Nano)} // Their clock is slow.
	if err := w.api.Update(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	w.clock = w.clock.Add(time.Second)
	w.pass(t, atRest)
	if r := w.owner(t); !r.Status.CheckedAt.Equal(ptr.To(metav1.NewTime(w.clock))) {
		t.Errorf("a person has asked: checked at %s", r.Status.CheckedAt)
	}
	if w.pass(t, atRest); w.polled != 2 {
		t.Errorf("asked once, and checked %d times", w.polled-1)
	}
}

// TestNodeLost: that a node of a ring at rest goes down is not first seen an hour later.
func TestNodeLost(t *testing.T) {
	w := newWorld(t, nil)
	w.clock = w.clock.Add(2 * time.Minute)
	pod := &corev1.Pod{}
	if err := w.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "cassandra-0"}, pod); err != nil {
		t.Fatal(err)
	}
	pod.Status.Conditions[0].Status = corev1.ConditionFalse
	if err := w.api.Update(t.Context(), pod); err != nil {
		t.Fatal(err)
	}
	w.refuses = errors.New("connection refused")
	_, next := w.pass(t, atRest)
	for range 100 {
		if r := w.owner(t); slices.ContainsFunc(r.Status.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }) {
			return
		}
		w.clock = w.clock.Add(next)
		_, next = w.pass(t, atRest)
	}
	t.Errorf("after %s nobody is told: %+v", w.clock.Sub(w.owner(t).Status.CheckedAt.Time), w.owner(t).Status.Checks)
}

// manual is a StatefulSet of the ring with a strategy by which its controller restarts no pod.
func manual() *appsv1.StatefulSet {
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "a-manual", UID: "manual", Labels: map[string]string{"app": "cassandra"}}}
	set.Spec.Selector, set.Spec.UpdateStrategy.Type = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "none"}}, appsv1.OnDeleteStatefulSetStrategyType
	return set
}

func (w *world) set(t *testing.T, name string) *appsv1.StatefulSet {
	t.Helper()
	set := &appsv1.StatefulSet{}
	if err := w.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: name}, set); err != nil {
		t.Fatal(err)
	}
	return set
}

// TestAnotherStrategy: a StatefulSet that cannot be held leaves the others held, and does not keep
// the CassandraRollout from being deleted.
func TestAnotherStrategy(t *testing.T) {
	w := newWorld(t, nil, manual())
	w.pass(t, decide.Decide)
	w.pass(t, decide.Decide)
	if set := w.set(t, "cassandra"); set.Spec.UpdateStrategy.RollingUpdate == nil || *set.Spec.UpdateStrategy.RollingUpdate.Partition != decide.Held {
		t.Errorf("the other StatefulSet is not held: %+v", set.Spec.UpdateStrategy)
	}
	if set := w.set(t, "a-manual"); set.Labels[v1alpha1.RolloutLabel] != "shop" || set.Spec.UpdateStrategy.RollingUpdate != nil {
		t.Errorf("it has labels %v and strategy %+v", set.Labels, set.Spec.UpdateStrategy)
	}
	if ready := w.owner(t).Status.Conditions[0]; ready.Reason != v1alpha1.ReasonUnsupported || !strings.Contains(ready.Message, "OnDelete") || w.told.Reason != ready.Reason {
		t.Errorf("people read: %s, and metrics say %q", ready.Message, w.told.Reason)
	}
	w.remove(t)
}

// remove the CassandraRollout, and see that it goes.
func (w *world) remove(t *testing.T) {
	t.Helper()
	if err := w.api.Delete(t.Context(), w.owner(t)); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		w.pass(t, decide.Decide)
	}
	err := w.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "shop"}, &v1alpha1.CassandraRollout{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("the CassandraRollout is still there: %v", err)
	}
}

// TestNotSelectedAnyMore: a StatefulSet that was held, and that no datacenter selects any more, is
// named, and given back at the end.
func TestNotSelectedAnyMore(t *testing.T) {
	left := manual()
	left.Labels = map[string]string{v1alpha1.RolloutLabel: "shop"}
	left.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{
		Type: appsv1.RollingUpdateStatefulSetStrategyType, RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: ptr.To(decide.Held)},
	}
	w := newWorld(t, nil, left)
	w.pass(t, decide.Decide)
	if ready := w.owner(t).Status.Conditions[0]; ready.Reason != v1alpha1.ReasonBlocked || !strings.Contains(ready.Message, "a-manual is held by its label") {
		t.Errorf("people read: %s", ready.Message)
	}
	w.remove(t)
	if set := w.set(t, "a-manual"); set.Labels[v1alpha1.RolloutLabel] != "" || *set.Spec.UpdateStrategy.RollingUpdate.Partition != 0 {
		t.Errorf("it is still held: %v, %d", set.Labels, *set.Spec.UpdateStrategy.RollingUpdate.Partition)
	}
}

// TestRenamed: a StatefulSet stays held while one CassandraRollout takes it over from another.
func TestRenamed(t *testing.T) {
	for _, renamed := range []bool{false, true} {
		next := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "next", UID: "next"}}
		next.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": map[bool]string{true: "cassandra", false: "another"}[renamed]}}}}
		w := newWorld(t, nil, next)
		w.pass(t, decide.Decide)
		w.pass(t, decide.Decide)
		w.remove(t)
		set := w.set(t, "cassandra")
		if held := *set.Spec.UpdateStrategy.RollingUpdate.Partition == decide.Held; held != renamed || set.Labels[v1alpha1.RolloutLabel] != "" {
			t.Errorf("with a successor: %t, held: %t, labels %v", renamed, held, set.Labels)
		}
	}
}

// TestHeldByNobody: whoever owns a StatefulSet learns why its pods get no new template.
func TestHeldByNobody(t *testing.T) {
	left := manual()
	left.Labels = map[string]string{v1alpha1.RolloutLabel: "gone"}
	w := newWorld(t, nil, left)
	recorder := events.NewFakeRecorder(10)
	w.Events = recorder
	for _, want := range []bool{false, true} {
		if _, err := w.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "gone"}}); err != nil {
			t.Fatal(err)
		}
		if said := len(recorder.Events) == 1; said != want {
			t.Errorf("held: %t, and said: %t", want, said)
		}
		left = w.set(t, "a-manual")
		left.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{
			Type: appsv1.RollingUpdateStatefulSetStrategyType, RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: ptr.To(decide.Held)},
		}
		if err := w.api.Update(t.Context(), left); err != nil {
			t.Fatal(err)
		}
	}
}

// TestOneCannotBeHeld: the others are held all the same, and nothing else happens.
func TestOneCannotBeHeld(t *testing.T) {
	w := newWorld(t, nil)
	w.Decide = func(decide.Input) decide.Decision {
		return decide.Decision{Effects: []decide.Effect{
			{Kind: decide.EffectHold, Set: "gone", Partition: decide.Held}, {Kind: decide.EffectHold, Set: "cassandra", Partition: decide.Held},
			{Kind: decide.EffectDeletePod, Set: "cassandra", Pod: "cassandra-0", UID: "pod", Ready: true, Raise: true},
		}}
	}
	if _, err := w.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}}); err == nil {
		t.Error("nobody is told that one could not be held")
	}
	if strategy := w.set(t, "cassandra").Spec.UpdateStrategy.RollingUpdate; strategy == nil || *strategy.Partition != decide.Held {
		t.Errorf("the other one is not held: %+v", strategy)
	}
	if err := w.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "cassandra-0"}, &corev1.Pod{}); err != nil {
		t.Errorf("a pod went down: %v", err)
	}
}

// refusing is a cluster in which a webhook denies every write.
type refusing struct{ Sets }

func (refusing) Apply(context.Context, *v1alpha1.CassandraRollout, decide.Effect) error {
	return errors.New("the webhook denies it")
}

// TestWritesKeepFailing: the status says so after a minute, checks go on, and the message goes when
// the write succeeds. A deletion that hangs says so, too.
func TestWritesKeepFailing(t *testing.T) {
	w := newWorld(t, func(r *v1alpha1.CassandraRollout) { r.Status.CheckedAt = nil })
	working := w.Sets
	w.Sets, w.Decide = refusing{working}, decide.Decide
	for i, want := range []bool{false, false, true} {
		if _, err := w.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}}); err == nil {
			t.Fatal("the pass is not repeated")
		}
		status := w.owner(t).Status
		if ready := status.Conditions[0]; status.CheckedAt == nil || want != (ready.Reason == v1alpha1.ReasonBlocked && strings.Contains(ready.Message, "the webhook denies it")) {
			t.Errorf("pass %d: checked at %s, and people read %s: %s", i, status.CheckedAt, ready.Reason, ready.Message)
		}
		w.clock = w.clock.Add(failingFor / 2)
	}
	w.Sets = working
	w.pass(t, decide.Decide)
	w.pass(t, decide.Decide)
	if ready := w.owner(t).Status.Conditions[0]; strings.Contains(ready.Message, "webhook") {
		t.Errorf("people still read: %s", ready.Message)
	}
	w.Sets = refusing{working}
	if err := w.api.Delete(t.Context(), w.owner(t)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, _ = w.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "shop"}})
		w.clock = w.clock.Add(failingFor)
	}
	if ready := w.owner(t).Status.Conditions[0]; !strings.Contains(ready.Message, "webhook") {
		t.Errorf("the deletion hangs, and people read: %s", ready.Message)
	}
}
