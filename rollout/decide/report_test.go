package decide

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

var tagged = v1alpha1.Images{Stable: "shop:v1", Canary: "shop:v2"}

func TestWaitStatus(t *testing.T) {
	failure := gate.Verdict{Step: v1alpha1.VerdictFail, Message: "errors: 64 bad of 1000",
		Metrics: []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictFail, Decisive: true, CanaryValue: "6.4%", StableValue: "0.1%"}}}
	for _, c := range []struct {
		in    Input
		want  v1alpha1.WaitStatus
		ready string
	}{
		{release(nil), v1alpha1.WaitStatus{Reason: "Hold", Until: gate.Second(now.Add(9 * time.Minute)), Summary: "Waiting for the soak time to end"}, "Release 3: v2 is at step 1/2"},
		{
			release(func(in *Input) {
				in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "qa", Timeout: "1h"}}}
			}),
			v1alpha1.WaitStatus{Reason: "Approval", Gate: "qa", Until: gate.Second(now.Add(time.Hour)), Summary: "Waiting for approval of gate qa"}, "Release 3: v2",
		},
		{
			beforeExposure(func(in *Input) { in.Sets[1].Available, in.Sets[1].Stuck = 0, "no such image" }),
			v1alpha1.WaitStatus{Reason: "Stuck", Until: gate.Second(now.Add(10 * time.Minute)), Summary: "v2 cannot start: no such image"}, "Release 3: v2",
		},
		{
			beforeExposure(func(in *Input) {
				in.Sets[1].Available, in.Sets[1].Stuck, in.Sets[1].MayBeSlow = 0, "a probe fails", true
			}),
			v1alpha1.WaitStatus{Reason: "Pods", Until: gate.Second(now.Add(10 * time.Minute)), Summary: "Waiting for canary pods to be available: a probe fails"}, "Release 3: v2",
		},
		{
			beforeExposure(func(in *Input) { in.Sets[1].Available, in.Sets[1].Stuck = 0, "denied; see no. 7" }),
			v1alpha1.WaitStatus{Reason: "Stuck", Until: gate.Second(now.Add(10 * time.Minute)), Summary: "v2 cannot start: denied; see no. 7"}, "Release 3: v2",
		},
		{
			analyzed(time.Minute, v1alpha1.Analysis{}, failure),
			v1alpha1.WaitStatus{Reason: "Exposure", Summary: "v2 is rolled back. Errors: 6.4% on v2, 0.1% on v1"},
			"Release 3: v2 is rolled back. Errors: 6.4% on v2, 0.1% on v1. Statistics for errors: 64 bad",
		},
	} {
		c.in.Rollout.Status.Release.Images, c.in.Rollout.Status.ObservedGeneration, c.want.Since = tagged, 0, gate.Second(now)
		st := settled(c.in)
		if diff := cmp.Diff(c.want, st.Wait); diff != "" || !strings.HasPrefix(st.Conditions[0].Message, c.ready) {
			t.Errorf("Ready says %q, and the wait (-want +got):\n%s", st.Conditions[0].Message, diff)
		}
	}
}

func TestImagesOfWaitingVersion(t *testing.T) {
	in := bypassed()
	in.Sets, in.Target.Paused, in.Target.PausedBy, in.Target.Change.Images = in.Sets[:1], true, "dora", tagged
	in.Rollout.Namespace, in.Rollout.Spec.WorkloadRef.Name = "shop", "web"
	reconcileAt(&in, 0, nil)
	if w := in.Rollout.Status.Wait; w.Images != tagged || !strings.Contains(w.Remedy, "'kubectl rollout resume deployment/web -n shop'") {
		t.Errorf("got %+v", w)
	}
	in.Fresh, in.Target.Change.Images = false, v1alpha1.Images{}
	if in.Target.Revision = "wd"; !Decide(in).ReadLive {
		t.Error("a newer push is not read")
	}
	in.Fresh, in.Target.Change.Images = true, v1alpha1.Images{Stable: "shop:v1", Canary: "shop:v3"}
	if got := settled(in).Wait.Images; got != in.Target.Change.Images {
		t.Errorf("after a newer push: got %+v", got)
	}
}

// TestStatusWithoutWait checks that neither an upgrade nor an outdated CRD causes status updates.
func TestStatusWithoutWait(t *testing.T) {
	idle := bypassed()
	idle.Sets, idle.Target.Revision, idle.Rollout.Finalizers = idle.Sets[:1], "s1", nil
	for name, in := range map[string]Input{"Idle": idle, "Soak": release(nil), "Pods": beforeExposure(func(in *Input) { in.Sets[1].Available = 1 })} {
		reconcileAt(&in, time.Minute, nil)
		in.Rollout.Status.Wait, in.Memory = v1alpha1.WaitStatus{}, Memory{}
		for _, after := range []time.Duration{2 * time.Minute, 3 * time.Minute} {
			if d := reconcileAt(&in, after, nil); d.Status != nil {
				t.Errorf("%s: the status is written with %+v", name, d.Status.Wait)
			}
		}
	}
}

func TestStoppedReleaseShowsItsPods(t *testing.T) {
	in := beforeExposure(func(in *Input) {
		in.Rollout.Status.Record.Capacity, in.Sets[1].Available = v1alpha1.CapacityReplace, 1
		in.Target.Revision, in.Fleet.NoStart = "wd", &gate.Freeze{WaitingFor: "Freeze sale to end"}
	})
	expectReconcile(t, &in, "behind a frozen push", WaitTemplate)
	in.Sets[1].Available = 2
	if got := settled(in).Canary.AvailableReplicas; got != 2 {
		t.Errorf("the status shows %d available pods, want 2", got)
	}
}

func TestLongCauseIsSaidOnce(t *testing.T) {
	long := strings.Repeat("x", maxCause)
	for cause, want := range map[string]string{"no route: " + long: "Stopped: no route. Details: " + long, "a" + long: "Stopped. Cause: a" + long} {
		var r report
		if r.leadWithCause("Stopped", cause); r.summary+". "+sentences(r.details...) != want+"." {
			t.Errorf("got %q and %q, want %q", r.summary, r.details, want)
		}
	}
}

func TestRateIsRecordedOnce(t *testing.T) {
	for _, c := range []struct {
		span         time.Duration
		before, want int64
	}{{time.Second, 0, 0}, {time.Minute, 0, 3600}, {time.Minute, 7, 7}} {
		in := release(nil)
		st := &in.Rollout.Status
		st.ObservedGeneration, st.Release.RequestsPerHour = 0, c.before
		in.Measured = &Measured{Total: 60, Start: st.Release.VerifiedAt.Time, End: st.Release.VerifiedAt.Add(c.span)}
		if got := settled(in).Release.RequestsPerHour; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestHistoryHasTag(t *testing.T) {
	in := release(func(in *Input) { in.Rollout.Status.Release.Images = tagged })
	d := &draft{observation: observation{in: &in, old: &in.Rollout.Status, st: &in.Rollout.Status}}
	if d.addHistory(v1alpha1.ResultPromoted, ""); d.st.History[0].Tag != "v2" {
		t.Errorf("got %+v, want the tag v2", d.st.History[0])
	}
}
