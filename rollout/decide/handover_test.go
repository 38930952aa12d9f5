package decide

import (
	"testing"
	"time"
)

// TestHandoverOnCaches checks that a handover waits on cached reads but never acts on them. It causes
// many watch events, and live reads are expensive.
func TestHandoverOnCaches(t *testing.T) {
	cases := map[string]struct {
		reason string
		change func(*Input)
		live   bool
	}{
		"Waits": {
			reason: "Weir waits until the workload's controller has observed the unpause.",
			change: func(*Input) {},
		},
		"Adopts": {
			reason: "Adoption needs live reads.",
			change: func(in *Input) { in.Target.ActsPaused = false },
			live:   true,
		},
		"NoCanary": {
			reason: "The caches omit empty ReplicaSets, so an uncached canary may still exist.",
			change: func(in *Input) { in.Sets = in.Sets[:1] },
			live:   true,
		},
		"Ends": {
			reason: "The end of a release is recorded on live reads.",
			change: func(in *Input) {
				in.Target.Vetoed, in.Target.ActsPaused = false, false
				in.Sets = in.Sets[1:]
				in.Sets[0].Owner, in.Sets[0].Labelled = OwnerTarget, true
			},
			live: true,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			in := handover(time.Second)
			if shown := Decide(in).Status; shown != nil {
				in.Rollout.Status = *shown // The informational fields are up to date.
			}
			in.Fresh = false
			c.change(&in)
			d := Decide(in)
			if d.ReadLive != c.live || d.Status != nil || len(d.Effects) > 0 {
				t.Errorf("%s It reads live: %t, records: %t, and does %v", c.reason, d.ReadLive, d.Status != nil, d.Effects)
			}
		})
	}
}

// TestHandoverIsOneWait checks that a handover causes one status update, however long its parts take.
func TestHandoverIsOneWait(t *testing.T) {
	in := handover(time.Minute)
	first := Decide(in)
	if first.Waiting.Reason != WaitHandOver || first.Status == nil {
		t.Fatalf("a handover of a minute is not shown: %+v", first.Waiting)
	}
	in.Rollout.Status = *first.Status
	in.Target.ActsPaused = false
	second := Decide(in)
	if second.Waiting.Message == first.Waiting.Message {
		t.Fatalf("the handover does not go on: %+v", second.Waiting)
	}
	if second.Status != nil {
		t.Errorf("the next part of the handover is recorded by itself, waiting for %q", second.Status.WaitingFor)
	}
}
