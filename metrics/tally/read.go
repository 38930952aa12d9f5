package tally

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
)

const (
	// overlap is how far before the newest sample a read begins at least, because a new series may be that late.
	overlap = 15 * time.Second
	// rereadInterval keeps a read of all unsettled samples within histogramPortion.
	rereadInterval = 4 * time.Minute
)

// CounterQuery reads the counters of a set of owners, one limited time range at a time.
type CounterQuery struct {
	// BeforePart, if set, is called before each part is read. Its error ends the read.
	BeforePart func() error

	portion time.Duration
	// isOfPods is true if owners can be read separately.
	isOfPods bool
	read     func(ctx context.Context, owners []string, from, to time.Time) (counters, error)
}

// Count reads new samples and returns the counts up to now. Progress is kept on error. Samples that are
// read again are not counted twice.
func (h *History) Count(ctx context.Context, query CounterQuery, owners []string, now time.Time) (Counted, error) {
	if err := h.readNewOwners(ctx, query, owners, now); err != nil {
		return Counted{}, err
	}
	if IsCurrent(h.readAt, now, h.MaxAge, h.fresh.Interval) {
		return h.Counted(), nil
	}
	if from := h.Cursor(now); from.After(h.Until) {
		isLate := false
		err := h.recent.read(ctx, query, owners, from, now, func(c counters, _ time.Time) {
			if isLate = isLate || h.hasLateSeries(c, from); !isLate {
				h.add(c)
			}
		})
		if err != nil {
			return Counted{}, err
		}
		if !isLate {
			h.readAt = now
			return h.Counted(), nil
		}
	}
	err := h.chunks.read(ctx, query, owners, h.Until, now, func(c counters, end time.Time) {
		h.add(c)
		h.pack()
		// A long release may take several evaluations to read, so each chunk counts.
		h.Until = Later(h.Until, Earlier(end, settledAt(Later(h.fresh.Newest, h.Heard), now)))
	})
	if err != nil {
		return Counted{}, err
	}
	h.readAt, h.recent = now, chunks{} // A gap may have shrunk its parts.
	return h.Counted(), nil
}

// IsRecent reports whether h lacks at most one scrape of the owners, and its samples are not about to be stale.
func (h *History) IsRecent(owners []string, now time.Time) bool {
	f := h.fresh
	return !now.Before(h.readAt) && now.Sub(h.readAt) < min(3*f.Interval/2, minStale) && now.Sub(f.Newest) < 5*f.Interval/2 &&
		!slices.ContainsFunc(owners, func(owner string) bool { return h.born[owner].IsZero() })
}

// readNewOwners reads the samples of new owners that other reads would not cover.
func (h *History) readNewOwners(ctx context.Context, query CounterQuery, owners []string, now time.Time) error {
	unknown, to := slices.DeleteFunc(slices.Clone(owners), func(owner string) bool { return h.listed[owner] }), now
	if h.readAt.IsZero() {
		to = h.Until
	}
	// Owners are listed soon after they start, so a new owner has only recent samples.
	if err := h.chunks.read(ctx, query, unknown, Later(h.earliest, h.Until.Add(-Portion)), to, func(c counters, _ time.Time) { h.add(c) }); err != nil {
		return err
	}
	for _, owner := range unknown {
		h.listed[owner] = true
	}
	return nil
}

// IsCurrent reports whether a read is younger than maxAge, and than a third of the scrape interval.
func IsCurrent(readAt, now time.Time, maxAge, interval time.Duration) bool {
	const ifUnknown = 2 * time.Second
	return !now.Before(readAt) && now.Sub(readAt) < min(maxAge, cmp.Or(interval/3, ifUnknown))
}

// Cursor returns the time after which Count reads. That is just before the oldest of the last samples of all series,
// so a series that lags loses nothing. Series that are unknown because all their samples are late are found once in
// each rereadInterval, by reading everything since Until.
func (h *History) Cursor(now time.Time) time.Time {
	newest := Later(h.fresh.Newest, h.Heard)
	// Both versions reread at the same time.
	isDue := h.readAt.IsZero() || now.Sub(h.start)/rereadInterval != h.readAt.Sub(h.start)/rereadInterval
	// Until cannot follow while no sample is known, as in the first read of idle owners.
	if isDue || newest.IsZero() || settledAt(newest, now).Sub(h.Until) > 2*rereadInterval {
		return h.Until
	}
	from, ended := Earlier(newest, h.readAt).Add(-overlap).UnixNano(), settledAt(newest, now).UnixNano()
	for _, t := range h.series {
		if t.at > ended {
			from = min(from, t.at)
		}
	}
	return Later(h.Until, h.timeOf(from))
}

// hasLateSeries reports whether a read that began at from has found a new series that may have earlier samples.
func (h *History) hasLateSeries(c counters, from time.Time) bool {
	limit := Earlier(h.readAt, from.Add(h.fresh.Interval))
	hasLate := func(series []metrics.Series, isTotal bool) bool {
		a := &answer{series: series, isTotal: isTotal}
		for n, s := range series {
			if len(s.Samples) == 0 || s.Samples[0].Time.After(limit) {
				continue
			}
			if key, _ := h.find(a, n); h.series[key] == nil {
				return true
			}
		}
		return false
	}
	return hasLate(c.total, true) || len(c.measure.Bounds) == 0 && hasLate(c.bad[0], false)
}

// TooLarge reports whether err means that a query exceeded a size limit.
func TooLarge(err error) bool { return metrics.AnswerTooLarge.Describes(err) }

// settledAt returns the time up to which all samples have arrived. It is relative to the server's newest
// sample, to allow for ingestion delay, but at most longestLag before now.
func settledAt(newest, now time.Time) time.Time {
	if newest.After(now) {
		newest = now
	}
	return Later(newest.Add(-Settled), now.Add(-longestLag))
}
