package decide

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestPrunedService checks that a deleted unrouted Service is polled but does not block a release,
// whereas a deleted routed Service does.
func TestPrunedService(t *testing.T) {
	gone := Backend{Name: "old", Beside: true}
	in := release(func(in *Input) {
		in.Backends = append(slices.Insert(in.Backends, 1, gone),
			Backend{Name: "old-canary", Canary: true, Beside: true, Orphan: true, Exists: true, Revision: "wb"})
	})
	d := Decide(in)
	if d.Waiting.Reason != WaitHold || len(d.Effects) > 0 || d.Status != nil && d.Status.Release.VerifiedAt == nil {
		t.Errorf("the release does not go on: it waits for %q, with effects %v", d.Waiting.Message, d.Effects)
	}
	if want := in.Now.Add(servicePollInterval); !d.WakeAt.Equal(want) {
		t.Errorf("the Service is checked again at %s, want %s", d.WakeAt, want)
	}
	in.Backends[0] = Backend{Name: "web"}
	if d := Decide(in); d.Waiting.Reason != WaitPin {
		t.Errorf("want to wait for a Service behind the routes, got %q", d.Waiting.Message)
	}
}

// TestPortChangedTwice checks that a Service does not stay pinned to the fallback if one push changes its
// port and the next changes it back.
func TestPortChangedTwice(t *testing.T) {
	for name, change := range map[string]func(*Input){
		"Progressing": func(*Input) {},
		"Paused":      func(in *Input) { in.Rollout.Spec.Paused = true },
	} {
		t.Run(name, func(t *testing.T) {
			in := release(change)
			in.Rollout.Spec.Traffic = &v1alpha1.Traffic{OtherCallers: v1alpha1.OtherCallersShared}
			in.Backends[0].Revision, in.Backends[0].Seen = "wb", "wb"
			want := Effect{Kind: EffectPin, Name: "web", Revision: "s1", Why: whyPinned}
			if d := Decide(in); !slices.Contains(d.Effects, want) {
				t.Errorf("the Service stays at revision wb: effects %v", d.Effects)
			}
		})
	}
}
