package sim

import (
	"strings"
	"testing"
)

// TestWriteBudget checks that a release stays within its budget of status updates and effects. Events do
// not count.
func TestWriteBudget(t *testing.T) {
	cases := map[string]struct {
		settings string
		most     int
		reason   string
	}{
		"NativeWithoutWaits": {"replicas=10 steps=pods=1,pods=4,pods=100%", 14, "three steps of distinct sizes that wait for nothing"},
		"RouteWithoutWaits":  {"routes=1 replicas=10 steps=10,50,100", 24, "three steps of distinct sizes that wait for nothing"},
		"NativeEachWaits":    {"replicas=10 steps=pods=1:hold=1m,pods=4:hold=1m,pods=100%:hold=1m", 17, "one more status update for each step, when its clock begins"},
		"RouteEachWaits":     {"routes=1 replicas=10 steps=10:hold=1m,50:hold=1m,100:hold=1m", 27, "one more status update for each step, when its clock begins"},
		"HoldPaused":         {"routes=1 replicas=10 steps=10,50,100 hold=Paused", 25, "the pause between releases, and its generation"},
		"TwoRoutes":          {"routes=2 replicas=10 steps=10,50,100", 28, "one more write per weight increase, and one to restore the route"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			_, env, err := runTranscript("env "+c.settings+"\nsync\n", None)
			if err != nil {
				t.Fatal(err)
			}
			before := env.ledger.writes
			env.deploy(2, "alice")
			env.Settle(env)
			if len(env.Violations) > 0 {
				t.Fatal(env.Violations)
			}
			if n := env.ledger.writes - before; n > c.most || env.ledger.promoted != 1 {
				t.Errorf("%d writes and %d promotions, at most %d writes: %s", n, env.ledger.promoted, c.most, c.reason)
			} else {
				t.Logf("%d writes", n)
			}
		})
	}
}

func TestGoodReleaseHasNoWarning(t *testing.T) {
	for _, settings := range []string{
		"", "routes=1", "routes=1 hold=Paused", "service=yes", "routes=1 capacity=Replace", "capacity=Replace surge=0 unavailable=1",
	} {
		out, _, err := runTranscript("env replicas=4 "+settings+"\nsync\ndeploy B\nsettle\n----\n", None)
		if err != nil || !strings.Contains(out, "event Normal Promoted") || strings.Contains(out, "event Warning") || strings.Contains(out, "[Held") {
			t.Errorf("%s: %v\n%s", settings, err, out)
		}
	}
}
