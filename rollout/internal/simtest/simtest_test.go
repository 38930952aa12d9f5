package simtest

import (
	"fmt"
	"strings"
	"testing"
)

// recorder is a test that keeps its errors instead of failing.
type recorder struct {
	testing.TB
	errors string
}

func (r *recorder) Errorf(format string, args ...any) { r.errors += fmt.Sprintf(format, args...) }

func TestLimits(t *testing.T) {
	for _, tc := range []struct {
		name   string
		limits Limits
		used   int // of 10,000 schedules
		want   string
	}{
		{"at the rate", Limits{"race": 10_000}, 100, ""},
		{"above the rate by chance", Limits{"race": 10_000}, 157, ""},
		{"above the limit", Limits{"race": 10_000}, 158, "more than 157"},
		{"a rare one by chance", Limits{"race": 1}, 2, ""},
		{"never allowed", Limits{"race": 0}, 1, "more than 0"},
		{"without a limit", Limits{}, 1, "has no limit"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			counts := map[string]int{"writes": 1 << 20}
			for range tc.used {
				var e Exemptions
				e.Use("race")
				e.Use("race") // A schedule counts once.
				e.AddTo(counts)
			}
			r := &recorder{TB: t}
			tc.limits.Check(r, counts, 10_000)
			if (r.errors == "") != (tc.want == "") || !strings.Contains(r.errors, tc.want) {
				t.Errorf("errors are %q, want %q", r.errors, tc.want)
			}
		})
	}
}

func TestSeeds(t *testing.T) {
	t.Setenv("WEIR_SIM_SEED", "")
	t.Setenv("WEIR_SIM_SCHEDULES", "")
	if first, n := Seeds(t, 50); first != 1 || n != 50 {
		t.Errorf("by default there are %d schedules from seed %d, want 50 from 1", n, first)
	}
	for _, assignment := range strings.Fields(Replay("./sim", 1<<40, 7))[:2] {
		name, value, _ := strings.Cut(assignment, "=")
		t.Setenv(name, value)
	}
	if first, n := Seeds(t, 50); first != 1<<40 || n != 7 {
		t.Errorf("the replay runs %d schedules from seed %d, want 7 from %d", n, first, uint64(1<<40))
	}
}
