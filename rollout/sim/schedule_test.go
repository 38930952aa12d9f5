package sim

import (
	"math/rand/v2"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// events is the number of events of a storm, before the calm.
const events = 400

// run makes one schedule from a seed, without the events to skip. With trace it
// keeps what happened. A mutant is a defect that is switched on.
func run(seed uint64, mutant Mutant, skip map[int]bool, trace bool) *World {
	cfg := randomConfig(rand.New(rand.NewPCG(seed, 0xc0f)))
	cfg.Mutant = mutant
	cfg.ConfirmFirst = mutant == ConfirmBeforeRead || mutant == NoStamp
	cfg.Twice = seed%64 == 0 && mutant == None
	w := newWorld(seed, cfg)
	w.Apart, w.Skip = true, skip
	if trace {
		w.Trace()
	}
	for t := 1; t <= maxTemplates; t++ {
		if w.chance(1, 2) {
			w.quality[t] = quality(w.Rand.IntN(int(qualities)))
		}
	}
	if !cfg.Fresh {
		w.quality[1] = good
	}
	w.logSubject()
	w.Storm(w, events)
	return w
}

// Event lets one part of the world act, drawn at random among those that have
// something to do, by a few tries.
func (w *World) Event() {
	for range 4 {
		if w.draw() {
			return
		}
	}
}

// draw lets one part of the world act. It is false when that part has nothing
// to do.
func (w *World) draw() bool {
	if w.cfg.Tests && w.chance(1, 16) {
		return w.stepJobs()
	}
	n := w.Rand.IntN(1000)
	switch {
	case n < 390:
		return w.StepLeader()
	case n < 590:
		return w.AdvanceCache()
	case n < 670:
		pending := w.dc.pending()
		w.syncDeployment()
		return pending
	case n < 750:
		all := w.sets.live()
		return all.n > 0 && w.stepPods(w.Rand.IntN(all.n))
	case n < 810:
		return w.routed() && w.stepGateway(w.Rand.IntN(w.routes.live().n))
	case n < 850:
		return w.syncSlices()
	case n < 900:
		w.pass()
	case n < 920:
		return w.leader.look()
	case n < 925:
		return w.collect()
	case n < 925+w.cfg.Weather.quiet:
		return w.StepLeader()
	default:
		w.weather()
	}
	return true
}

// pass lets time pass, or a deposed process wake up.
func (w *World) pass() {
	if w.chance(1, 3) {
		w.StepStopped()
		return
	}
	w.Pass()
}

// weather is a fault or a user.
func (w *World) weather() {
	if w.pruning && w.chance(1, 3) {
		w.prune()
	}
	if w.cfg.Tests && w.chance(1, 8) {
		w.disturbTests()
		return
	}
	if w.disturb() {
		return
	}
	we := &w.cfg.Weather
	rates := [...]int{
		we.killPod, we.metrics, we.deploy, we.revert, we.scale, we.zero, we.pause, we.abort, we.approve, we.retry,
		we.promote, we.steps, we.rewrite, we.strip, we.remove, we.resume, we.recreate, we.drift, we.drain, we.nodes, we.outage,
	}
	n := w.Rand.IntN(120)
	for i, rate := range rates {
		if n -= rate; n < 0 {
			w.act(i)
			return
		}
	}
}

// disturb lets a kubelet, a backup, a tool or the data plane act. It reports whether one did.
func (w *World) disturb() bool {
	we := &w.cfg.Weather
	often := func(percent int) bool { return percent > 0 && w.chance(percent, 100) }
	switch {
	case w.ledger.restoring && often(50):
		w.finishRestore()
	case often(we.kubelet):
		w.disturbPods()
	case often(we.restore):
		w.restore()
	case often(we.replace):
		w.replaceTarget(template(1 + w.Rand.IntN(maxTemplates)))
	case often(we.freeze):
		w.freeze(!w.frozen)
	default:
		return false
	}
	return true
}

// act is what the i-th rate of weather is about.
func (w *World) act(i int) {
	switch i {
	case 0:
		if all := w.sets.live(); all.n > 0 {
			w.killPod(w.Rand.IntN(all.n))
		}
	case 1:
		w.metricsUp = !w.metricsUp && !w.cfg.Blind
		w.log("metrics are there: %t", w.metricsUp)
	case 2:
		w.deploy(template(1+w.Rand.IntN(maxTemplates)), []string{"alice", "bob"}[w.Rand.IntN(2)])
	case 3:
		if t := hashNamed(w.status().Stable.Revision).template; t != 0 {
			w.deploy(t, "alice")
		}
	case 4:
		w.scale(int32(1 + w.Rand.IntN(int(w.cfg.Replicas)*2)))
	case 5:
		w.scale(0)
	case 6:
		w.setPaused(!w.rollout.live().Spec.Paused)
	case 7:
		w.randomSay(v1alpha1.ActionAbort)
	case 8:
		w.randomSay(v1alpha1.ActionApprove)
	case 9:
		w.randomSay(v1alpha1.ActionRetry)
	case 10:
		w.randomSay(v1alpha1.ActionPromote)
	default:
		w.actRarely(i)
	}
}

func (w *World) actRarely(i int) {
	switch i {
	case 11:
		if w.chance(1, 4) {
			w.togglePreview()
			return
		}
		lists := w.cfg.stepLists()
		steps := lists[w.Rand.IntN(len(lists))]
		if w.cfg.Tests && w.chance(3, 4) {
			steps = tested(steps)
		}
		w.userRollout(func(r *v1alpha1.Rollout) { r.Spec.Steps = steps })
		w.log("user: edits the steps")
	case 12:
		w.applyRoutes(w.chance(1, 2))
	case 13:
		switch w.Rand.IntN(5) {
		case 0:
			w.applyService()
		case 1, 2:
			w.renewService()
		default:
			w.dropLabel()
		}
	case 14:
		switch ro := w.rollout.live(); {
		case !ro.exists:
			w.recreateRollout()
		case ro.DeletionTimestamp != nil:
			w.deleteByForce()
		default:
			w.deleteRollout()
		}
	case 15:
		pause := w.chance(1, 3)
		w.userTarget(func(d *target) { d.paused = pause })
	case 16:
		w.recreate()
	case 17:
		w.vandal()
	case 18:
		w.drain()
	case 19:
		w.fillNodes()
	case 20:
		w.breakStable()
	}
}
