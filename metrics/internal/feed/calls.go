package feed

import (
	"context"
	"fmt"
	"time"

	"github.com/weir-dev/weir/metrics/internal/calls"
	"github.com/weir-dev/weir/metrics/tally"
)

// Calls returns the calls up to due, which is a result of release.Due. ref identifies the template.
func (e *Evidence) Calls(ref string, release calls.Release, due time.Time) (Tracked[calls.Result], error) {
	if !due.After(release.Start) {
		due = time.Time{}
	}
	return tracking[calls.Result]{
		key: fmt.Sprint(ref, release.Config, release.Counters), due: due, interval: calls.Interval,
		start:      func() tracker[calls.Result] { return callsTracker{calls.New(release)} },
		hasFinding: func(r calls.Result) bool { return r.Failure != nil || len(r.Findings)+len(r.New) > 0 },
	}.get(e)
}

type callsTracker struct{ *calls.Tracker }

func (t callsTracker) read(ctx context.Context, e *Evidence, due time.Time) error {
	return t.Update(ctx, e.source, e.request.callers(), due)
}

// callers returns the pods whose calls are read.
func (r *Request) callers() calls.Pods {
	pods := calls.Pods{
		Past: tally.Some(r.Past(tally.Measure{}).Names, MaxPastPods), Canary: tally.Some(r.CanaryPods, MaxPods),
		Aliases: r.serviceAliases(), AliasedSince: r.RollingSince,
	}
	if !r.IsReplaced() {
		pods.Stable = tally.Some(r.StablePods, MaxPastPods)
	}
	if r.IsAlone() {
		pods.AloneSince = tally.Later(r.Start, r.StepStart)
	}
	return pods
}
