package sim

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

func runScript(t *testing.T, line string) *script {
	t.Helper()
	s := &script{}
	if _, err := faults.RunTranscript(line, s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestHistoryOfKeptPods(t *testing.T) {
	for end, want := range map[string]bool{"expect AAB Held": true, "request Abort; expect AAA RolledBack": false} {
		history := runScript(t, `env {"Hold":true,"Analysis":true}; failing B; apply B; wait 90; `+end).env.live().Status.History
		if len(history) != 1 || strings.Contains(history[0].Message, "kept the updated pods") != want {
			t.Errorf("%s: got %+v", end, history)
		}
	}
}

// TestRefusedRevert checks that a refused revert is retried without status updates.
func TestRefusedRevert(t *testing.T) {
	s := runScript(t, "env {}; apply B; wait 60; request Abort; wait 60; delete KeepStable")
	if !s.stall(decide.EffectRevertTemplate) {
		t.Fatal("the template is not reverted")
	}
	in := s.stopped.observe()
	for range 10 {
		in.Memory = in.Memory.WithFailure(decide.Effect{Kind: decide.EffectRevertTemplate}, errors.New("denied"), in.Now)
		in.Now = in.Now.Add(time.Second)
		if d := decide.Decide(in); d.Status != nil || len(d.Effects) != 1 || d.Effects[0].Kind != decide.EffectRevertTemplate {
			t.Fatalf("got %+v", d)
		}
	}
}
