package cli

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// cluster is a fake cluster with one Deployment and a Rollout that goes through states over time. A nil
// Rollout simulates an API server outage.
type cluster struct {
	generation int64
	states     []stateAt
}

type stateAt struct {
	after   time.Duration
	rollout *v1alpha1.Rollout
}

// client returns a client for the cluster and starts its clock.
func (k cluster) client() client.Client {
	began := time.Now()
	builder := fake.NewClientBuilder().WithScheme(newScheme())
	if k.generation > 0 {
		builder.WithObjects(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: "web", UID: "w", Generation: k.generation,
		}})
	}
	return builder.WithInterceptorFuncs(interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
			r, ok := into.(*v1alpha1.Rollout)
			if !ok {
				return c.Get(ctx, key, into, opts...)
			}
			var due *v1alpha1.Rollout
			for _, state := range k.states {
				if time.Since(began) >= state.after {
					due = state.rollout
				}
			}
			if due == nil {
				return apierrors.NewServiceUnavailable("away")
			}
			due.DeepCopyInto(r)
			return nil
		},
	}).Build()
}

// observedRollout returns a Rollout that has observed the given workload generation.
func observedRollout(reason string, generation int64) *v1alpha1.Rollout {
	return rolloutIn(reason, "", func(r *v1alpha1.Rollout) {
		r.Status.Workload = v1alpha1.WorkloadStatus{UID: "w", ObservedGeneration: generation}
	})
}

func TestAwaitOutcome(t *testing.T) {
	const timeout = 10 * time.Minute
	stalled := observedRollout(v1alpha1.ReasonInvalidSpec, 2)
	stalled.Status.Conditions = append(stalled.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionStalled, Status: metav1.ConditionTrue})
	cases := map[string]struct {
		reason  string
		cluster cluster
		want    outcome
		// took is the expected duration of the wait.
		took time.Duration
	}{
		"AtRest": {
			"a stable Rollout that has seen the newest workload is an outcome at once",
			cluster{2, []stateAt{{0, observedRollout(v1alpha1.ReasonStable, 2)}}}, outcomeDone, 0,
		},
		"StableBefore": {
			"a status that was stable before the newest template came is not its outcome",
			cluster{3, []stateAt{
				{0, observedRollout(v1alpha1.ReasonStable, 2)},
				{30 * time.Second, observedRollout(v1alpha1.ReasonReleasing, 3)},
				{time.Minute, observedRollout(v1alpha1.ReasonStable, 3)},
			}}, outcomeDone, time.Minute,
		},
		"StableForEver": {
			"where the controller does not run, an old success never becomes a new one",
			cluster{3, []stateAt{{0, observedRollout(v1alpha1.ReasonStable, 2)}}}, outcomeWaiting, timeout,
		},
		"FailedBefore": {
			"a fix that is applied after a rollback is waited for, not answered with that rollback",
			cluster{3, []stateAt{
				{0, observedRollout(v1alpha1.ReasonRolledBack, 2)},
				{5 * time.Second, observedRollout(v1alpha1.ReasonReleasing, 3)},
				{time.Minute, observedRollout(v1alpha1.ReasonStable, 3)},
			}}, outcomeDone, time.Minute,
		},
		"FailedAndScaled": {
			"a lasting failure counts even if the workload was scaled",
			cluster{3, []stateAt{{0, observedRollout(v1alpha1.ReasonRolledBack, 2)}}}, outcomeFailed, failureGrace,
		},
		"FailedAgain": {
			"the time in which a failure is not believed starts anew with each failure",
			cluster{3, []stateAt{
				{0, observedRollout(v1alpha1.ReasonRolledBack, 2)},
				{9 * time.Second, observedRollout(v1alpha1.ReasonReleasing, 2)},
				{20 * time.Second, observedRollout(v1alpha1.ReasonRolledBack, 2)},
			}}, outcomeFailed, 20*time.Second + failureGrace,
		},
		"TemplateComesLater": {
			"a Rollout that stands before its template in a file is invalid only for a moment",
			cluster{2, []stateAt{{0, observedRollout(v1alpha1.ReasonInvalidSpec, 2)}, {time.Second, observedRollout(v1alpha1.ReasonStable, 2)}}}, outcomeDone, time.Second,
		},
		"TemplateNeverComes": {
			"a lasting problem with another object is a failure",
			cluster{2, []stateAt{{0, observedRollout(v1alpha1.ReasonInvalidSpec, 2)}}}, outcomeFailed, failureGrace,
		},
		"Stalled": {
			"an invalid spec fails immediately",
			cluster{2, []stateAt{{0, stalled}}}, outcomeFailed, 0,
		},
		"NoWorkload": {
			"a workload that is missing may be applied a moment later",
			cluster{0, []stateAt{{0, observedRollout(v1alpha1.ReasonWorkloadNotFound, 0)}}}, outcomeFailed, failureGrace,
		},
		"Away": {
			"an API server that is away is waited for",
			cluster{2, []stateAt{{0, nil}, {40 * time.Second, observedRollout(v1alpha1.ReasonStable, 2)}}}, outcomeDone, 40 * time.Second,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				began := time.Now()
				got, err := awaitOutcome(ctx, tc.cluster.client(), observedRollout(v1alpha1.ReasonStable, 1), func(releaseState) {})
				if err != nil {
					t.Fatalf("%s: %v", tc.reason, err)
				}
				if diff := cmp.Diff(tc.want, got.outcome); diff != "" {
					t.Errorf("%s: outcome: -want +got:\n%s", tc.reason, diff)
				}
				if diff := cmp.Diff(tc.took, time.Since(began)); diff != "" {
					t.Errorf("%s: time: -want +got:\n%s", tc.reason, diff)
				}
			})
		})
	}
}

