package decide

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// withBrokenProxy returns a first step past its deadline, whose pods have a broken injected container.
func withBrokenProxy(podAge, releaseAge time.Duration, mayBeSlow bool) Input {
	return release(func(in *Input) {
		r, c := &in.Rollout.Status.Release, &in.Sets[1]
		r.VerifiedAt, r.Deadline, r.StartTime = nil, micro(now.Add(-time.Second)), gate.Second(now.Add(-releaseAge))
		in.Route.Weight, in.Route.LowestWeight = 0, 0
		c.Available, c.Obstacle = 0, "container proxy of pod web-1 does not stay up"
		c.Injected = Injected{Container: "proxy", Pod: "web-1", Created: now.Add(-podAge), MayBeSlow: mayBeSlow}
	})
}

func TestBrokenInjectorHoldsRelease(t *testing.T) {
	for name, tc := range map[string]struct {
		podAge, releaseAge  time.Duration
		mayBeSlow, replaces bool
	}{
		"NewPod":          {10 * time.Second, time.Minute, false, false},
		"OldPod":          {40 * time.Second, time.Minute, false, true},
		"BacksOff":        {time.Minute, 30 * time.Minute, false, false},
		"LongestInterval": {6 * time.Minute, 24 * time.Hour, false, true},
		"MayBeSlow":       {time.Minute, time.Minute, true, false},
		"TooSlow":         {3 * time.Minute, 3 * time.Minute, true, true},
		"GetsMoreTime":    {3 * time.Minute, 7 * time.Minute, true, false},
	} {
		d := Decide(withBrokenProxy(tc.podAge, tc.releaseAge, tc.mayBeSlow))
		if got := summarize(d); got.Stage != v1alpha1.StageProgressing || got.Ready != v1alpha1.ReasonHeld || d.Status.Record.InjectedContainer != "proxy" {
			t.Fatalf("%s: got %+v, want a held release", name, got)
		}
		if w := d.Status.Wait; !strings.Contains(w.Summary, "not in the pod template") || !strings.Contains(w.Remedy, "Repair the webhook") {
			t.Errorf("%s: the wait lacks the cause or the remedy: %+v", name, w)
		}
		replaces := slices.ContainsFunc(d.Effects, func(e Effect) bool { return e.Kind == EffectEvict && e.Name == "web-1" })
		if replaces != tc.replaces || !replaces && (len(d.Effects) > 0 || d.WakeAt.IsZero()) {
			t.Errorf("%s: got the effects %+v and a wake-up at %v", name, d.Effects, d.WakeAt)
		}
	}
}

func TestRepairedInjectorIsForgotten(t *testing.T) {
	d := Decide(release(func(in *Input) { in.Rollout.Status.Record.InjectedContainer = "proxy" }))
	if d.Status == nil || d.Status.Record.InjectedContainer != "" {
		t.Errorf("the container is still on record: %+v", d.Status)
	}
}

func TestStatefulSetReplacesBrokenPod(t *testing.T) {
	in := withBrokenProxy(time.Minute, 2*time.Minute, false)
	r := in.Rollout
	r.Spec.WorkloadRef.Kind, r.Status.Traffic.Provider = v1alpha1.KindStatefulSet, v1alpha1.ProviderKubernetes
	in.Provider, in.Route, in.Backends, in.Target.Replicas = v1alpha1.ProviderKubernetes, nil, nil, 2
	in.StatefulSet = StatefulSet{Partition: 1, CurrentRevision: "s1", Token: 8, Counted: 2, CountedUpdated: 1, CountedReady: 1, Pods: []Pod{
		{Name: "web-0", UID: "0", Revision: "s1", Ready: true, Available: true}, {Name: "web-1", UID: "1", Revision: "wc"},
	}}
	d := Decide(in)
	deletes := slices.ContainsFunc(d.Effects, func(e Effect) bool { return e.Kind == EffectDeletePod && e.Name == "web-1" && e.Revision == "wc" })
	if got := summarize(d); !deletes || got.Ready != v1alpha1.ReasonHeld || got.Waits != WaitObstacle {
		t.Errorf("got %+v, want a held release that deletes web-1", got)
	}
}
