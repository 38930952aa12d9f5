package ringsets

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// policies lists the pod management policies, which replace pods in different ways.
var policies = []appsv1.PodManagementPolicyType{appsv1.OrderedReadyPodManagement, appsv1.ParallelPodManagement}

// TestOneNodeAfterTheOther checks that a new template restarts only the pods that Weir releases.
func TestOneNodeAfterTheOther(t *testing.T) {
	for _, policy := range policies {
		t.Run(string(policy), func(t *testing.T) {
			t.Parallel()
			w := newRing(t, policy)
			w.apply(t, hold)
			before := w.observe(t)
			w.push(t, "v2")
			held := w.awaitObserved(t)
			if !slices.Equal(uids(before), uids(held)) || held.Partition != decide.Held || held.Label != "shop" || held.Stamp != 1 {
				t.Fatalf("an operator's write restarted pods, or set them free:\n%+v\n%+v", before, held)
			}
			from, to := held.CurrentRevision, held.UpdateRevision
			w.refused(t, release(held, 1), unmet, "the pod above it is old, and would restart, too")
			w.updateStatus(t)
			w.apply(t, release(held, 2))
			now := w.await(t, "the highest pod to be new", revisions(from, from, to))
			if now.Pods[0].UID != held.Pods[0].UID || now.Pods[1].UID != held.Pods[1].UID {
				t.Error("others restarted, too")
			}
			w.refused(t, release(held, 2), unmet, "a pod that has restarted is another one")

			// A pod that is lost returns with the template that it had.
			framework.Must(t, w.Admin.Delete(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "cassandra-0"}}))
			w.await(t, "the lost pod to be back", func(pods []decide.Pod) bool {
				return revisions(from, from, to)(pods) && pods[0].UID != held.Pods[0].UID
			})

			w.updateStatus(t)
			w.apply(t, release(w.observe(t), 1))
			w.await(t, "the next pod to be new", revisions(from, to, to))
			w.updateStatus(t)
			w.apply(t, release(w.observe(t), 0))
			w.await(t, "all pods to be new", revisions(to, to, to))
			w.updateStatus(t)
			w.apply(t, hold)
			if set := w.awaitObserved(t); set.Partition != decide.Held || !revisions(to, to, to)(set.Pods) {
				t.Errorf("held again: %+v", set)
			}
		})
	}
}

// TestRollback checks that a pod can return to its old template, even if the StatefulSet no longer
// tracks that revision.
func TestRollback(t *testing.T) {
	for _, policy := range policies {
		t.Run(string(policy), func(t *testing.T) {
			t.Parallel()
			w := newRing(t, policy)
			w.apply(t, hold)
			w.push(t, "v2")
			set := w.awaitObserved(t)
			from, to := set.CurrentRevision, set.UpdateRevision
			w.updateStatus(t)
			w.apply(t, release(set, 2))
			set = w.await(t, "one pod to be new", revisions(from, from, to))
			w.refused(t, remove(set.Pods[2], from), unmet, "it would return with the new template")
			w.updateStatus(t)
			w.apply(t, hold)
			w.awaitObserved(t)
			w.apply(t, remove(set.Pods[2], from))
			w.await(t, "the pod to be old again", revisions(from, from, from))

			// Once all pods are updated, the StatefulSet tracks only the new revision.
			for _, ordinal := range []int{2, 1, 0} {
				w.updateStatus(t)
				w.apply(t, release(w.observe(t), ordinal))
				w.await(t, "a pod to be new", func(pods []decide.Pod) bool { return len(pods) == 3 && allReady(pods) && pods[ordinal].Revision == to })
			}
			w.updateStatus(t)
			w.apply(t, hold)
			w.await(t, "the old revision to be forgotten", revisions(to, to, to))
			w.awaitCounted(t)
			if set = w.awaitObserved(t); set.CurrentRevision != to {
				t.Fatalf("the controller names revision %s", set.CurrentRevision)
			}
			// The revision in the status must persist while a pod terminates, which takes Cassandra a while.
			w.updateStatus(t)
			ending := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "cassandra-1"}}
			framework.Must(t, framework.Edit(t.Context(), w.Admin, ending, func(p *corev1.Pod) { p.Finalizers = []string{"weir.dev/drains"} }))
			w.apply(t, remove(set.Pods[1], ""))
			w.setRevision(t, from, false)
			framework.Must(t, framework.Edit(t.Context(), w.Admin, ending, func(p *corev1.Pod) { p.Finalizers = nil }))
			w.await(t, "one pod to be old", revisions(to, from, to))
		})
	}
}

