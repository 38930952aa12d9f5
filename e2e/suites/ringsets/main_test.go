// Package ringsets tests Weir's effects on a Cassandra ring's StatefulSets and pods, against the real
// StatefulSet controller.
//
// It applies effects one at a time, without the decision core, to check that each changes the cluster as
// the core assumes. The pods do not run Cassandra.
package ringsets

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/fence"
)

// waitTimeout bounds every wait for the control plane.
const waitTimeout = 60 * time.Second

var environment *framework.Environment

func TestMain(m *testing.M) {
	// Pods are simulated and run no processes.
	flags := []string{"--no-prometheus", "--no-gateway", "--nodes=1", "--bulk-nodes=1"}
	os.Exit(framework.Main(m, "ringsets", flags, func(ctx context.Context, s *framework.Sandbox) (err error) {
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutController: true})
		return err
	}))
}

// ring is a fixture with the StatefulSet cassandra and a CassandraRollout for it.
type ring struct {
	*framework.Fixture
	// weir is a client with the controller's identity. sets writes through it.
	weir client.Client
	sets *sets.Client
	// owner is the CassandraRollout after the last status update.
	owner *v1alpha1.CassandraRollout
}

// newRing creates a StatefulSet with three pods, which has the label from the beginning.
func newRing(t *testing.T, policy appsv1.PodManagementPolicyType) *ring {
	t.Helper()
	weir, err := environment.Client(framework.Weir, client.Options{Scheme: framework.Scheme()})
	framework.Must(t, err)
	w := &ring{Fixture: environment.NewFixture(t, "test-"+rand.String(8)), weir: weir, sets: sets.New(weir, weir)}
	w.owner = &v1alpha1.CassandraRollout{
		ObjectMeta: w.Meta("shop"),
		Spec: v1alpha1.CassandraRolloutSpec{Datacenters: []v1alpha1.CassandraDatacenter{
			{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "cassandra"}}},
		}},
	}
	framework.Must(t, w.Admin.Create(t.Context(), w.owner))
	framework.Must(t, w.Admin.Create(t.Context(), w.statefulSet("v1", policy)))
	w.await(t, "three pods", func(pods []decide.Pod) bool { return len(pods) == 3 && allReady(pods) })
	w.updateStatus(t)
	return w
}

// statefulSet returns the StatefulSet at a version as an operator writes it, without fields that others add.
func (w *ring) statefulSet(version string, policy appsv1.PodManagementPolicyType) *appsv1.StatefulSet {
	labels, replicas := map[string]string{"app": "cassandra", v1alpha1.RolloutLabel: "shop"}, int32(3)
	return &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "cassandra", Labels: labels},
		Spec: appsv1.StatefulSetSpec{
			Replicas: &replicas, ServiceName: "cassandra", PodManagementPolicy: policy,
			Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "cassandra"}},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "cassandra"}},
				Spec: corev1.PodSpec{
					NodeSelector: map[string]string{"weir.dev/bulk": "true"},
					Tolerations:  []corev1.Toleration{{Key: "weir.dev/bulk", Operator: corev1.TolerationOpExists}},
					Containers:   []corev1.Container{{Name: "cassandra", Image: "weir.dev/cassandra:" + version}},
				},
			},
		},
	}
}

// push replaces the StatefulSet as an operator would, and waits until its controller has observed the change.
func (w *ring) push(t *testing.T, version string) {
	t.Helper()
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "cassandra"}}
	framework.Must(t, framework.Edit(t.Context(), w.GitOps, set, func(set *appsv1.StatefulSet) {
		made := w.statefulSet(version, set.Spec.PodManagementPolicy)
		made.ResourceVersion = set.ResourceVersion
		*set = *made
	}))
	w.awaitObserved(t)
}

// awaitObserved waits until the controller has acted on the newest generation.
func (w *ring) awaitObserved(t *testing.T) decide.Set {
	t.Helper()
	var set decide.Set
	framework.Eventually(t, waitTimeout, "the StatefulSet's controller", func(context.Context) error {
		set = w.observe(t)
		if !set.Observed {
			return errors.New("has not seen the newest generation")
		}
		return nil
	})
	return set
}

