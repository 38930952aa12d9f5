package decide

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// decideAndRecord returns the decision, and writes its status into the input.
func decideAndRecord(in *Input) Decision {
	d := Decide(*in)
	if d.Status != nil {
		in.Rollout.Status = *d.Status
	}
	return d
}

// expectReconcile checks the wait and the effects of the next reconcile.
func expectReconcile(t *testing.T, in *Input, when string, wait WaitReason, effects ...EffectKind) Decision {
	t.Helper()
	d := decideAndRecord(in)
	if got := summarize(d).Effects; d.Waiting.Reason != wait || !slices.Equal(got, effects) {
		t.Fatalf("%s: waits for %+v with effects %v, want %s and %v", when, d.Waiting, got, wait, effects)
	}
	return d
}

func TestRejectedIncrease(t *testing.T) {
	message := "Accepted is False: UnsupportedValue: " + strings.Repeat("because ", 50) + "of the expression"
	in := release(func(in *Input) {
		in.Rollout.Status.Release.VerifiedAt, in.Rollout.Status.Release.Deadline = nil, micro(now.Add(time.Minute))
		in.Route.Accepted, in.Route.Processed, in.Route.Rejected, in.Route.Message = false, true, true, message
	})
	status := &in.Rollout.Status
	if d := expectReconcile(t, &in, "after the increase", WaitRejected, EffectSetWeight); d.Effects[0].Weight != 0 || d.Effects[0].Raise {
		t.Errorf("the increase is not undone: %+v", d.Effects)
	}
	in.Route.Weight, in.Route.LowestWeight, in.Route.Rejected, in.Route.Processed = 0, 0, false, false
	expectReconcile(t, &in, "before the next report", WaitRejected)
	in.Route.Rejected, in.Route.Processed = true, true
	expectReconcile(t, &in, "still rejected without weight", WaitRejected, EffectRestoreRoute)

	in.Route = &Route{Accepted: true, Processed: true}
	in.Now = now.Add(time.Minute)
	expectReconcile(t, &in, "at the former deadline", WaitRejected)
	ready := conditionOf(status, v1alpha1.ConditionReady)
	if ready.Status != "False" || ready.Reason != v1alpha1.ReasonHeld || !strings.Contains(ready.Message, message) {
		t.Errorf("Ready is %+v, want Held with the whole message", ready)
	}
	if r := status.Release; r.Deadline != nil || r.FailedRevision != "" || status.Exposure.Accepted != "0%" {
		t.Errorf("the release is %+v with exposure %+v", r, status.Exposure)
	}
	if d := Decide(in); d.Status != nil {
		t.Error("a blocked release keeps writing its status")
	}

	in.Rollout.Generation++
	if d := expectReconcile(t, &in, "after an edit", WaitExposure, EffectSetWeight); d.Effects[0].Weight != 2000 {
		t.Errorf("the step is not tried again: %+v", d.Effects)
	}
}

// TestRejectedLater checks that a route broken by another writer stops the step, which restarts after
// the repair.
func TestRejectedLater(t *testing.T) {
	in := release(func(in *Input) { in.Route.Accepted, in.Route.Processed, in.Route.Rejected = false, true, true })
	for range 2 {
		expectReconcile(t, &in, "while it is rejected", WaitRejected)
	}
	if r := in.Rollout.Status.Release; r.VerifiedAt != nil || r.Deadline != nil {
		t.Errorf("a clock runs: %+v", r)
	}
	in.Route.Accepted, in.Route.Rejected = true, false
	expectReconcile(t, &in, "after the repair", WaitExposure, EffectSetWeight)
	in.Route.Stamp = in.Rollout.Status.Record.Seq
	expectReconcile(t, &in, "once it is fenced", WaitHold)
}

// TestRejectedWithoutConfirmation checks a rejection that arrives after the step has begun, because the
// route's status predated the increase.
func TestRejectedWithoutConfirmation(t *testing.T) {
	in := release(func(in *Input) {
		in.Route.Accepted, in.Route.Processed, in.Route.Rejected, in.Route.Unconfirmed = false, true, true, "no observedGeneration"
	})
	expectReconcile(t, &in, "during the step", WaitRejected, EffectSetWeight)
	in.Route.Weight, in.Route.LowestWeight = 0, 0
	expectReconcile(t, &in, "still rejected without weight", WaitRejected, EffectRestoreRoute)
}

// TestUnconfirmedRollback checks that a rollback keeps the canary Service and points it at stable if the
// data plane confirms nothing.
func TestUnconfirmedRollback(t *testing.T) {
	in := release(rollingBack(0, func(in *Input) {
		in.Route.Accepted, in.Route.Processed, in.Route.Unconfirmed = true, true, "no observedGeneration"
		in.Target.PausedBy = v1alpha1.PausedByRollback
	}))
	if d := expectReconcile(t, &in, "at weight 0", WaitPin, EffectEnsureBackend); d.Effects[0].Revision != "s1" {
		t.Errorf("the Service does not turn to stable: %+v", d.Effects)
	}
	in.Backends[1].Revision = "s1"
	expectReconcile(t, &in, "before the endpoints follow", WaitPin)
	in.Backends[1].Seen = "s1"
	expectReconcile(t, &in, "when they have", WaitDrain)
	in.Now = now.Add(time.Minute)
	expectReconcile(t, &in, "after the drain", WaitRemoval, EffectDeleteCanary)
	in.Sets = in.Sets[:1]
	expectReconcile(t, &in, "without pods", WaitExposure, EffectRestoreRoute)
	in.Route = &Route{Accepted: true, Processed: true, Unconfirmed: in.Route.Unconfirmed}
	expectReconcile(t, &in, "with the route restored", WaitRemoval, EffectUnpin)
	in.Backends[0].Revision, in.Backends[0].Seen = "", ""
	expectReconcile(t, &in, "at the end", WaitRevert)
	if got := conditionOf(&in.Rollout.Status, v1alpha1.ConditionReady).Message; !strings.Contains(got, "keeps Service web-canary") {
		t.Errorf("the message is %q", got)
	}
	in.Route.Unconfirmed = ""
	expectReconcile(t, &in, "once the data plane confirms", WaitRemoval, EffectDeleteBackend)
}

