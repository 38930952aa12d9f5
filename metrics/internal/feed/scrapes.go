package feed

import (
	"context"
	"fmt"
	"time"

	"github.com/weir-dev/weir/metrics/internal/diagnose"
	"github.com/weir-dev/weir/metrics/tally"
)

// lastTargets is the latest read of one version's targets.
type lastTargets struct {
	diagnose.Targets
	at time.Time
}

// isHealthy reports whether another query could only confirm that the pods have been scraped lately.
func (t *lastTargets) isHealthy(now time.Time) bool {
	if t.HasFailingJob() || t.MissesPods() {
		return false
	}

	return t.Successes > 1 && now.Sub(t.Newest).Abs() < tally.Grace
}

// RecentTargets returns the scrapes of a version's pods in the last tally.Grace.
func (e *Evidence) RecentTargets(of tally.Version) (diagnose.Targets, error) {
	return get(e, [2]any{"targets", of}, func(ctx context.Context) (diagnose.Targets, error) {
		r := &e.request
		pods := tally.Some(r.pods(of).Names, MaxPods)
		last, entry := lock[lastTargets](e, fmt.Sprint(of))
		defer entry.mutex.Unlock()

		if last.at.Equal(r.Now) { // All metrics of an evaluation share one query.
			return last.Targets, nil
		}
		if of == tally.Canary && last.isHealthy(r.Now) {
			return last.Targets, nil
		}

		targets, err := diagnose.NewLookup(e.source, &r.Request, pods).Targets(ctx, r.Start)
		if err != nil {
			return diagnose.Targets{}, err
		}
		*last = lastTargets{Targets: targets, at: r.Now}

		return targets, nil
	})
}