// TestRecoveryRestart checks that a pod in the middle gets the new template while those above it keep the old one.
func TestRecoveryRestart(t *testing.T) {
	for _, policy := range policies {
		t.Run(string(policy), func(t *testing.T) {
			t.Parallel()
			w := newRing(t, policy)
			w.apply(t, hold)
			w.push(t, "v2")
			set := w.awaitObserved(t)
			from, to := set.CurrentRevision, set.UpdateRevision
			w.updateStatus(t)
			w.setRevision(t, to, true)
			w.apply(t, remove(set.Pods[0], to))
			w.await(t, "the lowest pod to be new", revisions(to, from, from))
			w.updateStatus(t)
			w.setRevision(t, from, false)
			if set := w.awaitObserved(t); set.CurrentRevision != from || !revisions(to, from, from)(set.Pods) {
				t.Errorf("after the recovery restart: %+v", set)
			}
		})
	}
}

// TestFormerLeader checks that effects based on a stale status update are fenced.
func TestFormerLeader(t *testing.T) {
	w := newRing(t, appsv1.ParallelPodManagement)
	w.push(t, "v2")
	set := w.awaitObserved(t)
	old := w.owner.DeepCopy()
	w.updateStatus(t)
	w.apply(t, hold) // This write only advances the fencing token.
	w.apply(t, decide.Effect{Kind: decide.EffectFencePod, Pod: set.Pods[1].Name, UID: set.Pods[1].UID})
	now := w.owner
	w.owner = old
	w.refused(t, release(set, 2), fenced, "the StatefulSet has a newer fencing token")
	w.refused(t, remove(set.Pods[1], ""), fenced, "the pod has a newer fencing token")
	w.refused(t, remove(set.Pods[2], ""), fenced, "its StatefulSet has one")
	w.owner = now
	framework.Must(t, w.Admin.Get(t.Context(), client.ObjectKeyFromObject(w.owner), old))
	old.Spec.Paused = true
	framework.Must(t, w.Admin.Update(t.Context(), old))
	w.refused(t, release(set, 2), unmet, "a user has edited the CassandraRollout")
}

// TestFree checks that deleting a CassandraRollout ends the hold on its StatefulSets, unless that would
// restart all their pods.
func TestFree(t *testing.T) {
	for version, want := range map[string]int32{"v1": 0, "v2": decide.Held} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			w := newRing(t, appsv1.ParallelPodManagement)
			w.apply(t, hold)
			w.push(t, version)
			free := decide.Effect{Kind: decide.EffectFree}
			w.refused(t, free, unmet, "the CassandraRollout is there to stay")
			w.owner.Finalizers = []string{v1alpha1.Finalizer}
			framework.Must(t, w.Admin.Update(t.Context(), w.owner))
			framework.Must(t, w.Admin.Delete(t.Context(), w.owner))
			w.updateStatus(t)
			w.apply(t, free)
			set := &appsv1.StatefulSet{}
			framework.Must(t, w.Admin.Get(t.Context(), client.ObjectKey{Namespace: w.Namespace, Name: "cassandra"}, set))
			if set.Labels[v1alpha1.RolloutLabel] != "" || *set.Spec.UpdateStrategy.RollingUpdate.Partition != want {
				t.Errorf("labels %v, partition %d, want %d", set.Labels, *set.Spec.UpdateStrategy.RollingUpdate.Partition, want)
			}
			w.owner.Finalizers = nil
			framework.Must(t, w.Admin.Update(t.Context(), w.owner))
		})
	}
}
