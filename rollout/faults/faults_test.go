package faults_test

import (
	"flag"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/weir-dev/weir/rollout/faults"
)

var update = flag.Bool("update", false, "rewrite the outputs in the transcripts")

// cluster is a minimal model. The user requests a number. The controller records the number in the
// status, then writes it to a second object, the light.
type cluster struct {
	*faults.Environment
	owner faults.Versions[owner]
	light faults.Versions[light]
	// unfenced makes the controller ignore the light's fencing token.
	unfenced bool
	// shown is the highest sequence number that was written to the light.
	shown int
}

type owner struct{ wanted, recorded, seq int }

type light struct{ number, token int }

const (
	kindOwner = faults.Owner
	kindLight = faults.Kind(1)
)

func newCluster(seed uint64, unfenced bool) *cluster {
	c := &cluster{Environment: faults.New(seed), unfenced: unfenced}
	c.Faults = faults.Rates{Crash: 20, SplitRead: 100, LostAnswer: 20, Depose: 10, Lag: 5, Skew: 1000}
	c.Begin(func(p *faults.Process) faults.Reconciler { return &reconciler{Process: p, c: c} }, &c.owner, &c.light)
	return c
}

type reconciler struct {
	*faults.Process
	c *cluster
	// number and seq are the recorded number and the sequence number of its status update.
	number, seq int
	at, read    faults.Version
	done        bool
}

func (s *reconciler) Exists(faults.Version) bool { return true }
func (s *reconciler) Reads(faults.Kind) bool     { return true }
func (s *reconciler) More() bool                 { return !s.done }
func (s *reconciler) Finish()                    {}

func (s *reconciler) Decide(bool) faults.Step {
	o := s.c.owner.At(s.View[kindOwner])
	s.number, s.seq, s.at = o.wanted, o.seq, s.View[kindOwner]
	s.done = s.c.light.At(s.View[kindLight]).number == o.wanted
	if o.recorded == o.wanted {
		return faults.Checking
	}
	s.done = false
	return faults.Recording
}

func (s *reconciler) Record() bool {
	if s.c.owner.Head() != s.at {
		return false
	}
	o := s.c.owner.Next()
	o.recorded = s.number
	o.seq++
	s.seq, s.at = o.seq, s.c.owner.Head()
	s.c.Log("%s records %d: %d", s.Term, o.seq, o.recorded)
	return true
}

func (s *reconciler) Check() bool {
	s.read = s.c.light.Head()
	return s.c.unfenced || s.c.light.Live().token <= s.seq && s.c.owner.Head() == s.at
}

func (s *reconciler) Write() bool {
	if !s.c.unfenced && s.c.light.Head() != s.read {
		return false
	}
	*s.c.light.Next() = light{number: s.number, token: s.seq}
	s.c.Log("%s shows %d", s.Term, s.number)
	if s.seq < s.c.shown {
		s.c.Violate("Order", "status update %d is shown after status update %d", s.seq, s.c.shown)
	}
	s.c.shown, s.done = max(s.c.shown, s.seq), true
	return true
}

func (c *cluster) want(n int) {
	c.owner.Next().wanted = n
	c.Log("user: wants %d", n)
}

func (c *cluster) Event() {
	switch n := c.Rand.IntN(10); {
	case n < 5:
		c.StepLeader()
	case n < 7:
		c.AdvanceCache()
	case n < 8:
		c.StepStopped()
	case n < 9:
		c.AdvanceTime()
	default:
		c.want(c.Rand.IntN(4))
	}
}

func (c *cluster) Breathe() bool {
	moved := c.Leader.CatchUp()
	return c.Leader.Step() || moved
}

func (c *cluster) NextTime() time.Time { return time.Time{} }
func (c *cluster) CheckState()         {}
func (c *cluster) Where() string       { return "the only place" }

func (c *cluster) CheckRest() {
	if o := c.owner.Live(); c.light.Live().number != o.wanted {
		c.Violate("End", "the light shows %d, and %d is wanted", c.light.Live().number, o.wanted)
	}
}

func search(unfenced bool) faults.Result {
	return faults.Search(1, 3000, func(seed uint64) faults.Result {
		c := newCluster(seed, unfenced)
		c.RunSchedule(c, 200)
		return faults.Result{Seed: seed, Violations: c.Violations, Counts: map[string]int{"shown": c.shown}}
	})
}

