package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// TestBusyAutoscaler checks B4, and all other invariants, while a workload is scaled more often than its load
// balancer can follow.
func TestBusyAutoscaler(t *testing.T) {
	first, n := simtest.Seeds(t, 300)
	total := simtest.Search(t, first, n, func(seed uint64) faults.Result {
		env := runAutoscaled(seed, false)
		return faults.Result{Seed: seed, Violations: env.Violations}
	})
	if len(total.Violations) > 0 {
		t.Fatalf("%s\nseed %d: %s", runAutoscaled(total.Seed, true).Logged(), total.Seed, total.Violations[0])
	}
}

// runAutoscaled releases a good version while the workload either keeps growing, or goes up and down.
func runAutoscaled(seed uint64, trace bool) *environment {
	const delay, patience = time.Minute, 8 * time.Minute // A promotion has three waits, and its pods may start over.
	rng := rand.New(rand.NewPCG(seed, 0xb4))
	cfg := Config{Replicas: 4, Surge: 1, Unavailable: 1, HistoryLimit: 10, Labelled: true, Hold: v1alpha1.HoldAdmissionPolicy, PinPolicy: true,
		SplitPolicy: true, Deadline: "2m", Lag: delay - tolerance, Steps: parseSteps("50:hold=10s,100:hold=10s"), Validates: seed%32 == 0}
	switch rng.IntN(5) {
	case 0: // No spec.traffic.
	case 1:
		cfg.Switched = true
	case 2:
		cfg.Routes, cfg.Replace = 1, true
	default:
		cfg.Routes, cfg.Unconfirmed = 1, rng.IntN(2) == 0
	}
	env := newEnvironment(seed, cfg)
	if env.Calm = true; trace {
		env.Trace()
	}
	env.Settle(env)
	env.deploy(2, "alice")

	grows, period := rng.IntN(4) == 0, time.Duration(5+rng.IntN(50))*time.Second
	var last v1alpha1.ReleaseStatus
	since, scaleAt, end := env.Now, env.Now.Add(period), env.Now.Add(time.Hour)
	for env.ledger.promoted == 0 && len(env.Violations) == 0 {
		for rounds := 0; rounds < 200 && env.Breathe(); rounds++ {
			env.CheckState()
		}
		st := env.status()
		isHeld := st.Conditions[0].Reason == v1alpha1.ReasonHeld
		if st.Release.Stage != last.Stage || st.Release.StepIndex != last.StepIndex || isHeld {
			last, since = st.Release, env.Now
		}
		switch {
		case env.Now.Sub(since) > patience:
			env.violate("B4", "the release has been at step %d in %s for %s, and its state is %s", last.StepIndex, last.Stage, patience, st.Conditions[0].Reason)
		case env.Now.After(end):
			env.violate("B4", "the release has not ended after an hour")
		}
		if next := env.NextTime(); !next.IsZero() && next.Before(scaleAt) {
			env.Now = next
		} else if env.Now, scaleAt = scaleAt, scaleAt.Add(period); grows {
			n := env.target.live().replicas
			env.scale(min(n+n/5+1, 500))
		} else {
			env.scale(2 + rng.Int32N(4))
		}
		env.leader.Wake()
	}
	return env
}

// TestNarrowQuerySchedules runs schedules with routes while an autoscaler's query comes to miss the canary, and is fixed.
func TestNarrowQuerySchedules(t *testing.T) {
	configs(narrowQueryConfig).check(t, 2000, 3, replaceLimits())
}

func narrowQueryConfig(rng *rand.Rand) Config {
	draw := []configs{randomConfig, randomConfig, replaceConfig}[rng.IntN(3)]
	c := draw(rng)
	for c.Routes == 0 {
		c = draw(rng)
	}

	c.QueryEdits = []int{5, 15}[rng.IntN(2)]

	return c
}

// setQuery makes the autoscaler's query select the stable Service alone, or both. Weir does not watch autoscalers.
func (env *environment) setQuery(isNarrow bool) {
	env.hasNarrowQuery = isNarrow
	env.log("user: the autoscaler measures only the stable Service: %t", isNarrow)
}

// observeAutoscaler adds the problem of a narrow query to the input of a live read.
func (p *process) observeAutoscaler(in *decide.Input) {
	if in.Fresh && p.env.hasNarrowQuery {
		in.Problems = append(in.Problems, decide.Problem{
			Reason: v1alpha1.ReasonHeld, Field: "spec.steps", Message: "the autoscaler measures only the stable Service", IsOfAutoscaler: true,
		})
	}
}

// checkMeasured checks NoWeightForUnmeasuredCanary for a decision.
func (env *environment) checkMeasured(in *decide.Input, d *decide.Decision) {
	isNarrow := slices.ContainsFunc(in.Problems, func(p decide.Problem) bool { return p.IsOfAutoscaler })
	raises := slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectSetWeight && e.Raise && e.Weight > 0 })
	if !isNarrow || !raises {
		return
	}

	st := statusAfter(in, d)
	stableServes := slices.ContainsFunc(in.Sets, func(s decide.Set) bool { return s.Hash == st.Stable.Revision && min(s.Size, s.Available) > 0 })
	isUrgent := st.Release.IsRevert() || st.Release.StableFailing != "" || st.Release.Watch.Degraded != "" ||
		env.wasRequested(v1alpha1.ActionPromote, st)
	if stageOf(st) == v1alpha1.StageProgressing && stableServes && st.Record.StandIn == "" && !isUrgent {
		env.violate("NoWeightForUnmeasuredCanary", "release %d gets weight that the autoscaler does not see", st.Release.Number)
	}
}

// checkMeasuredAtRest checks NoWeightForUnmeasuredCanary for a release that waits for the query.
func (env *environment) checkMeasuredAtRest() {
	st, routes := env.status(), env.routes.live()
	if !env.waitsForQuery(env.leader.decision.Waiting.Reason) || st.Stable.AvailableReplicas == 0 {
		return
	}

	for i := range routes.n {
		if weight := routes.list[i].weight; weight > 0 {
			env.violate("NoWeightForUnmeasuredCanary", "release %d rests at weight %d", st.Release.Number, weight)
		}
	}
}

// queryWait is since when the leader has waited for a wider query, and the number of writes until then.
type queryWait struct {
	since  time.Time
	writes int
}

// onlyPollsQuery reports whether the leader has waited for a narrow query for so long that no other timer is left.
func (env *environment) onlyPollsQuery() bool {
	if !env.waitsForQuery(env.leader.decision.Waiting.Reason) || env.ledger.writes != env.queryWait.writes {
		env.queryWait.since, env.queryWait.writes = env.Now, env.ledger.writes
	}

	return env.Now.Sub(env.queryWait.since) > 20*time.Minute
}

// waitsForQuery reports whether a narrow query justifies a wait at rest.
func (env *environment) waitsForQuery(reason decide.WaitReason) bool {
	st := env.status()
	return reason == decide.WaitProblem && env.hasNarrowQuery && stageOf(st) == v1alpha1.StageProgressing && !st.Release.IsRevert()
}