// awaitCounted waits until the StatefulSet's status has the right pod count for each revision. Its controller
// then has nothing more to write.
func (w *ring) awaitCounted(t *testing.T) {
	t.Helper()
	framework.Eventually(t, waitTimeout, "the StatefulSet's controller to count its pods", func(ctx context.Context) error {
		facts, err := w.sets.Observe(ctx, w.owner)
		if err != nil || len(facts.Sets) != 1 {
			return errors.Join(err, fmt.Errorf("observed %+v", facts))
		}
		set, status := facts.Sets[0], facts.StatefulSets[0].Status
		var ready int32
		staying := map[string]int32{}
		for _, p := range set.Pods {
			if p.Ready {
				ready++
			}
			if !p.Terminating {
				staying[p.Revision]++
			}
		}
		if !set.Observed || status.ReadyReplicas != ready ||
			status.CurrentReplicas != staying[set.CurrentRevision] || status.UpdatedReplicas != staying[set.UpdateRevision] {
			return fmt.Errorf("its status is %+v, the pods are %+v", status, set.Pods)
		}
		return nil
	})
}

// setRevision sets the revision of the held pods, and waits until the StatefulSet controller uses it. It first
// waits for the controller to be idle, because an in-flight status update would overwrite the revision.
func (w *ring) setRevision(t *testing.T, revision string, increase bool) {
	t.Helper()
	w.awaitCounted(t)
	w.apply(t, decide.Effect{Kind: decide.EffectSetRevision, Revision: revision, Raise: increase})
	w.awaitCounted(t)
}

func (w *ring) observe(t *testing.T) decide.Set {
	t.Helper()
	facts, err := w.sets.Observe(t.Context(), w.owner)
	framework.Must(t, err)
	if len(facts.Problems) > 0 || len(facts.Sets) != 1 || len(facts.Members) != 3 {
		t.Fatalf("observed %+v", facts)
	}
	return facts.Sets[0]
}

// await waits until the pods meet a condition.
func (w *ring) await(t *testing.T, what string, is func([]decide.Pod) bool) decide.Set {
	t.Helper()
	var set decide.Set
	framework.Eventually(t, waitTimeout, what, func(context.Context) error {
		if set = w.observe(t); !is(set.Pods) {
			return fmt.Errorf("the pods are %+v", set.Pods)
		}
		return nil
	})
	return set
}

// updateStatus updates the status, as the reconciler does before it applies effects.
func (w *ring) updateStatus(t *testing.T) {
	t.Helper()
	framework.Must(t, w.weir.Get(t.Context(), client.ObjectKeyFromObject(w.owner), w.owner))
	w.owner.Status.Record.Seq++
	framework.Must(t, w.weir.Status().Update(t.Context(), w.owner))
}

// apply applies an effect, retrying on transient errors.
func (w *ring) apply(t *testing.T, effect decide.Effect) {
	t.Helper()
	effect.Set = "cassandra"
	framework.Eventually(t, waitTimeout, string(effect.Kind), func(ctx context.Context) error { return w.sets.Apply(ctx, w.owner, effect) })
}

// refused checks that applying an effect fails with the wanted error.
func (w *ring) refused(t *testing.T, effect decide.Effect, want error, reason string) {
	t.Helper()
	effect.Set = "cassandra"
	if err := w.sets.Apply(t.Context(), w.owner, effect); !errors.Is(err, want) {
		t.Errorf("%s: the error of %s is %v, want %v", reason, effect.Kind, err, want)
	}
}

// release returns the effect that restarts a pod with the newest template.
func release(set decide.Set, ordinal int) decide.Effect {
	return decide.Effect{
		Kind: decide.EffectRelease, Pod: set.Pods[ordinal].Name, UID: set.Pods[ordinal].UID,
		Partition: int32(ordinal), Revision: set.UpdateRevision, Raise: true,
	}
}

// remove returns the effect that deletes a ready pod so that it is recreated at a revision.
func remove(pod decide.Pod, revision string) decide.Effect {
	return decide.Effect{Kind: decide.EffectDeletePod, Pod: pod.Name, UID: pod.UID, Revision: revision, Ready: true, Raise: true}
}

func allReady(pods []decide.Pod) bool {
	return !slices.ContainsFunc(pods, func(p decide.Pod) bool { return !p.Ready || p.Terminating })
}

// revisions returns a condition that is true if all pods are ready and have the given revisions, by ordinal.
func revisions(want ...string) func([]decide.Pod) bool {
	return func(pods []decide.Pod) bool {
		return allReady(pods) && slices.EqualFunc(pods, want, func(p decide.Pod, revision string) bool { return p.Revision == revision })
	}
}

func uids(set decide.Set) []types.UID {
	var out []types.UID
	for _, p := range set.Pods {
		out = append(out, p.UID)
	}
	return out
}

var hold = decide.Effect{Kind: decide.EffectHold, Partition: decide.Held}

// unmet and fenced are the errors of effects that write nothing.
var unmet, fenced = fence.ErrPrecondition, fence.ErrFenced
