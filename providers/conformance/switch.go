package conformance

import (
	"context"
	"errors"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
)

// Position says which versions a Switch sends traffic to.
type Position string

// The positions of a Switch.
const (
	Stable Position = "stable"
	Both   Position = "both"
	Canary Position = "canary"
)

// Move moves a Switch from one position to the next, with a client of Weir's user.
type Move func(c client.Client, from, to Position) error

// Switch is a provider with positions instead of rules and weights, such as the selector of a
// Service. It starts at Stable, and both versions have pods.
type Switch struct {
	// Weir is a client of Weir's own user, User one of somebody else.
	Weir, User client.WithWatch
	// Manifest is the object as its user keeps it in Git. Stored is the object before the release.
	Manifest, Stored *unstructured.Unstructured
	// Decide records a new decision and returns a Move that acts on it.
	Decide func(*testing.T) Move
	// Await waits until the provider and the data plane both show a position.
	Await func(*testing.T, Position)
	// Restore reverts the object to what the user wrote.
	Restore func(*testing.T)
}

// RunSwitch checks every part of the contract that is not about rules or weights.
func RunSwitch(t *testing.T, s Switch) {
	t.Helper()
	// The tests share one object, and each leaves it at Stable.
	for _, test := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"CrashAnywhere", s.testCrashAnywhere}, {"ConfirmAndFencing", s.testConfirmAndFencing},
		{"DeposedLeader", s.testDeposedLeader}, {"OvertakenWrite", s.testOvertakenWrite},
		{"UserEdits", s.testUserEdits}, {"UnderGitOps", s.testUnderGitOps}, {"Restore", s.testRestore},
	} {
		if !t.Run(test.name, test.run) {
			return
		}
	}
}

// roundTrip lists the moves to the canary and back.
var roundTrip = []struct{ from, to Position }{{Stable, Both}, {Both, Canary}, {Canary, Both}, {Both, Stable}}

// testCrashAnywhere checks that one write completes a move, and that a retry writes nothing.
func (s Switch) testCrashAnywhere(t *testing.T) {
	for _, step := range roundTrip {
		move := s.Decide(t)
		weir, _ := crashing(s.Weir)
		if err := move(weir, step.from, step.to); !errors.Is(err, errCrash) {
			t.Fatalf("%v: error is %v, want a crash after the write", step, err)
		}
		s.Await(t, step.to)
		weir, writes := crashing(s.Weir)
		if err := move(weir, step.from, step.to); err != nil || *writes > 0 {
			t.Errorf("%v again: %d writes, error %v", step, *writes, err)
		}
	}
}

// testConfirmAndFencing checks that an outdated decision moves nothing, both before and after the newer
// token is written.
func (s Switch) testConfirmAndFencing(t *testing.T) {
	old := s.Decide(t)
	s.Decide(t)
	if err := old(s.Weir, Stable, Both); err == nil {
		t.Error("a move without a confirmation succeeded")
	}
	s.Await(t, Stable)
	s.move(t, Stable, Stable)
	if err := old(s.Weir, Stable, Both); !errors.Is(err, providers.ErrFenced) {
		t.Errorf("a move with an older token: error is %v, want ErrFenced", err)
	}
	s.Await(t, Stable)
}

// testDeposedLeader checks that the current leader wins against former leaders that keep exposing the canary.
func (s Switch) testDeposedLeader(t *testing.T) {
	old := s.Decide(t)
	var leaders sync.WaitGroup
	for range 4 {
		leaders.Go(func() {
			for range 10 {
				_ = old(s.Weir, Stable, Both) // Conflicts and fences are expected.
			}
		})
	}
	s.move(t, Both, Stable)
	leaders.Wait()
	s.Await(t, Stable)
}

// testOvertakenWrite checks that a move fails if a newer decision comes between its read and its write.
func (s Switch) testOvertakenWrite(t *testing.T) {
	if err := s.Decide(t)(overtaken(s.Weir, func() { s.move(t, Stable, Stable) }), Stable, Both); err == nil {
		t.Error("a move that was overtaken succeeded")
	}
	s.Await(t, Stable)
}

// testUserEdits checks that an edit keeps the position, and a move keeps the edit.
func (s Switch) testUserEdits(t *testing.T) {
	s.move(t, Stable, Both)
	edited := s.get(t)
	labels := edited.GetLabels()
	labels["team"] = "shop"
	edited.SetLabels(labels)
	must(t, s.User.Update(t.Context(), edited))
	s.Await(t, Both)
	s.move(t, Both, Stable)
	if s.get(t).GetLabels()["team"] != "shop" {
		t.Error("a move undid the user's edit")
	}
}

// testUnderGitOps checks that every position survives while tools reapply the manifest.
func (s Switch) testUnderGitOps(t *testing.T) {
	tools := StartGitOps(t, s.User, s.Manifest)
	for _, step := range roundTrip {
		s.move(t, step.from, step.to)
		tools.Round(t)
		s.Await(t, step.to)
	}
}

// testRestore checks that the object ends up as the user wrote it.
func (s Switch) testRestore(t *testing.T) {
	s.move(t, Stable, Both)
	s.Restore(t)
	mustBe(t, s.Stored, s.get(t))
}

// move makes a new decision and retries the move until it succeeds.
func (s Switch) move(t *testing.T, from, to Position) {
	t.Helper()
	move := s.Decide(t)
	eventually(t, "the move to "+string(to), func(context.Context) error { return move(s.Weir, from, to) })
}

// get reads the object live.
func (s Switch) get(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	live, err := user{s.User}.current(t.Context(), s.Manifest)
	must(t, err)
	return live
}
