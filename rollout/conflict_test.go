package rollout

import (
	"context"
	"strings"
	"testing"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

type alwaysConflicts struct{ Workload }

func (alwaysConflicts) Apply(context.Context, workload.Basis, decide.Effect) error { return conflict() }

func TestConflictIsOnlyRetried(t *testing.T) {
	s := newFixture(t, newRollout(progressing))
	effect := decide.Effect{Kind: decide.EffectFenceCanary}
	s.decisions, s.Workload = []decide.Decision{{Effects: []decide.Effect{effect}}}, alwaysConflicts{s.Workload}
	if result, err := s.reconcile(); err != nil || result.IsZero() {
		t.Errorf("got %+v and %v, want another attempt without an error", result, err)
	}
	if log := strings.Join(s.log, "\n"); strings.Contains(log, "Warning") {
		t.Errorf("there is a Warning:\n%s", log)
	}
	if m := s.inputs[len(s.inputs)-1].Memory; m != m.WithConflict(effect) {
		t.Errorf("the core takes the conflict for a failure: %+v", m)
	}
}
