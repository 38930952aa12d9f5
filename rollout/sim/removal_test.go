package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// This file simulates users who delete, rename, uninstall and install the workload, and checks O4 to O6.

// removal is what those users have done.
type removal struct {
	// deleted is the Deployment as it was before its latest deletion.
	deleted target
	// hasSuccessor is true if a Deployment of another name has ready pods that match the user's own selector.
	hasSuccessor bool
	// isReinstalled is true if the Deployment was created while its Rollout was being deleted, and nobody was warned yet.
	isReinstalled bool
	// isRenamed is true if another Rollout of the workload waits for the deleted one to go.
	isRenamed bool
	// withheld is the template that users saw waiting when they deleted the Rollout, and changesAtDeletion
	// the number of pushes until then.
	withheld          template
	changesAtDeletion int
	// isLeftWaiting is true if the last Rollout has left a version held that was waiting.
	isLeftWaiting bool
	// hadBegun is true if a release had begun well before the deletion, so that its version did not arrive with it.
	hadBegun bool
}

// removalConfig returns the configuration of a random schedule with such users.
func removalConfig(rng *rand.Rand) Config {
	c := []configs{randomConfig, replaceConfig, propagationConfig, propagationConfig}[rng.IntN(4)](rng)
	c.Removals = 5 + rng.IntN(30)
	c.Rates.restore, c.Rates.freeze = 0, 0 // The other configurations cover a backup, and a frozen gateway behind a lost release.
	return c
}

// removalLimits returns the limits for these schedules, in most of which the workload is lost.
func removalLimits() simtest.Limits {
	all := fleetLimits()
	all[string(workloadReplaced)] = 400_000
	all[string(failsWithoutLag)] = 58_000
	return all
}

// disturbWorkload makes one write of a rename, an uninstall or an install. Often nothing else happens for a moment.
func (env *environment) disturbWorkload() {
	switch ro, exists := env.rollout.live(), env.target.live().uid != 0; env.Rand.IntN(8) {
	case 0, 1:
		env.createSuccessor()
		env.deleteWorkload()
	case 2:
		env.createSuccessor()
		env.scale(0)
	case 3:
		env.deleteRollout()
	case 4:
		env.uninstall()
	case 5:
		if !ro.exists {
			env.recreateRollout()
		} else if ro.DeletionTimestamp != nil && exists {
			env.deleteByForce()
		}
	default:
		env.install(template(1 + env.Rand.IntN(maxTemplates)))
	}
	if env.Calm = env.chance(1, 2); env.Calm {
		for rounds := 0; rounds < 200 && env.Breathe(); rounds++ {
			env.CheckState()
		}
	}
	env.Calm = false
}

func (env *environment) removalCommands() map[string]func(arg func(int) string) {
	return map[string]func(func(int) string){
		"successor":       func(func(int) string) { env.createSuccessor() },
		"delete-workload": func(func(int) string) { env.deleteWorkload() },
		"uninstall":       func(func(int) string) { env.uninstall() },
		"install":         func(arg func(int) string) { env.install(templateNamed(arg(0))) },
	}
}

func (env *environment) createSuccessor() {
	env.removal.hasSuccessor = true
	env.log("user: starts the same pods under another name")
}

// deleteWorkload deletes the Deployment, and leaves its ReplicaSets to the garbage collector.
func (env *environment) deleteWorkload() {
	t := *env.target.live()
	if t.uid == 0 || t.uid+1 >= len(uids) {
		return
	}
	*env.target.next() = target{}
	env.removal.deleted, env.removal.isReinstalled = t, false
	env.ledger.restoredHeld, env.ledger.recreated, env.ledger.wantsPause = false, true, false
	env.touched = true
	env.log("user: deletes the workload")
}

