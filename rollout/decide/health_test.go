package decide

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// timeline reconciles an input as the controller does: on caches first, and again only when a decision asks for it.
type timeline struct {
	Input
	events        []string
	reads, writes int
}

func newTimeline(in Input) *timeline {
	if in.Rollout.Status.Release.Stage == v1alpha1.StageIdle {
		in.Rollout.Finalizers = nil
	}
	in.Rollout.Status = *settled(in)
	return &timeline{Input: in}
}

// run lets time pass with a number of available stable pods.
func (l *timeline) run(span time.Duration, available int32, health Health) {
	l.Sets[0].Available = available
	for end := l.Now.Add(span); l.Now.Before(end); {
		in := l.Input
		in.Fresh, in.Failures = false, nil
		d := Decide(in)
		if d.ReadLive {
			in.Fresh, in.Health, in.Failures = true, health, l.Failures
			d, l.reads = Decide(in), l.reads+1
		}
		if l.Memory = l.Memory.After(&in, &d); d.Status != nil {
			l.Rollout.Status, l.writes = *d.Status, l.writes+1
		}
		for _, e := range d.Events {
			l.events = append(l.events, fmt.Sprint(l.Now.Sub(now), " ", e.Type, " ", e.Reason))
		}
		l.Now = end
		for _, at := range []time.Time{d.WakeAt, d.PollAt} {
			if !at.IsZero() && at.Before(l.Now) {
				l.Now = at
			}
		}
	}
}

// expect checks the state, the status of Ready, the reason of Degraded, and the events since the last call.
func (l *timeline) expect(t *testing.T, state string, events ...string) {
	t.Helper()
	st := &l.Rollout.Status
	ready := conditionOf(st, v1alpha1.ConditionReady)
	got := strings.TrimSpace(fmt.Sprint(ready.Reason, " ", ready.Status, " ", conditionOf(st, v1alpha1.ConditionDegraded).Reason))
	if diff := cmp.Diff(append([]string{state}, events...), append([]string{got}, l.events...)); diff != "" {
		t.Errorf("after %s: -want, +got:\n%s", l.Now.Sub(now), diff)
	}
	l.events = nil
}

var crashing = Health{IsFault: true, Pod: "web-1", Cause: "container web of pod web-1 does not stay up (exit code 1)"}

const serviceDown = "ServiceDown False PodsUnavailable"

func TestServiceDown(t *testing.T) {
	for name, tc := range map[string]struct {
		in    Input
		after string
	}{
		"Idle":     {atRest("s1", "cs", nil), "Stable True"},
		"Promoted": {atRest("s1", "cs", func(in *Input) { in.DefaultReadyWhen, in.Target.ReadyWhenPromoted = v1alpha1.ReadyWhenPromoted, true }), "Stable True"},
		"Paused":   {atRest("wc", "cc", func(in *Input) { in.Rollout.Spec.Paused = true }), "Paused True"},
		"Aborted":  {atRest("wc", "cc", rolledBack), "RolledBack False"},
		"Problem": {atRest("s1", "cs", func(in *Input) {
			in.Problems = []Problem{{Reason: v1alpha1.ReasonInvalidSpec, Message: "the route is missing"}}
		}), "InvalidSpec False"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(tc.in)
			l.run(time.Minute, 0, crashing)
			l.expect(t, serviceDown, "10s Warning ServiceDown")
			st := &l.Rollout.Status
			if w := st.Wait; w.Summary != "No pod is available" || !strings.Contains(w.Detail, "exit code 1") || conditionOf(st, v1alpha1.ConditionStalled).Status != "False" {
				t.Errorf("want the outage and its cause, without Stalled: %+v, %+v", w, st.Conditions)
			}
			if !tc.in.Rollout.Spec.Paused && !strings.Contains(st.WaitingFor, crashing.Cause) {
				t.Errorf("waitingFor is %q, want the cause", st.WaitingFor)
			}
			l.Memory, l.writes = Memory{}, 0
			if l.run(time.Hour, 0, crashing); l.writes > 0 {
				t.Errorf("a new process writes the same outage %d times", l.writes)
			}
			l.run(time.Second, 1, Health{HasReadyPod: true, IsFault: true})
			l.run(time.Hour, 10, Health{})
			l.expect(t, tc.after, "1h3m1s Normal Recovered")
		})
	}
}

func TestStartIsNoOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		health Health
		limit  time.Duration
	}{
		"SlowStart":      {Health{Pod: "web-1", StartBy: now.Add(5 * time.Minute)}, 5 * time.Minute},
		"NoPodIsCreated": {Health{}, StartTime},
		"EndlessStart":   {Health{Pod: "web-1", StartBy: now.Add(time.Hour)}, defaultProgressDeadline},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(atRest("s1", "cs", nil))
			if l.run(outageAfter, 0, tc.health); l.reads > 0 {
				t.Errorf("a quick start costs %d live reads", l.reads)
			}
			if l.run(tc.limit-outageAfter, 0, tc.health); l.writes > 0 {
				t.Errorf("a normal start costs %d writes", l.writes)
			}
			l.run(time.Minute, 0, tc.health)
			l.expect(t, serviceDown, tc.limit.String()+" Warning ServiceDown")
		})
	}
}

// TestFixOfOutage checks that a fix begins at once, and that Ready does not fail the tool that applies it.
func TestFixOfOutage(t *testing.T) {
	l := newTimeline(atRest("s1", "cs", func(in *Input) { in.Rollout.Spec.Steps = in.Rollout.Spec.Steps[:1] }))
	l.run(time.Minute, 0, crashing)
	l.Target = atRest("wc", "cc", nil).Target
	l.run(time.Second, 0, crashing)
	l.expect(t, "ServiceDown Unknown PodsUnavailable", "10s Warning ServiceDown", "1m0s Normal ReleaseStarted", "1m0s Warning StableUnavailable")
}

func TestMostPodsUnavailable(t *testing.T) {
	l := newTimeline(atRest("s1", "cs", nil))
	if l.run(time.Hour, 5, crashing); l.reads > 0 {
		t.Errorf("half of the pods cost %d live reads", l.reads)
	}
	l.run(time.Hour, 4, Health{StartBy: now.Add(2 * time.Hour)})
	l.run(time.Hour, 10, Health{})
	l.expect(t, "Stable True")
	for range 5 { // Pods in a crash loop are ready now and then.
		l.run(55*time.Second, 4, crashing)
		l.run(5*time.Second, 6, crashing)
	}
	l.expect(t, "Stable True PodsUnavailable", "3h2m0s Warning Degraded")
	l.run(time.Hour, 10, Health{})
	l.expect(t, "Stable True", "3h6m55s Normal Recovered")
}

func TestCrashLoopIsOneOutage(t *testing.T) {
	l := newTimeline(atRest("s1", "cs", nil))
	l.run(time.Hour, 0, crashing)
	l.expect(t, serviceDown, "10s Warning ServiceDown")
	for _, available := range []int32{1, 10, 10} {
		l.run(time.Minute, available, crashing)
		l.expect(t, "Stable True PodsUnavailable")
		l.run(4*time.Minute, 0, crashing)
		l.expect(t, serviceDown)
	}
	l.Memory = Memory{}
	l.run(5*time.Minute, 10, Health{})
	l.expect(t, "Stable True", "1h17m0s Normal Recovered")
	l.run(time.Minute, 0, crashing)
	l.expect(t, serviceDown, "1h20m10s Warning ServiceDown")
}

func TestScaleUpAwaitsNodes(t *testing.T) {
	pending := Health{Pod: "web-1", StartBy: now.Add(3 * time.Minute), ScaleUpBy: now.Add(time.Hour)}
	unready := Health{Pod: "web-1", StartBy: pending.StartBy, ScaleUpBy: now.Add(5 * time.Minute)}
	const degraded = "Stable True PodsUnavailable"
	for name, tc := range map[string]struct {
		from, available int32
		health          Health
		state, event    string
	}{
		"FromTwo":     {2, 2, pending, degraded, "11m0s Warning Degraded"},
		"FromZero":    {0, 0, pending, serviceDown, "11m0s Warning ServiceDown"},
		"NeverReady":  {2, 2, unready, degraded, "5m0s Warning Degraded"},
		"Crashes":     {2, 2, crashing, degraded, "3m0s Warning Degraded"},
		"MostAreLost": {10, 2, pending, degraded, "3m0s Warning Degraded"},
		"AllAreLost":  {2, 0, pending, serviceDown, "3m0s Warning ServiceDown"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(atRest("s1", "cs", nil))
			l.Target.Replicas, l.Sets[0].Size = tc.from, tc.from
			l.run(time.Minute, tc.from, Health{})
			l.Target.Replicas, l.Sets[0].Size = 10, 10
			l.run(time.Hour, tc.available, tc.health)
			l.expect(t, tc.state, tc.event)
		})
	}
}

