package tally

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestPackedEvents(t *testing.T) {
	for _, want := range []events{
		nil,
		{{-3, 1}, {0, 63}, {1, 64}, {100_000, 1 << 24}},
		{{2, 0.1}, {5, 1 << 32}, {6, 1e20}, {7, math.Inf(1)}},
	} {
		if got := (&eventLog{pending: want}).seal().unpack(); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	if got := len((&eventLog{pending: events{{3, 40}, {6, 750}, {9, 40}}}).seal()); got != 5 {
		t.Errorf("three usual events take %d bytes, want 5", got)
	}
}

func TestEventLogTakesLateEventsAndForgetsOldOnes(t *testing.T) {
	l := &eventLog{pending: events{{3, 1}, {200, 2}}}
	early := l.seal()
	l.pending = events{{190, 4}, {200, 8}}
	if got, want := l.seal().unpack(), (events{{3, 1}, {190, 4}, {200, 10}}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	l.keep(time.Minute)
	if got, want := l.seal().unpack(), (events{{190, 4}, {200, 10}}); !slices.Equal(got, want) {
		t.Errorf("for the last minute: got %v, want %v", got, want)
	}
	if got, want := early.unpack(), (events{{3, 1}, {200, 2}}); !slices.Equal(got, want) {
		t.Errorf("an earlier snapshot has changed to %v, want %v", got, want)
	}
}
