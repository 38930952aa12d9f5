package tally

import (
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
)

// shareOverlap is how late a sample of the share may arrive. After that, its requests count with the next one.
const shareOverlap = 30 * time.Second

// Share counts the requests that the Services of both versions serve. Counting begins at each proxy's first scrape,
// to exclude requests that were routed with an earlier weight. The zero value is ready to use.
type Share struct {
	// start is the beginning of the first read, and until the time up to which all samples have been read.
	start, until time.Time
	chunks       chunks
	targets      map[Target]time.Time
	series       map[uint64]judge.Counter
	// logs has the canary's requests as the bad events.
	logs eventLogs
}

// Count reads the new samples, and returns the requests after from. That must not decrease between calls.
func (s *Share) Count(ctx context.Context, read func(from, to time.Time) ([]metrics.Series, error), canary []string, from, now time.Time) (ofCanary, total float64, err error) {
	if s.series == nil || s.until.Before(from) {
		*s = Share{start: from, until: from, targets: map[Target]time.Time{}, series: map[uint64]judge.Counter{}, logs: eventLogs{}}
	}
	query := CounterQuery{portion: Portion, read: func(_ context.Context, _ []string, from, to time.Time) (counters, error) {
		series, err := read(from, to)
		return counters{total: series}, err
	}}
	err = s.chunks.read(ctx, query, []string{"both versions"}, s.until, now, func(c counters, end time.Time) {
		s.add(c.total, canary)
		s.until = Later(s.until, Later(Newest(c.total).Add(-shareOverlap), Earlier(end, now.Add(-Settled))))
	})
	logs := s.logs.seal(now.Sub(from))
	ofCanary, total = windowsOf(s.start, logs[podKey{counted: badKey}].unpack(), logs[podKey{counted: totalKey}].unpack()).Since(from)
	return ofCanary, total, err
}

func (s *Share) add(series []metrics.Series, canary []string) {
	for target, first := range FirstScrapes(series, s.start) {
		s.targets[target] = Earlier(s.targets[target], first)
	}
	for _, one := range series {
		isCanary := slices.Contains(canary, one.Owner)
		key, _ := seriesKeys(one.Labels, isCanary)
		counter := s.series[key]
		increases := counter.Increases(Samples(one), s.targets[ScrapedFrom(one)], judge.Zero)
		s.series[key] = counter
		if s.logs.add(podKey{counted: totalKey}, s.start, increases); isCanary {
			s.logs.add(podKey{counted: badKey}, s.start, increases)
		}
	}
}

// Size estimates the bytes that s holds.
func (s *Share) Size() int64 {
	const seriesBytes, targetBytes = 80, 200
	return int64(seriesBytes*len(s.series) + targetBytes*len(s.targets) + s.logs.size())
}