func TestAwaitOutcomeOfDeletedRollout(t *testing.T) {
	gone := fake.NewClientBuilder().WithScheme(newScheme()).Build()
	_, err := awaitOutcome(t.Context(), gone, observedRollout(v1alpha1.ReasonStable, 1), func(releaseState) {})
	if !apierrors.IsNotFound(err) {
		t.Errorf("a Rollout that was deleted ends the wait: want NotFound, got %v", err)
	}
}

func TestProgress(t *testing.T) {
	var out strings.Builder
	report := reportProgress(&out)
	waiting := observedRollout(v1alpha1.ReasonWaitingForApproval, 1)
	waiting.Status.WaitingFor = "approval sre 0/1"
	for _, answer := range []releaseState{
		{rollout: observedRollout(v1alpha1.ReasonReleasing, 1)}, {rollout: waiting}, {rollout: waiting}, {rollout: waiting, staleNote: "the API server is away"},
	} {
		report(answer)
	}
	want := "web: Releasing\nweb: WaitingForApproval, waiting for approval sre 0/1\nweb: the API server is away\n"
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("each change must be printed once: -want +got:\n%s", diff)
	}
}

func TestStateOfNamesTheGeneration(t *testing.T) {
	k := cluster{generation: 3}
	answer, err := stateOf(t.Context(), k.client(), observedRollout(v1alpha1.ReasonStable, 2))
	if err != nil {
		t.Fatal(err)
	}
	if want := "generation 3 of Deployment web"; answer.outcome != outcomeWaiting || !strings.Contains(answer.staleNote, want) {
		t.Errorf("with a stale status, want to keep waiting and name the generation: got %v, %q", answer.outcome, answer.staleNote)
	}
}

// TestRolledBackBlamesNoController checks that an unrecorded generation after a rollback is not blamed
// on the controller. Weir's own last write causes it.
func TestRolledBackBlamesNoController(t *testing.T) {
	k := cluster{generation: 3}
	answer, err := stateOf(t.Context(), k.client(), observedRollout(v1alpha1.ReasonRolledBack, 2))
	if err != nil || answer.outcome != outcomeFailed || strings.Contains(answer.staleNote, "controller") {
		t.Errorf("got %v, %q, %v", answer.outcome, answer.staleNote, err)
	}
}

func TestWaitWithForbiddenWorkload(t *testing.T) {
	for state, isError := range map[string]bool{v1alpha1.ReasonStable: true, v1alpha1.ReasonRolledBack: false} {
		synctest.Test(t, func(t *testing.T) {
			r, ring := observedRollout(state, 2), shopRing()
			ring.Status.Conditions[0].Reason = state
			ring.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "c"}}}}
			c := fake.NewClientBuilder().WithScheme(newScheme()).WithObjects(r, ring).WithInterceptorFuncs(interceptor.Funcs{
				Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
					switch into.(type) {
					case *v1alpha1.Rollout, *v1alpha1.CassandraRollout:
						return c.Get(ctx, key, into)
					}
					return apierrors.NewForbidden(appsv1.Resource("workloads"), key.Name, errors.New("no role"))
				},
			}).Build()
			check := func(kind string, got outcome, err error) {
				if apierrors.IsForbidden(err) != isError || !isError && got != outcomeFailed {
					t.Errorf("%s is %s: got outcome %v and error %v", kind, state, got, err)
				}
			}
			answer, err := awaitOutcome(t.Context(), c, r, func(releaseState) {})
			check("the Rollout", answer.outcome, err)
			got, _, err := awaitCassandra(t.Context(), ringClusters{"": c}, ring, time.Hour, io.Discard)
			check("the ring", got, err)
		})
	}
}