// TestSearch checks that a controller with fencing survives all faults, and that one without fails.
func TestSearch(t *testing.T) {
	if r := search(false); len(r.Violations) > 0 || r.Counts["shown"] == 0 {
		t.Errorf("a fenced controller fails at seed %d, or shows nothing (%d status updates): %v", r.Seed, r.Counts["shown"], r.Violations)
	}
	r := search(true)
	if len(r.Violations) == 0 {
		t.Fatal("no fault makes an unfenced controller fail")
	}
	again := newCluster(r.Seed, true)
	again.RunSchedule(again, 200)
	if len(again.Violations) == 0 || again.Violations[0] != r.Violations[0] {
		t.Errorf("seed %d gives %q, and then %q", r.Seed, r.Violations, again.Violations)
	}
}

// TestShrink checks that a failing schedule is reduced to a few events.
func TestShrink(t *testing.T) {
	const events = 200
	run := func(seed uint64, skip map[int]bool) *cluster {
		c := newCluster(seed, true)
		c.Apart, c.Skip = true, skip
		c.RunSchedule(c, events)
		return c
	}
	seed := uint64(1)
	for len(run(seed, nil).Violations) == 0 {
		seed++
	}
	skip := faults.Shrink(events, func(skip map[int]bool) []string { return run(seed, skip).Violations })
	if left := events - len(skip); left > 20 {
		t.Errorf("%d events are left of %d", left, events)
	}
	original, part := run(seed, nil).Violations, run(seed, skip).Violations
	if len(part) == 0 || part[0][:5] != original[0][:5] {
		t.Errorf("the full schedule violates %q, the shrunk one %q", original, part)
	}
	clean := faults.Shrink(events, func(map[int]bool) []string { return nil })
	if len(clean) != 0 {
		t.Errorf("Shrink skips %d events of a schedule without violations", len(clean))
	}
}

// TestCrashes checks that the final state does not depend on when the leader crashes.
func TestCrashes(t *testing.T) {
	steps := 6
	for first := 0; first <= steps; first++ {
		for second := first; second <= steps; second++ {
			c := newCluster(1, false)
			c.Calm = true
			c.want(3)
			if n := c.SettleWithCrashes(c, first, second); n < 3 || len(c.Violations) > 0 {
				t.Errorf("crashes after %d and %d: %d steps, %v", first, second, n, c.Violations)
			}
		}
	}
}

type script struct{ c *cluster }

func (s *script) News() string { return s.c.Output(false) }

func (s *script) Run(words []string) error {
	switch words[0] {
	case "want":
		n, err := strconv.Atoi(words[1])
		if err != nil {
			return fmt.Errorf("cannot want %q: %w", words[1], err)
		}
		s.c.want(n)
	case "settle":
		s.c.Settle(s.c)
	case "stop": // Stop the leader just before it writes the light.
		if !s.c.Until(s.c, func(p *faults.Process) bool { return p.Next() == faults.Writing }) {
			return fmt.Errorf("the leader never reaches that point")
		}
		stopped := s.c.Leader
		s.c.NewLeader()
		s.c.Settle(s.c)
		stopped.Step()
	default:
		return fmt.Errorf("no such command")
	}
	return nil
}

func TestTranscripts(t *testing.T) {
	faults.CheckTranscripts(t, "testdata", *update, func(text string) (string, []string, error) {
		s := &script{newCluster(1, false)}
		s.c.Calm = true
		s.c.Trace()
		got, err := faults.RunTranscript(text, s)
		return got, s.c.Violations, err
	})
}

func TestTranscriptError(t *testing.T) {
	_, err := faults.RunTranscript("# nothing\nwant x\n", &script{newCluster(1, false)})
	if want := `line 2: "want x": cannot want "x"`; err == nil || err.Error()[:len(want)] != want {
		t.Errorf("got error %v, want %s", err, want)
	}
}

// TestVersions checks that At returns old states, down to the oldest that is still kept.
func TestVersions(t *testing.T) {
	var v faults.Versions[int]
	for i := 1; i <= 20; i++ {
		*v.Next() = i
	}
	for at, want := range map[faults.Version]int{20: 20, 17: 17, 13: 13, 12: 13, 0: 13} {
		if got := *v.At(at); got != want {
			t.Errorf("version %d is %d, want %d", at, got, want)
		}
	}
}