// uninstall deletes the Deployment, the Service, the routes and the Rollout, as a deletion of the namespace also does.
func (env *environment) uninstall() {
	if env.deleteWorkload(); env.target.live().uid != 0 {
		return
	}
	user := &env.services.next().user
	*user = service{rv: user.rv + 1}
	env.routes.next().n = 0
	env.touched = true
	env.slices.next().user = slice{}
	env.log("user: deletes the Service and the routes")
	env.deleteRollout()
}

// install creates what is missing, with the given template. Like Helm, it takes a Rollout that is being deleted for installed.
func (env *environment) install(of template) {
	if env.target.live().uid != 0 {
		return
	}
	old, ro := &env.removal.deleted, env.rollout.live()
	*env.target.next() = target{uid: old.uid + 1, changes: old.changes + 1, generation: 1, template: of, replicas: env.cfg.Replicas, created: env.Now}
	env.ledger.mayRun[of] = true
	if user := &env.services.next().user; !user.exists {
		*user = service{rv: user.rv + 1, exists: true}
		env.ledger.stripped, env.ledger.leaked = true, true
	}
	if env.routes.live().n < env.cfg.Routes {
		rs := env.routes.next()
		rs.n = env.cfg.Routes
		for i := range rs.n {
			rs.list[i] = route{rv: rs.list[i].rv + 1, generation: 1, changed: env.Now}
		}
	}
	env.changePort(of)
	env.pushConfig(of)
	env.removal.isReinstalled = ro.exists && ro.DeletionTimestamp != nil
	env.touched = true
	env.log("user: installs template %s", of)
	if !ro.exists {
		env.recreateRollout()
	}
}

// awaitsDataPlane reports whether the canary of a Rollout that is gone must stay, like package rollout.
func (env *environment) awaitsDataPlane() bool {
	all := env.sets.live()
	hasCanary := slices.ContainsFunc(all.list[:all.n], func(s set) bool { return (s.owner == decide.OwnerWeir || s.attached) && s.size > 0 })
	return hasCanary && env.target.live().paused && env.services.live().canary.exists && !env.allProcessed()
}

// restoreAbandoned restores the routes of a Rollout that is gone, like package rollout.
func (p *process) restoreAbandoned() {
	if p.env.routes.Head() != p.View[kindRoutes] || p.env.rollout.live().exists {
		return
	}
	for p.route = 0; p.route < p.env.routes.live().n; p.route++ {
		p.env.performRoute(p, &decide.Effect{Kind: decide.EffectRestoreRoute})
	}
	p.env.log("%s restores the routes: their Rollout and its canary are gone", p.Term)
}

// checkNothingWithheld checks O4 and O5 when only the clock can make anything happen.
func (env *environment) checkNothingWithheld() {
	t, sv, all, ro := env.target.live(), env.services.live(), env.sets.live(), env.rollout.live()
	hasCanary := slices.ContainsFunc(all.list[:all.n], func(s set) bool { return (s.owner == decide.OwnerWeir || s.attached) && s.pods > 0 })
	isLost := t.uid == 0 || ro.exists && env.replaced(env.status())
	// At zero replicas the canary goes too, and must not wait for a load balancer.
	if hasCanary && (isLost || !ro.exists || env.leader.decision.Waiting.Reason != decide.WaitPropagation) {
		return
	}
	if env.ledger.restoring || !isLost && (t.replicas > 0 || env.cfg.PortChanges) {
		return
	}
	isReady := func(s set) bool { return s.available > 0 }
	isSelected := func(s set) bool { return isReady(s) && s.hash == sv.user.pin }
	hasReadyPods := env.removal.hasSuccessor || slices.ContainsFunc(all.list[:all.n], isReady)
	switch next := env.NextTime(); {
	case hasReadyPods && !sv.user.pin.selectsAll() && !slices.ContainsFunc(all.list[:all.n], isSelected):
		env.violate("O4", "the user's Service selects %s, which has no pod, while ready pods match its own selector", sv.user.pin)
	case !isLost:
	case env.anyWeight():
		env.violate("O4", "a route gives weight to a canary that is gone")
	case ro.exists && ro.DeletionTimestamp != nil && env.allProcessed() && (next.IsZero() || next.Sub(env.Now) > 2*time.Second):
		env.violate("O5", "the Rollout of a workload that is gone waits for %s", env.leader.decision.Waiting.Message)
	}
}

