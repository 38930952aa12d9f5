package main

import (
	"strings"
	"testing"
	"time"
)

// testSeed is far from the seeds of the published figures.
const testSeed = 1_000_000

// runBothWays returns the outcomes of the evaluator, and checks that the monitor alone has the same.
func runBothWays(t *testing.T, c cell) []outcome {
	t.Helper()
	c.judges = append(c.judges, monitor{neighborSteps()})
	runs := c.runAll()
	for i, want := range runs[0] {
		got := runs[1][i]
		if got.rollback != want.rollback || got.promotion != want.promotion || got.notice != want.notice || (got.falseNotice == "") != (want.falseNotice == "") {
			t.Errorf("%s, seed %d: the monitor has %+v, and the evaluator %+v", c.Name, c.seed+i, got, want)
		}
	}
	return runs[0]
}

// TestGoodNeighbors checks that good versions are promoted on time in all noise, with few queries.
func TestGoodNeighbors(t *testing.T) {
	for i, c := range goodNeighborCells(weir{steps: neighborSteps()}, 1) {
		c.seed = testSeed + i*c.runs
		for _, o := range runBothWays(t, c) {
			if want := time.Duration(len(defaultWeights)) * neighborStep; o.promotion != want {
				t.Errorf("%s: promoted after %s, want %s: %s", c.Name, o.promotion, want, o.verdict)
			}
			if o.queries < 1 || o.queries > 4 {
				t.Errorf("%s: %d queries in a minute, want 1 to 4", c.Name, o.queries)
			}
			if (o.notice > 0) != (c.Name == coldCache) {
				t.Errorf("%s: notice after %s, want one only for a cold cache", c.Name, o.notice)
			}
		}
	}
}

// TestChangedNeighbors checks that harm causes a rollback, and a mere difference a notice.
func TestChangedNeighbors(t *testing.T) {
	rolledBack := func(o outcome) bool {
		return o.rollback > neighborStep && strings.Contains(o.verdict, neighborName(0))
	}
	ends := map[string]func(outcome) bool{
		moreCalls: func(o outcome) bool {
			return o.promotion > 0 && o.notice > neighborStep && o.notice <= neighborStep+3*time.Minute
		},
		failingCalls: rolledBack,
		flood:        rolledBack,
	}
	for _, c := range changedNeighborCells(weir{steps: neighborSteps()}, 1) {
		c.seed = testSeed
		for _, o := range runBothWays(t, c) {
			if end := ends[c.Name]; end != nil && !end(o) {
				t.Errorf("%s: got %+v", c.Name, o)
			}
		}
	}
}

// TestNeighborTarget checks that the target needs an upper confidence bound below 1%.
func TestNeighborTarget(t *testing.T) {
	runs := findCell(210, "neighbors/poisson").runs
	for rolledBack, want := range map[Share]bool{share(19, runs): true, share(20, runs): false, share(0, 210): false} {
		f := Figures{Rows: []Row{{Group: string(groupNeighbors), Judge: monitorName, Good: true, RolledBack: rolledBack, Neighbors: &NeighborFigures{}}}}
		if got := f.targets()[0]; got.Kept != want {
			t.Errorf("got %+v, want Kept to be %t", got, want)
		}
	}
}
