package feed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/internal/counters"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/tally"
)

// Usage is the result of a search for the users of a service.
type Usage int

// Values of Usage.
const (
	// Searching means that too little of the past has been read to tell.
	Searching Usage = iota
	Used
	Unused
)

const (
	// UsageTime is the period in which a service must have had users. It spans a weekend.
	UsageTime = 3 * day
	day       = 24 * time.Hour
	// usersPerDay is the rate from which a service has users. A young service also needs fewestUsers in all.
	usersPerDay, fewestUsers = 100, 20
	// firstPeriod is short, because a busy service needs no other.
	firstPeriod = 5 * time.Minute
	// longestPeriod and maxUsageReads limit the raw samples of one query, and the queries with an answer in one evaluation.
	longestPeriod, maxUsageReads = 2 * time.Hour, 6
	// A read of all counters divides its period into jobPoints intervals, so it may be longer.
	longestJobPeriod, jobPoints = 6 * time.Hour, 16
)

// period is a part of the time before a release.
type period struct {
	end time.Time
	// first is the time of its first sample.
	first time.Time
	users float64
}

// usageSearch reads the time before a release backward, until it knows whether the service has users.
type usageSearch struct {
	// periods holds those that have samples.
	periods []period
	// searched is how far back the search has gone, and length is that of the next period.
	searched, length time.Duration
	// limit is the longest period that may be read.
	limit time.Duration
}

// readPeriod returns the users in (from, to], and the time of the first sample, which is zero without any.
type readPeriod func(ctx context.Context, from, to time.Time) (users float64, first time.Time, err error)

// RequestUsage returns whether the service has users, by the requests that e's measure counts. recent is their number
// since the release began.
func (e *Evidence) RequestUsage(recent float64) (Usage, error) {
	m, owners, list := e.measure, e.request.workload(), e.request.Probes
	m.Bounds, m.Slicing = nil, tally.Slicing{}

	if sel := e.request.Selector(m, tally.Stable); sel.Shared() {
		owners, list = sel.Owners, nil // Probes do not pass through a gateway.
		owners.Names = slices.Concat(sel.Names, sel.Others)
	}

	wide := m
	if len(list) > 0 {
		wide.Total = probes.Include(m.Total)
	}

	return e.usage(m.Key(), recent, longestPeriod, func(ctx context.Context, from, to time.Time) (float64, time.Time, error) {
		series, err := wide.Totals(ctx, e.source, owners, from, to)
		if err != nil {
			return 0, time.Time{}, err
		}

		return m.Users(list, series), tally.Oldest(series), nil
	})
}

// JobUsage is like RequestUsage for the work that a Counters metric sees.
func (e *Evidence) JobUsage(config counters.Config, recent float64) (Usage, error) {
	return e.usage(jobsKey(config), recent, longestJobPeriod, func(ctx context.Context, from, to time.Time) (float64, time.Time, error) {
		read, err := e.readCounters(ctx, e.request.workload(), from, to)

		return config.Jobs(read), tally.Oldest(read.Scrapes), err
	})
}

func jobsKey(config counters.Config) string { return fmt.Sprint("jobs", config.Work, config.Ignore) }

// usage continues the search that key identifies. limit is the longest period that read may be given.
func (e *Evidence) usage(key string, recent float64, limit time.Duration, read readPeriod) (Usage, error) {
	return get(e, "usage "+key, func(ctx context.Context) (Usage, error) {
		r := &e.request
		s, entry := lock[usageSearch](e, key)
		defer entry.mutex.Unlock()

		if s.limit == 0 {
			*s = usageSearch{length: firstPeriod, limit: limit}
		}

		most := len(s.periods) + maxUsageReads
		for s.usage(r, recent) == Searching && len(s.periods) < most {
			allowance.Next(ctx, false)
			if err := s.readNext(ctx, r.Start, read); err != nil {
				return Searching, err
			}
		}

		return s.usage(r, recent), nil
	})
}

// readNext reads the period before those that have been searched.
func (s *usageSearch) readNext(ctx context.Context, start time.Time, read readPeriod) error {
	const growth = 4

	end := start.Add(-s.searched)
	length := min(s.length, UsageTime-s.searched)
	users, first, err := read(ctx, end.Add(-length), end)

	switch {
	case tally.TooLarge(err) && length > firstPeriod:
		s.limit = max(firstPeriod, length/growth)
		s.length = s.limit
		return nil
	case tally.TooLarge(err), metrics.BadQuery.Describes(err):
		s.searched = UsageTime // The source will never answer this, so its past ends here.
		return nil
	case err != nil:
		s.length = max(firstPeriod, length/growth) // The query may have timed out.
		return err
	}

	if !first.IsZero() {
		s.periods = append(s.periods, period{end: end, first: first, users: users})
	}
	s.searched += length
	s.length = min(growth*length, s.limit)

	return nil
}

// usage returns the result so far. It covers the days before now, so a release does not wait forever for users who
// have left for good.
func (s *usageSearch) usage(r *Request, recent float64) Usage {
	users, first := recent, r.Start
	for _, p := range s.periods {
		first = tally.Earlier(first, p.first)
		if r.Now.Sub(p.end) < UsageTime {
			users += p.users
		}
	}

	expected := func(span time.Duration) float64 { return usersPerDay * min(span, UsageTime).Hours() / day.Hours() }

	switch {
	case users >= expected(UsageTime):
		return Used
	case s.searched < UsageTime:
		return Searching
	case users >= max(fewestUsers, expected(r.Now.Sub(first))):
		return Used
	default:
		return Unused
	}
}

// jobCount is the latest count of one version's jobs.
type jobCount struct {
	from, to time.Time
	jobs     float64
}

// Jobs returns the work that a version's pods have done between two times. It repeats the query once a minute,
// but not for a canary that has served enough.
func (e *Evidence) Jobs(config counters.Config, of tally.Version, from, to time.Time) (float64, error) {
	key := fmt.Sprint(of, jobsKey(config))

	return get(e, key, func(ctx context.Context) (float64, error) {
		last, entry := lock[jobCount](e, key)
		defer entry.mutex.Unlock()

		isRecent := last.from.Equal(from) && to.Sub(last.to).Abs() < counters.Interval
		hasEnough := of == tally.Canary && last.jobs >= evidence.MinUsers && !to.Before(last.to)
		if isRecent || hasEnough {
			return last.jobs, nil
		}

		pods := ownersOf(e.request.pods(of), MaxPods)
		if len(pods.Names) == 0 || to.Sub(from) < counters.Interval/2 {
			return 0, nil
		}

		read, err := e.readCounters(ctx, pods, from, to)
		if err != nil {
			return 0, err
		}
		*last = jobCount{from: from, to: to, jobs: config.Jobs(read)}

		return last.jobs, nil
	})
}

// readCounters returns all counters of some pods at a few points between two times.
func (e *Evidence) readCounters(ctx context.Context, pods metrics.Owners, from, to time.Time) (metrics.PodCounters, error) {
	source, ok := e.source.(metrics.CounterReader)
	if !ok {
		return metrics.PodCounters{}, errNoCounters
	}

	step := max(time.Second, (to.Sub(from) / jobPoints).Truncate(time.Second))

	return source.AllCounters(ctx, pods, metrics.QueryRange{Start: to.Truncate(time.Second).Add(-jobPoints * step), Step: step, Count: jobPoints + 1})
}
