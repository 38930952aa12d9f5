package decide

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// beforeExposure returns a release whose first step is not applied yet.
func beforeExposure(change func(*Input)) Input {
	return release(func(in *Input) {
		r := &in.Rollout.Status.Release
		r.VerifiedAt, r.Deadline = nil, micro(now.Add(defaultProgressDeadline))
		in.Route.Weight, in.Route.LowestWeight, in.Route.Processed = 0, 0, true
		change(in)
	})
}

// reconcileAt reconciles at now plus after and updates the memory. If err is set, the last effect fails.
func reconcileAt(in *Input, after time.Duration, err error) Decision {
	in.Now = now.Add(after)
	d := decideAndRecord(in)
	if in.Memory = in.Memory.After(in, &d); err == nil {
		in.Memory = in.Memory.WithoutFailure()
	} else {
		in.Memory = in.Memory.WithFailure(d.Effects[len(d.Effects)-1], err, in.Now)
	}
	return d
}

func expectState(t *testing.T, in *Input, when, state, text string) {
	t.Helper()
	if ready := conditionOf(&in.Rollout.Status, v1alpha1.ConditionReady); ready.Reason != state || !strings.Contains(ready.Message, text) {
		t.Errorf("%s: got %s (%s), want %s with %q", when, ready.Reason, ready.Message, state, text)
	}
}

func TestFailingWriteIsShown(t *testing.T) {
	in := beforeExposure(func(in *Input) { in.Sets = in.Sets[:1] })
	denial := errors.New(strings.Repeat("a long preamble ", 10) + "needs the label app")
	reconcileAt(&in, 0, denial)
	reconcileAt(&in, time.Second, denial)
	expectState(t, &in, "at first", v1alpha1.ReasonReleasing, "")
	reconcileAt(&in, failingFor, denial)
	expectState(t, &in, "after a while", v1alpha1.ReasonHeld, "needs the label app")

	// An error whose text keeps changing must not cause a status update each time.
	writes := 0
	for i := range 25 {
		if reconcileAt(&in, failingFor+time.Duration(i)*time.Second, fmt.Errorf("request %d is denied", i)).Status != nil {
			writes++
		}
	}
	if expectState(t, &in, "with another cause", v1alpha1.ReasonHeld, "is denied"); writes > 3 {
		t.Errorf("the status was written %d times", writes)
	}

	reconcileAt(&in, time.Minute, nil)
	reconcileAt(&in, time.Minute, nil)
	expectState(t, &in, "after a success", v1alpha1.ReasonReleasing, "waiting for canary pods")
}

func TestSilentControllerIsShown(t *testing.T) {
	in := beforeExposure(func(in *Input) { in.Backends[0].Seen = "" })
	if d := reconcileAt(&in, 5*time.Minute, nil); !d.WakeAt.Equal(in.Now.Add(unansweredFor)) {
		t.Errorf("the next reconcile is at %s", d.WakeAt)
	}
	expectState(t, &in, "at first, though the step is old", v1alpha1.ReasonReleasing, "")
	reconcileAt(&in, 5*time.Minute+unansweredFor, nil)
	expectState(t, &in, "after a while", v1alpha1.ReasonHeld, "EndpointSlices of Service web")
	in.Backends[0].Seen, in.Sets[1].Available = "s1", 0
	reconcileAt(&in, 8*time.Minute, nil)
	expectState(t, &in, "after its answer", v1alpha1.ReasonReleasing, "waiting for canary pods")
	in.Sets[1].Pods, in.Sets[1].Stalled = 0, now.Add(time.Hour)
	reconcileAt(&in, 9*time.Minute, nil)
	reconcileAt(&in, 9*time.Minute+unansweredFor, nil)
	expectState(t, &in, "if nobody creates pods", v1alpha1.ReasonHeld, "waiting for canary pods")
}

// TestMissingPodsAreRead checks that pods that do not start are polled, because pods are not cached.
func TestMissingPodsAreRead(t *testing.T) {
	in := beforeExposure(func(in *Input) { in.Sets[1].Available = 1 })
	reconcileAt(&in, time.Minute, nil)
	in.Fresh, in.Now = false, in.Now.Add(time.Second)
	d := Decide(in)
	if d.ReadLive || !d.PollAt.Equal(now.Add(time.Minute+podsInterval)) {
		t.Errorf("right after a reconcile on live reads: %+v", d)
	}
	refused := in
	refused.Sets = []Set{in.Sets[0], in.Sets[1]}
	if refused.Sets[1].Refused = true; !Decide(refused).ReadLive {
		t.Error("a refusal is not read at once")
	}
	if in.Now = d.PollAt; !Decide(in).ReadLive {
		t.Error("the pods are not read again")
	}
}