// TestReplaceTakesLastPod checks that a canary which cannot start ends early only if that gives stable its room back.
func TestReplaceTakesLastPod(t *testing.T) {
	for _, tc := range []struct {
		capacity  v1alpha1.CapacityType
		available int32
		want      bool
	}{{v1alpha1.CapacityReplace, 0, true}, {v1alpha1.CapacityReplace, 1, false}, {"", 0, false}} {
		in := beforeExposure(func(in *Input) {
			st := &in.Rollout.Status
			st.Record.Capacity, st.Traffic.Provider, in.Provider = tc.capacity, v1alpha1.ProviderKubernetes, v1alpha1.ProviderKubernetes
			in.Sets[0].Available, in.Sets[1].Available, in.Sets[1].Stuck, in.Sets[1].Stalled = tc.available, 0, "no image", now
			in.Health = Health{IsFault: true, CanaryCannotStart: "no image"}
		})
		for _, after := range []time.Duration{0, 44 * time.Second, 45 * time.Second} {
			reconcileAt(&in, after, nil)
			if r := &in.Rollout.Status.Release; (r.Cause == v1alpha1.CauseFailed) != (tc.want && after == 45*time.Second) {
				t.Errorf("%+v: after %s, the release is %s: %s", tc, after, r.Stage, r.Message)
			}
			if detail := in.Rollout.Status.Wait.Detail; strings.Contains(detail, "back by itself") != (tc.want && after < 45*time.Second) {
				t.Errorf("%+v: after %s, the detail is %q", tc, after, detail)
			}
		}
	}
}

func justPromoted(watch v1alpha1.Duration) *timeline {
	return newTimeline(atRest("s1", "cs", func(in *Input) {
		in.Rollout.Spec.WatchAfterPromotion = watch
		in.Rollout.Status.Release.PodFailures = v1alpha1.PodFailures{Count: 2, LastTime: gate.Second(now.Add(-time.Minute))}
		in.Rollout.Status.History = []v1alpha1.HistoryEntry{{Number: 3, Revision: "s1", Core: "cs", Result: v1alpha1.ResultPromoted, EndTime: gate.Second(now)}}
	}))
}

func TestWatchOfHealthyPodsIsFree(t *testing.T) {
	l := justPromoted("")
	if l.run(time.Hour, 10, Health{}); l.reads+l.writes > 0 {
		t.Errorf("got %d live reads and %d writes", l.reads, l.writes)
	}
}

func TestWatchCountsFailures(t *testing.T) {
	l := justPromoted("5m")
	for range maxFailures {
		l.expect(t, "Stable True")
		l.Failures = []PodFailure{{Time: l.Now, Counts: true, Message: crashing.Cause}}
		l.run(time.Second, 9, Health{})
		l.run(59*time.Second, 10, Health{})
	}
	l.expect(t, "Stable True PodsFailing", "2m0s Warning Degraded")
	l.run(time.Hour, 10, Health{})
	l.expect(t, "Stable True", "12m0s Normal Recovered")
}

func TestWatchSeesCrashLoop(t *testing.T) {
	for watch, want := range map[v1alpha1.Duration][]string{
		"": {"Stable True PodsFailing", "20m0s Warning Degraded"}, "10m": {"Stable True"}, "0s": {"Stable True"},
	} {
		l := justPromoted(watch)
		l.run(20*time.Minute, 10, Health{})
		l.run(time.Hour, 9, Health{Failing: crashing.Cause})
		l.expect(t, want[0], want[1:]...)
	}
}

func TestPausedOutageAdvisesResume(t *testing.T) {
	l := newTimeline(beforeExposure(func(in *Input) { in.Rollout.Spec.Paused, in.Sets[1].Available = true, 0 }))
	l.run(time.Minute, 0, crashing)
	if got := conditionOf(&l.Rollout.Status, v1alpha1.ConditionReady).Message; !strings.Contains(got, "weir resume") || strings.Contains(got, "weir promote") {
		t.Errorf("got %q, want resume and no promote", got)
	}
}