// checkReinstall checks O5 before a write: a Rollout that p knows to have outlived its workload does not go in silence.
func (env *environment) checkReinstall(p *process, e *decide.Effect) {
	if e.Kind != decide.EffectRemoveFinalizer || !env.removal.isReinstalled {
		return
	}
	env.removal.isReinstalled = false
	isSeen := p.kept.target.uid == env.target.live().uid && p.rollout.DeletionTimestamp != nil
	if isSeen && !slices.ContainsFunc(p.decision.Events, func(e decide.Event) bool { return e.OnWorkload && e.Reason == "RolloutDeleted" }) {
		env.violate("O5", "the Rollout disappears after a reinstall without a warning")
	}
}

// checkRestWithoutWorkload checks L4: at rest, nothing of Weir's outlasts the workload but the Rollout, which says so.
func (env *environment) checkRestWithoutWorkload() {
	env.checkTraffic()
	switch ro := env.rollout.live(); {
	case !ro.exists:
	case len(ro.Finalizers) > 0:
		env.violate("L4", "the finalizer outlasts the workload")
	default:
		env.checkTold()
	}
}

// noteDeletion remembers what a deletion of the Rollout must not release. In every third schedule, it is part of a rename.
func (env *environment) noteDeletion() {
	ro, t := env.rollout.live(), env.target.live()
	st := &ro.Status
	env.removal.isRenamed = env.Seed%3 == 2 && t.uid != 0
	env.removal.withheld = 0
	env.removal.hadBegun = st.Release.StartTime != nil && env.Now.Sub(st.Release.StartTime.Time) > 5*time.Second

	waiting := cmp.Or(st.Next.Revision, st.Release.QueuedRevision)
	if waiting == "" && st.Wait.Reason == v1alpha1.WaitApproval {
		waiting = st.Canary.Revision
	}
	if len(ro.Finalizers) > 0 && ro.Spec.DeletionPolicy != v1alpha1.DeletionRelease && hashNamed(waiting).template == t.template {
		env.removal.withheld, env.removal.changesAtDeletion = t.template, t.changes
	}
}

// finishRename lets the new Rollout take the place of the old one, once that is gone. The model gives both one name.
func (env *environment) finishRename() {
	if env.removal.isRenamed && !env.rollout.live().exists {
		env.removal.isRenamed = false
		env.recreateRollout()
	}
}

// checkGateKept checks O6 when a deleted Rollout resumes the workload with a version that is not stable.
func (env *environment) checkGateKept(p *process) {
	t, st := env.target.live(), &p.rollout.Status
	if p.rollout.DeletionTimestamp == nil || st.Stable.Revision == "" || t.template == hashNamed(st.Stable.Revision).template {
		return
	}
	if stageOf(st) == v1alpha1.StageAdopting {
		return // It has passed its gates.
	}

	// A fallback delays the deletion, so the next Rollout could not release a fix.
	isLeftover := func(s set) bool { return s.owner == decide.OwnerWeir && s.available > 0 }
	servesLeftover := st.Release.Number == 0 && slices.ContainsFunc(p.kept.sets.list[:p.kept.sets.n], isLeftover)
	hasFallback := st.Record.StandIn != "" || servesLeftover

	if env.removal.isRenamed && !hasFallback {
		env.violate("O6", "renaming the Rollout rolls template %s out", t.template)
	}
	if t.template == env.removal.withheld && t.changes == env.removal.changesAtDeletion {
		env.violate("O6", "deleting the Rollout rolls template %s out, which was waiting", t.template)
	}
}