// TestUnconfirmedPromotion checks that the canary Service is kept until the Rollout is deleted if the
// data plane confirms nothing.
func TestUnconfirmedPromotion(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Status.Release.Stage, in.Rollout.Status.Release.VerifiedAt = v1alpha1.StageAdopting, nil
		in.Target.Paused, in.Target.ActsPaused = false, false
		in.Sets = []Set{{Name: "web-wc", Revision: "wc", Hash: "wc", Owner: OwnerTarget, Size: 10, Pods: 10, Available: 10, Labelled: true}}
		in.Route = &Route{Accepted: true, Processed: true, Unconfirmed: "no observedGeneration"}
		in.Backends[0].Revision, in.Backends[0].Seen = "", ""
	})
	if got := summarize(decideAndRecord(&in)); got.Stage != v1alpha1.StageIdle || slices.Contains(got.Effects, EffectDeleteBackend) {
		t.Fatalf("the promotion ends with %+v", got)
	}
	cached := in
	cached.Fresh, cached.Backends = false, []Backend{{Name: "web"}, in.Backends[1]}
	cached.Rollout = in.Rollout.DeepCopy()
	cached.Rollout.Finalizers = nil
	if d := Decide(cached); d.ReadLive || d.Status != nil || len(d.Effects) > 0 {
		t.Errorf("at rest, a reconcile on caches decides %+v", d)
	}
	in.Rollout.DeletionTimestamp = in.Rollout.Status.Release.StartTime
	expectReconcile(t, &in, "when the Rollout is deleted", WaitRemoval, EffectDeleteBackend)
}

func TestShares(t *testing.T) {
	unsupported := []Problem{{Reason: v1alpha1.ReasonUnsupported, Field: "spec.traffic.routeRefs", Message: "no class"}}
	shared := func(others int32) func(*Input) {
		return func(in *Input) {
			in.Rollout.Spec.Traffic = &v1alpha1.Traffic{OtherCallers: v1alpha1.OtherCallersShared}
			in.Backends[0] = Backend{Name: "web", Exists: true, ReadyCanary: 2, ReadyOthers: others}
		}
	}
	for name, tc := range map[string]struct {
		change                        func(*Input)
		configured, accepted, message string
		ready                         string
	}{
		"Confirmed": {func(*Input) {}, "20%", "20%", "", "with 20% of the traffic"},
		"ControllerDown": {func(in *Input) {
			in.Route.Accepted, in.Route.Unannounced, in.Route.Message = false, true, "no answer"
		}, "20%", "unknown", "no answer", "no answer"},
		"Unconfirmed": {func(in *Input) { in.Route.Unconfirmed = "nobody to ask" }, "20%", "unknown", "nobody to ask", "nobody to ask"},
		"Unsupported": {func(in *Input) { in.Problems, in.Route.Routes = unsupported, []string{"Ingress/web"} }, "20%", "unknown", "no class", "no class"},
		"Unreadable": {func(in *Input) {
			in.Problems, in.Route = unsupported, &Route{Accepted: true, Processed: true}
		}, "", "unknown", "Weir cannot read the routes", "no class"},
		"Shared":           {shared(0), "33.33%", "33.33%", "", "with 33.33% of the traffic (a weight of 20%"},
		"SharedWithOthers": {shared(18), "28%", "28%", "", "with 28% of the traffic"},
	} {
		in := release(func(in *Input) {
			in.Rollout.Status.Exposure = v1alpha1.ExposureStatus{Configured: "20%", Accepted: "20%"}
		})
		tc.change(&in)
		status := settled(in)
		x := status.Exposure
		if diff := cmp.Diff([]string{tc.configured, tc.accepted, tc.message}, []string{x.Configured, x.Accepted, x.Message}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if got := conditionOf(status, v1alpha1.ConditionReady).Message; !strings.Contains(got, tc.ready) {
			t.Errorf("%s: the message is %q, want %q in it", name, got, tc.ready)
		}
	}
}

// TestSharedRollback checks that a rollback skips the drain behind a shared Service, where pods get
// requests until they stop.
func TestSharedRollback(t *testing.T) {
	for callers, want := range map[v1alpha1.OtherCallers]bool{"": true, v1alpha1.OtherCallersShared: false} {
		in := release(rollingBack(0, func(in *Input) {
			in.Rollout.Spec.Traffic = &v1alpha1.Traffic{OtherCallers: callers}
			in.Route.Accepted, in.Route.Processed, in.Target.PausedBy = true, true, v1alpha1.PausedByRollback
			if !want {
				in.Backends[0].Revision, in.Backends[0].Seen = "", ""
			}
		}))
		if d := Decide(in); d.Status == nil || d.Status.Release.DrainUntil == nil || d.Status.Release.DrainUntil.After(now) != want {
			t.Errorf("otherCallers %q: waits for %+v, want a drain: %t", callers, d.Waiting, want)
		}
	}
}