// TestFixStartsAfterBrokenBypass checks that a fix is released after a bypassed hold has left no available pod.
func TestFixStartsAfterBrokenBypass(t *testing.T) {
	in := beforeExposure(func(in *Input) {
		in.Sets[0].Size, in.Sets[0].Pods, in.Sets[0].Available = 0, 0, 0
		in.Sets[1] = Set{Name: "web-s2", Revision: "s2", Hash: "s2", Owner: OwnerTarget, Size: 10, Pods: 10, Labelled: true}
		in.Backends[0].Revision, in.Backends[0].Seen = "", ""
	})
	if d := expectReconcile(t, &in, "at first", WaitPin, EffectPin); len(d.Effects) == 1 {
		in.Backends[0].Revision, in.Backends[0].Seen = d.Effects[0].Revision, d.Effects[0].Revision
	}
	expectReconcile(t, &in, "with pinned Services", WaitPods, EffectCreateCanary)
}

// TestNoRoomWithQueue checks that the advice omits letgo, which would roll out the queued revision.
func TestNoRoomWithQueue(t *testing.T) {
	in := beforeExposure(func(in *Input) {
		in.Sets[1].Available, in.Sets[1].Obstacle, in.Sets[1].LacksRoom = 1, "Unschedulable", true
		in.Rollout.Spec.OnNewVersion = v1alpha1.NewVersionQueue
	})
	reconcileAt(&in, 0, nil)
	expectState(t, &in, "without a queued version", v1alpha1.ReasonHeld, "kubectl weir letgo")
	in.Target.Revision, in.Target.Generation, in.Target.ObservedGeneration = "wd", 6, 6
	reconcileAt(&in, 0, nil)
	expectState(t, &in, "with one", v1alpha1.ReasonHeld, "revision wd instead, run 'kubectl weir abort")
}

func TestBlockedReleaseFailsNoPipeline(t *testing.T) {
	st := settled(release(func(in *Input) {
		in.Rollout.Spec.ReadyWhen, in.Problems = v1alpha1.ReadyWhenPromoted, []Problem{{Reason: v1alpha1.ReasonHeld, Message: "a policy"}}
	}))
	if got := conditionOf(st, v1alpha1.ConditionReady); got.Status != metav1.ConditionUnknown || got.Reason != v1alpha1.ReasonHeld {
		t.Errorf("got %+v", got)
	}
}

func TestUnobservedPushIsShown(t *testing.T) {
	in := release(func(in *Input) {
		st := &in.Rollout.Status
		st.Release, st.Canary = v1alpha1.ReleaseStatus{Stage: v1alpha1.StageIdle}, v1alpha1.RevisionStatus{}
		in.Rollout.Finalizers, in.Sets, in.Route, in.Backends = nil, in.Sets[:1], nil, nil
		in.Target.Revision, in.Target.Paused = "s1", false
	})
	reconcileAt(&in, 0, nil)
	expectState(t, &in, "at rest", v1alpha1.ReasonStable, "")
	in.Target.Revision, in.Target.Paused, in.Target.Generation = "wc", true, 6
	if reconcileAt(&in, 0, nil).Status != nil {
		t.Error("the routine wait after a push causes a status update")
	}
	reconcileAt(&in, unansweredFor, nil)
	expectState(t, &in, "after a while", v1alpha1.ReasonHeld, awaitsObservation)
}

// TestRefusedRollbackIsShown checks that a failing decrease is reported although it runs on cached reads.
func TestRefusedRollbackIsShown(t *testing.T) {
	in := release(rollingBack(time.Second, func(in *Input) { in.Route.Weight, in.Route.Accepted = 2000, true }))
	denial := errors.New("routes are frozen")
	for _, after := range []time.Duration{0, failingFor, 2 * failingFor} {
		in.Fresh, in.Now = false, now.Add(after)
		in.Fresh = Decide(in).ReadLive
		reconcileAt(&in, after, denial)
	}
	expectState(t, &in, "after a while", v1alpha1.ReasonHeld, "routes are frozen")
	if in.Fresh || conditionOf(&in.Rollout.Status, v1alpha1.ConditionReady).Status != metav1.ConditionFalse {
		t.Errorf("the next attempt waits for live reads (%t), or the Rollout is ready", in.Fresh)
	}
}

// TestSessionsAfterScaleUp checks that the canary follows a scale-up before session affinity is restored.
func TestSessionsAfterScaleUp(t *testing.T) {
	in := release(func(in *Input) { in.Route.Loose, in.Target.Replicas = true, 20 })
	expectReconcile(t, &in, "after the scale-up", WaitPods, EffectScaleCanary)
}

// TestFixStartsBesideBrokenBypass checks that a second ReplicaSet without available pods does not block
// the pins that a fix needs.
func TestFixStartsBesideBrokenBypass(t *testing.T) {
	in := beforeExposure(func(in *Input) {
		in.Sets[0].Available = 0
		in.Sets[1] = Set{Name: "web-s2", Revision: "s2", Hash: "s2", Owner: OwnerTarget, Size: 2, Pods: 2, Labelled: true}
		in.Backends[0].Revision, in.Backends[0].Seen = "", ""
	})
	expectReconcile(t, &in, "without any available pod", WaitRemoval, EffectExpelSet)
}
