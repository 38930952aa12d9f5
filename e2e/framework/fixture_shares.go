package framework

import (
	"context"
	"time"

	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// Settle is the delay before a sample starts. It excludes requests that were in flight when a weight
// changed. It is longer behind Traefik.
var Settle = 500 * time.Millisecond

// Deviations is how many standard deviations a share may differ from its weight.
const Deviations = 4

// Sample lets all loads run for a length of time, and returns that period.
func (f *Fixture) Sample(length time.Duration) (from, to time.Time) {
	f.T.Helper()
	from = time.Now().Add(Settle)
	to = from.Add(length)
	f.awaitLoads(to)
	return from, to
}

// awaitLoads waits until the log of every load reaches a time.
func (f *Fixture) awaitLoads(at time.Time) {
	f.T.Helper()
	ctx, cancel := context.WithDeadline(f.T.Context(), at.Add(f.Timeout))
	defer cancel()
	for _, l := range f.Loads {
		f.Must(l.Until(ctx, at))
	}
}

// AwaitAnswer waits until a version answers a request of a load that was due after a time, and
// returns the time of the answer.
func (f *Fixture) AwaitAnswer(name, version string, since time.Time) time.Time {
	f.T.Helper()
	first, err := f.Loads[name].AwaitAnswer(f.T.Context(), version, since, f.Timeout)
	f.Must(err)
	return first.At
}

// ShareIs checks the share of a version among the requests of a load that were due in a period.
// A weight of 0 or 1 allows no exception.
func (f *Fixture) ShareIs(name, version string, weight float64, from, to time.Time) {
	f.T.Helper()
	share, of := f.Log(name).DueBetween(from, to).Share(version)
	low, high := weight, weight
	if weight > 0 && weight < 1 {
		low, high = load.ShareBounds(weight, of, Deviations)
	}
	if of == 0 {
		f.T.Errorf("load %s: no request was counted", name)
	} else if share < low || share > high {
		Unsafe(f.T, "load %s: %s answered %.3f of %d requests, want %.3f to %.3f", name, version, share, of, low, high)
	}
}

// NeverServed checks that a version has not answered any request of a load.
func (f *Fixture) NeverServed(name, version string) {
	f.T.Helper()
	if n := f.Log(name).All().Of(version).Total(); n > 0 {
		Unsafe(f.T, "load %s: %s answered %d requests, want none", name, version, n)
	}
}
