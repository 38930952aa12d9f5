package feed

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/tally"
)

// MaxPastPods and MaxPods limit how many stable pods are read for the time before and during the release,
// respectively. More pods would add little information.
const (
	MaxPastPods = 10
	MaxPods     = 20
)

// maxAllPods limits the pods that are read when their sum matters.
const maxAllPods = 500

// Request is a metrics.Request as one source sees it.
type Request struct {
	metrics.Request
	// Delay is the delay of the source, by which the request has been set back.
	Delay time.Duration
	// IsPartialPast is true if StablePods are only some of those that ran before the release.
	IsPartialPast bool
	// NeedsAllPods is true if up to maxAllPods stable pods are counted, instead of MaxPods.
	NeedsAllPods bool
	Extent       Extent
}

// sampleSize returns how many owners are read for m, if full is the usual number. Services are no sample.
func (r *Request) sampleSize(m tally.Measure, sel tally.VersionSelector, full int) int {
	switch {
	case r.Extent == Full, r.Extent == FewerPods && len(m.Bounds) == 0, sel.Shared():
		return full
	case r.Extent == FewerPods:
		return 3
	case sel.Version == tally.Canary:
		return 2 // The failure of one may be that of its node.
	}
	return 1
}

// IsReplaced reports whether the stable version does not run any more.
func (r *Request) IsReplaced() bool { return !r.StableUntil.IsZero() }

// IsAlone reports whether the stable version is known to have no traffic in this step.
func (r *Request) IsAlone() bool { return r.IsReplaced() || r.AllTraffic && !r.StepStart.IsZero() }

// IsRolling reports whether a rolling update is replacing the stable pods.
func (r *Request) IsRolling() bool { return !r.RollingSince.IsZero() }

// KeepsNames reports whether pods keep their names across versions.
func (r *Request) KeepsNames() bool { return !r.UpdatedAfter.IsZero() }

// PastEnd returns the last time at which the stable version ran alone.
func (r *Request) PastEnd() time.Time { return cmp.Or(r.StableUntil, r.Start) }

// Selector returns the pods or Services that identify a version in m.
func (r *Request) Selector(m tally.Measure, of tally.Version) tally.VersionSelector {
	p := tally.VersionSelector{Owners: metrics.Owners{Namespace: r.Namespace}, Names: r.StablePods, Version: of}
	if m.By != nil {
		p.Owners = metrics.ServiceOwners(m.By, r.Namespace, nil)
		p.Names, p.Others = r.StableServices, r.CanaryServices
		if len(m.By.Canary) > 0 {
			p.Names, p.Others = m.By.Stable, m.By.Canary
		}
	}
	switch {
	case m.By != nil && r.IsReplaced():
		p.Others = nil
	case of == tally.Canary && m.By != nil:
		p.Names, p.Others = p.Others, p.Names
	case of == tally.Canary:
		p.Names, p.Reused, p.Aliases = r.CanaryPods, r.KeepsNames(), r.serviceAliases()
	}
	return p
}

// Canary selects the canary's owners that are counted.
func (r *Request) Canary(m tally.Measure) tally.VersionSelector {
	sel := r.Selector(m, tally.Canary)
	if len(m.Bounds) > 0 || r.Extent == ErrorsOnly {
		sel = sel.Some(r.sampleSize(m, sel, MaxPods)) // Histograms are large, and a subset of the pods is enough.
	}
	return sel
}

// Stable selects the stable version's owners that are counted.
func (r *Request) Stable(m tally.Measure) tally.VersionSelector {
	sel := r.Selector(m, tally.Stable)
	if r.NeedsAllPods {
		return sel.Some(maxAllPods)
	}
	return sel.Some(r.sampleSize(m, sel, MaxPods))
}

// Past selects the pods that show how the stable version did. Those include updated pods that keep
// their names, so that a shard that was always worse than the others does not fail every release.
func (r *Request) Past(m tally.Measure) tally.VersionSelector {
	sel := r.Selector(m, tally.Stable)
	sel.Chosen = r.IsPartialPast // The past of all pods stays in the cache.
	if r.KeepsNames() && !r.IsReplaced() {
		first := tally.Some(r.CanaryPods, MaxPastPods/2)
		sel.Names = slices.Concat(first, sel.Names, r.CanaryPods[len(first):])
	}
	return sel
}

// pods selects the pods of a version.
func (r *Request) pods(of tally.Version) tally.VersionSelector {
	return r.Selector(tally.Measure{}, of)
}

// ownersOf returns at most the given number of the selected owners.
func ownersOf(sel tally.VersionSelector, most int) metrics.Owners {
	sel.Owners.Names = tally.Some(sel.Names, most)
	return sel.Owners
}

// readSome returns the result of read for as many of the selected pods as fit into one part, and at least one.
func readSome[T any](ctx context.Context, r *Request, sel tally.VersionSelector, read func(metrics.Owners) (T, error)) (T, error) {
	for owners := ownersOf(sel, r.sampleSize(tally.Measure{}, sel, MaxPastPods)); ; owners.Names = owners.Names[:max(1, len(owners.Names)/3)] {
		allowance.Next(ctx, !sel.Shared() && len(owners.Names) > 1)
		if value, err := read(owners); !errors.Is(err, allowance.ErrSplit) {
			return value, err
		}
	}
}

// workload selects all current and former pods of the workload.
func (r *Request) workload() metrics.Owners {
	return metrics.Owners{Namespace: r.Namespace, Workload: r.Workload, WorkloadKind: r.WorkloadKind}
}

// serviceAliases maps each canary Service to the stable Service, if that selects the canary's pods too.
func (r *Request) serviceAliases() map[string]string {
	if !r.IsRolling() {
		return nil
	}
	aliases := map[string]string{}
	for i := range min(len(r.StableServices), len(r.CanaryServices)) {
		aliases[r.CanaryServices[i]] = r.StableServices[i]
	}
	return aliases
}
