package sim

import (
	"math/rand/v2"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// events is the number of events in the fault phase.
const events = 400

// configs draws the configurations of one kind of schedules.
type configs func(*rand.Rand) Config

// run runs the schedule of a seed with the given mutant, omitting the events in skip. trace enables the log.
func (draw configs) run(seed uint64, mutant Mutant, skip map[int]bool, trace bool) *environment {
	cfg := draw(rand.New(rand.NewPCG(seed, 0xc0f)))
	cfg.Mutant = mutant
	cfg.ConfirmFirst = mutant == ConfirmBeforeRead || mutant == NoToken
	cfg.Twice = seed%64 == 0 && mutant == None
	cfg.Validates = seed%256 == 1 && mutant == None
	env := newEnvironment(seed, cfg)
	env.Apart, env.Skip = true, skip
	if trace {
		env.Trace()
	}
	for t := 1; t <= maxTemplates; t++ {
		if env.chance(1, 2) {
			env.quality[t] = quality(env.Rand.IntN(int(qualities)))
		}
	}
	if !cfg.Fresh {
		env.quality[1] = good
	}
	for t := range template(maxTemplates + 1) {
		env.quality[t] = env.quality[env.version(t)]
	}
	env.logConfig()
	if cfg.Fleet > 0 {
		env.editClass(env.randomClass)
	}
	if cfg.Incidents > 0 {
		env.beginIncident()
	} else if cfg.Replace || cfg.Fleet > 0 || cfg.Lag > 0 || cfg.Removals > 0 || cfg.Rates.rename > 0 || cfg.Suspicion != (suspicion{}) || cfg.Blindness > 0 {
		env.beginRelease()
	}
	if cfg.Lag > 0 {
		env.skipWaits()
	}
	if cfg.Fleet > 0 && cfg.Reverts && cfg.Incidents == 0 && env.chance(1, 2) { // A revert needs an earlier promotion.
		env.Settle(env)
		env.Calm = false
	}
	env.RunSchedule(env, events)
	return env
}

// Event runs one random actor. It makes up to four attempts to find one that has work to do.
func (env *environment) Event() {
	for range 4 {
		if env.draw() {
			return
		}
	}
}

// draw runs one random actor, and reports whether it had work to do.
func (env *environment) draw() bool {
	if env.cfg.Tests && env.chance(1, 16) {
		return env.stepJobs()
	}
	if env.drawVersioning() {
		return true
	}
	n := env.Rand.IntN(1000)
	switch {
	case n < 390:
		return env.StepLeader()
	case n < 590:
		return env.AdvanceCache()
	case n < 670:
		pending := env.dc.pending()
		env.syncDeployment()
		return pending
	case n < 750:
		all := env.sets.live()
		return all.n > 0 && env.stepPods(env.Rand.IntN(all.n))
	case n < 810:
		return env.routes.live().n > 0 && env.stepGateway(env.Rand.IntN(env.routes.live().n))
	case n < 850:
		return env.syncSlices()
	case n < 900:
		env.tick()
	case n < 920:
		return env.leader.evaluate()
	case n < 925:
		return env.collect()
	case n < 925+env.cfg.Rates.quiet:
		return env.StepLeader()
	default:
		env.injectFault()
	}
	return true
}

// tick advances the clock, or runs a step of a former leader.
func (env *environment) tick() {
	if env.chance(1, 3) {
		env.StepStopped()
		return
	}
	env.AdvanceTime()
}

// injectFault injects a random fault or user action.
func (env *environment) injectFault() {
	if env.pruning && env.chance(1, 3) {
		env.prune()
	}
	if env.cfg.Tests && env.chance(1, 8) {
		env.disturbTests()
		return
	}
	if env.disturb() {
		return
	}
	freq := &env.cfg.Rates
	rates := [...]int{
		freq.killPod, freq.metrics, freq.deploy, freq.revert, freq.scale, freq.zero, freq.pause, freq.abort, freq.approve, freq.retry,
		freq.promote, freq.steps, freq.rewrite, freq.strip, freq.remove, freq.resume, freq.recreate, freq.drift, freq.drain, freq.nodes, freq.outage,
	}
	n := env.Rand.IntN(120)
	for i, rate := range rates {
		if n -= rate; n < 0 {
			env.act(i)
			return
		}
	}
}

// disturb may inject a pod failure, a restore, a replace or a data plane freeze. It reports whether it did.
func (env *environment) disturb() bool {
	freq := &env.cfg.Rates
	often := func(percent int) bool { return percent > 0 && env.chance(percent, 100) }
	switch {
	case env.ledger.restoring && often(50):
		env.finishRestore()
	case env.cfg.Suspicion.accepts > 0 && isHeldForHarm(env.status()) && often(env.cfg.Suspicion.accepts):
		env.acceptRandomly()
	case env.cfg.Variants && often(3):
		env.requestRestart()
	case env.cfg.Variants && (!env.cfg.Orderly || env.version(env.target.live().template) == templateB) && often(10):
		env.deploy([]template{restartOfB, restartOfB, relabeledB}[env.Rand.IntN(3)], "alice")
	case often(env.cfg.Blindness):
		env.disturbSight()
	case often(env.cfg.Incidents):
		env.disturbIncident()
	case often(env.cfg.Removals):
		env.disturbWorkload()
	case often(env.cfg.Fleet):
		env.disturbFleet()
	case often(env.cfg.SourceOutages):
		env.disturbSource()
	case often(env.cfg.QueryEdits):
		env.setQuery(!env.hasNarrowQuery)
	case often(env.cfg.Autoscaler):
		env.autoscale()
	case often(freq.kubelet):
		env.disturbPods()
	case often(freq.restore):
		env.restore()
	case often(freq.replace):
		env.replaceTarget(template(1 + env.Rand.IntN(maxTemplates)))
	case often(freq.rename):
		env.renameSomething()
	case often(freq.freeze):
		env.freeze(!env.frozen)
	default:
		return false
	}
	return true
}

// act performs the action for index i of the rates in injectFault.
func (env *environment) act(i int) {
	switch i {
	case 0:
		if all := env.sets.live(); all.n > 0 {
			env.killPod(env.Rand.IntN(all.n))
		}
	case 1:
		env.metricsUp = !env.metricsUp && !env.cfg.NoMetrics
		env.log("metrics are there: %t", env.metricsUp)
	case 2:
		env.deploy(template(1+env.Rand.IntN(maxTemplates)), []string{"alice", "bob"}[env.Rand.IntN(2)])
	case 3:
		if t := hashNamed(env.status().Stable.Revision).template; t != 0 {
			env.deploy(t, "alice")
		}
	case 4:
		env.scale(int32(1 + env.Rand.IntN(int(env.cfg.Replicas)*2)))
	case 5:
		env.scale(0)
	case 6:
		env.setPaused(!env.rollout.live().Spec.Paused)
	case 7:
		env.randomApproval(v1alpha1.ActionAbort)
	case 8:
		env.randomApproval(v1alpha1.ActionApprove)
	case 9:
		env.randomApproval(v1alpha1.ActionRetry)
	case 10:
		env.randomApproval(v1alpha1.ActionPromote)
	default:
		env.actRarely(i)
	}
}

func (env *environment) actRarely(i int) {
	switch i {
	case 11:
		if env.chance(1, 4) {
			env.togglePreview()
			return
		}
		lists := env.cfg.stepLists()
		steps := lists[env.Rand.IntN(len(lists))]
		if env.cfg.Tests && env.chance(3, 4) {
			steps = tested(steps)
		}
		env.userRollout(func(r *v1alpha1.Rollout) { r.Spec.Steps = steps })
		env.log("user: edits the steps")
	case 12:
		env.applyRoutes(env.chance(1, 2))
	case 13:
		switch env.Rand.IntN(5) {
		case 0:
			env.applyService()
		case 1, 2:
			env.recreateService()
		default:
			env.dropLabel()
		}
	case 14:
		switch ro := env.rollout.live(); {
		case !ro.exists:
			env.recreateRollout()
		case ro.DeletionTimestamp != nil:
			env.deleteByForce()
		default:
			env.deleteRollout()
		}
	case 15:
		pause := env.chance(1, 3)
		env.userTarget(func(d *target) { d.paused = pause })
	case 16:
		env.recreate()
	case 17:
		env.deleteRandomObject()
	case 18:
		env.drain()
	case 19:
		env.fillNodes()
	case 20:
		env.breakStable()
	}
}
