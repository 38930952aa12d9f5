package evaluate

import (
	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// mostSuccesses is the part of the stable version's share of successes that ends a warm-up step.
const mostSuccesses = 2.0 / 3

// awaitSuccesses extends a warm-up step until two scrapes have shown mostly successes, because the next step may give
// the canary ten times the traffic. The wait ends when a broken version would have failed.
func (e *evaluation) awaitSuccesses() evidence.Wait {
	m, r, since := e.comparison.measure, &e.request, e.stepStart()
	if !r.IsWarmUpStep || r.IsRevert || r.IsUnexposed || r.IsAlone() || m.Kind() != judge.Errors {
		return evidence.Wait{}
	}
	canary, stable, ok, _ := e.versions() // checkTotal reports the error.
	if !ok {
		return evidence.Wait{}
	}
	share := func(version tally.Counted) float64 {
		failed, _ := version.Of(0).Since(since)
		served := m.successes(version, since)
		return served / max(1, served+failed+refusalsOf(version, since).all.Bad)
	}
	interval := tally.StepFor(max(canary.Interval, stable.Interval))
	_, earlier := canary.Of(0).Until(canary.Newest.Add(judge.WindowStep - interval)).Since(since)
	if earlier > 0 && share(canary) > mostSuccesses*share(stable) {
		return evidence.Wait{}
	}
	return evidence.Wait{Until: since.Add(faultWait + 4*interval), For: "two scrapes in which most requests succeed"}
}
