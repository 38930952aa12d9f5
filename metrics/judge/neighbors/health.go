package neighbors

import (
	"slices"

	"github.com/weir-dev/weir/metrics/judge"
)

// The stable pods do worse if badPeriods of the last recentPeriods were bad. A period is as many windows as
// it takes to count judge.MinTotal events.
const badPeriods, recentPeriods = 2, 4

// Harm describes how the stable pods do worse than before the release.
type Harm struct {
	// IsServed is true if the counts are the pods' own requests, and false for their calls to the neighbor.
	IsServed bool
	// IsSlow is true if they take longer, and false if more of them fail.
	IsSlow      bool
	Now, Before Counts
}

// health compares the stable pods' calls or requests with their past.
type health struct {
	before Counts
	// slow and failing are the mean duration and the share of failures up to which a period is normal.
	slow, failing float64
	// hasLongTail is true if a period of the past was slow. Two slow periods may then be chance.
	hasLongTail bool
	pending     Counts
	// recent holds the latest periods, newest first.
	recent [recentPeriods]Counts
}

func newHealth(past []Counts) health {
	var h health
	means, shares := make([]float64, 0, len(past)), make([]float64, 0, len(past))
	for _, c := range past {
		if h.before = h.before.Plus(c); h.add(c) {
			means, shares = append(means, h.recent[0].Mean()), append(shares, h.recent[0].Failed/h.recent[0].Total)
		}
	}
	mean := h.before.Mean()
	slow := max(2*mean, mean+minSeconds)
	hasLongTail := len(means) > 0 && slices.Max(means) > slow
	return health{before: h.before, hasLongTail: hasLongTail, slow: aboveMost(slow, means), failing: aboveMost(0, shares)}
}

// aboveMost returns limit, increased so that only 2% of the values exceed it. Long tails and bursts are no harm
// if they were common before the release.
func aboveMost(limit float64, values []float64) float64 {
	const quantile = 0.98
	rare := len(values) - 1 - int(quantile*float64(len(values)))
	if values = slices.DeleteFunc(values, func(v float64) bool { return v <= limit }); len(values) <= max(0, rare) {
		return limit
	}
	slices.Sort(values)
	return values[len(values)-1-rare]
}

// add processes a window and reports whether it ends a period.
func (h *health) add(c Counts) bool {
	if h.pending = h.pending.Plus(c); h.pending.Total < judge.MinTotal {
		return false
	}
	copy(h.recent[1:], h.recent[:])
	h.recent[0], h.pending = h.pending, Counts{}
	return true
}

func (h *health) isFailing(c Counts) bool {
	return c.Failed > h.failing*c.Total && judge.Counts{Bad: c.Failed, Total: c.Total}.IsUnusual(h.before.Failed/h.before.Total)
}

// harm returns how the pods do worse now, or nil.
func (h *health) harm(isServed bool) *Harm {
	if h.before.Total < judge.MinTotal {
		return nil
	}
	var failing, slow Counts
	bad := 0
	for _, c := range h.recent {
		switch {
		case h.isFailing(c):
			failing, bad = failing.Plus(c), bad+1
		case c.Mean() > h.slow:
			slow, bad = slow.Plus(c), bad+1
		}
	}
	switch {
	case bad < badPeriods, bad == badPeriods && slow.Total > 0 && h.hasLongTail:
		return nil
	case failing.Total > 0:
		return &Harm{IsServed: isServed, Now: failing, Before: h.before}
	}
	return &Harm{IsServed: isServed, IsSlow: true, Now: slow, Before: h.before}
}
