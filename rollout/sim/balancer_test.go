package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

// This file simulates a load balancer in front of the routes and of the user's Service, and checks B1 to B3.
// It stands for all load balancers that follow within Config.Lag: it may still have any route of that
// period, uses a new endpoint only at its end, and may drop a removed one at any time in it.

// propagationConfig returns the configuration of a random schedule behind a load balancer.
func propagationConfig(rng *rand.Rand) Config {
	c := []configs{randomConfig, randomConfig, replaceConfig, fleetConfig}[rng.IntN(4)](rng)
	c.Delay = []v1alpha1.Duration{"", "20s", "20s", "3m"}[rng.IntN(4)]
	c.Lag = c.Delay.Or(time.Minute) - tolerance
	if c.Unconfirmed = c.Routes > 0 && rng.IntN(3) == 0; c.Unconfirmed {
		c.Rates.freeze = 0
	}
	c.Rates.remove /= 2                                         // A deletion takes longer, and would mostly be forced.
	if freq := &c.Rates; rng.IntN(2) == 0 || rng.IntN(3) == 0 { // Only Weir can make requests fail.
		*freq = faultRates{
			crash: freq.crash, depose: freq.depose, flaky: freq.flaky, splitRead: freq.splitRead, skew: freq.skew, lag: freq.lag, quiet: freq.quiet,
			deploy: freq.deploy, revert: freq.revert, pause: freq.pause, abort: freq.abort, approve: freq.approve, retry: freq.retry,
			promote: freq.promote, steps: freq.steps, remove: freq.remove, falseFailure: freq.falseFailure,
		}
		c.Autoscaler, c.PortChanges, c.Prunes = 0, false, false
	}
	if freq := &c.Rates; !c.Replace && c.Fleet == 0 && freq.restore+freq.recreate+freq.remove > 0 {
		freq.freeze = 0 // The other configurations cover a frozen gateway behind a lost release.
	}
	return c
}

// skipWaits runs a release through some of its waits, so that the faults hit each of them.
func (env *environment) skipWaits() {
	env.Calm = true
	for range env.Rand.IntN(14) {
		for rounds := 0; rounds < 200 && env.Breathe(); rounds++ {
			env.CheckState()
		}
		if env.NextTime().IsZero() || !isProgressing(env.status()) && env.chance(1, 2) {
			break
		}
		env.Now = env.NextTime()
		env.leader.Wake()
	}
	env.Calm = false
}

// period is the latest period in which something was true.
type period struct {
	lasts      bool
	start, end time.Time
}

func (p *period) set(isTrue bool, now time.Time) {
	switch {
	case isTrue && !p.lasts:
		p.start = now
	case !isTrue && p.lasts:
		p.end = now
	}
	p.lasts = isTrue
}

// surely and possibly report whether the load balancer takes something for true.
func (env *environment) surely(p period) bool { return p.lasts && env.Now.Sub(p.start) >= env.cfg.Lag }
func (env *environment) possibly(p period) bool {
	return p.lasts || env.Now.Sub(p.end) < env.cfg.Lag
}

// endpoints are the pods of one ReplicaSet behind the user's and the canary's Service.
type endpoints struct {
	user, canary period
	// isLost is true if others than Weir have removed them, until they are back.
	isLost bool
	// wasDeselected is true if they left the user's Service while they ran. Pods that terminate in a
	// Service need a preStop hook, as they do without Weir.
	wasDeselected bool
}

// balancer is what the load balancer has been told.
type balancer struct {
	endpoints [2][maxTemplates + 1]endpoints
	// For each route: it names the canary's Service, sends it requests, and sends the user's Service some.
	names, toCanary, toUser [2]period
	// damagedAt is when others than Weir last removed endpoints, or when those came back.
	damagedAt time.Time
	// lackedRoom is true if the latest rolling update had to begin as it would without Weir.
	lackedRoom bool
}

// tellBalancer brings the load balancer up to date. byWeir says who has made the latest change.
func (env *environment) tellBalancer(byWeir bool) {
	if env.cfg.Lag == 0 {
		return
	}
	b, sv, sl := &env.balancer, env.services.live(), env.slices.live()
	for i := range env.routes.live().n {
		r := &env.routes.live().list[i]
		if env.cfg.Unconfirmed {
			r.accepted, r.servedGeneration, r.served, r.servedRules = r.generation, r.generation, r.weight, r.rules
		}
		if !byWeir && b.names[i].lasts && !r.split {
			b.damagedAt = env.Now
		}
		b.names[i].set(r.split, env.Now)
		b.toCanary[i].set(max(r.weight, r.served) > 0 || r.rules != "" || r.servedRules != "", env.Now)
		b.toUser[i].set(min(r.weight, r.served) < v1alpha1.FullWeight, env.Now)
	}
	for i := range b.endpoints {
		for t := template(1); t <= maxTemplates; t++ {
			h, e := hash{t, i == 1}, &b.endpoints[i][t]
			s, was := env.sets.live().find(h), *e
			isListed := func(p period, svc *service, in *slice) bool {
				return s != nil && min(s.size, s.available) > 0 && s.ownerUID == env.target.live().uid && svc.exists &&
					(svc.pin.selectsAll() || svc.pin == h) && (p.lasts || in.seen.selectsAll() || in.seen == h)
			}
			e.user.set(isListed(e.user, &sv.user, &sl.user), env.Now)
			e.canary.set(isListed(e.canary, &sv.canary, &sl.canary), env.Now)
			if runs := s != nil && min(s.size, s.available) > 0; was.user.lasts || !runs && !byWeir {
				e.wasDeselected = !e.user.lasts && runs
			}
			switch {
			case !byWeir && (was.user.lasts && !e.user.lasts || was.canary.lasts && !e.canary.lasts):
				e.isLost, b.damagedAt = true, env.Now
			case e.isLost && (!was.user.lasts && e.user.lasts || !was.canary.lasts && e.canary.lasts):
				e.isLost, b.damagedAt = false, env.Now
			}
		}
	}
}

// Ways in which requests fail.
const (
	emptyService = iota
	emptyRoute
	emptyCanary
	missingService
	missingPods
)

var failures = [...]string{
	"the load balancer has no pod behind the user's Service",
	"a route sends requests to the user's Service, behind which the load balancer has no pod",
	"a route sends requests to the canary's Service, behind which the load balancer has no pod",
	"the load balancer has a route to the canary's Service, which does not exist",
	"the load balancer sends requests to pods that the user's Service has left, and that are gone",
}

// failing returns which of the failures are possible now.
func (env *environment) failing() (fails [len(failures)]bool) {
	if env.cfg.Lag == 0 {
		return fails
	}
	b, user, canary := &env.balancer, false, false
	for i := range b.endpoints {
		for t := template(1); t <= maxTemplates; t++ {
			e, h := &b.endpoints[i][t], hash{t, i == 1}
			user, canary = user || env.surely(e.user), canary || env.surely(e.canary)
			if env.possibly(e.user) && e.wasDeselected {
				s := env.sets.live().find(h)
				fails[missingPods] = fails[missingPods] || s == nil || s.size == 0
			}
		}
	}
	fails[emptyService] = !user
	for i := range env.routes.live().n {
		fails[emptyRoute] = fails[emptyRoute] || env.possibly(b.toUser[i]) && !user
		fails[emptyCanary] = fails[emptyCanary] || env.possibly(b.toCanary[i]) && (!canary || !env.surely(b.names[i]))
		fails[missingService] = fails[missingService] || env.possibly(b.names[i]) && !env.services.live().canary.exists
	}
	return fails
}

// checkRequests checks B1 for a write that was decided on reads from the given time. gap is the exemption
// that applies to it, or "".
func (env *environment) checkRequests(what string, readAt time.Time, before [len(failures)]bool, gap exemption) {
	if env.cfg.Lag == 0 {
		return
	}
	env.tellBalancer(true)
	// A Service that fits only one version has a gap when it switches. Only a promotion can route around it.
	hasGap := [len(failures)]bool{
		emptyService: true,
		emptyRoute:   env.stage() != v1alpha1.StageAdopting || env.cfg.Replace || env.ledger.oldMayServe || env.ledger.rewrites > 0 || env.ledger.routesRenamed,
		missingPods:  env.cfg.Replace,
	}
	// A route's requests may have failed at the canary before. Only a promotion waits for a Service that is down.
	before[emptyRoute] = before[emptyRoute] || before[emptyCanary] || before[emptyService] && env.stage() != v1alpha1.StageAdopting
	// Restoring a lost pin while stable is down fails the Service's callers without lag, too; see leakClosed.
	before[emptyService] = before[emptyService] || env.ledger.leaked && !env.hasPods(env.services.live().user.pin)
	for i, fails := range env.failing() {
		switch {
		case !fails || before[i]:
		case env.served() < v1alpha1.FullWeight && env.exempt(failsWithoutLag):
		case env.isDamaged(readAt) && env.exempt(balancerDisturbed):
		case env.cfg.PortChanges && hasGap[i] && env.exempt(gapOfPorts):
		case !env.exemptIf(gap != "", gap):
			env.violate("B1", "after %s, %s", what, failures[i])
		}
	}
}

// gapExemption returns the reason for which a write may make requests fail, or "". One that makes room for
// a stable pod leaves a gap even if that pod has started since.
func (env *environment) gapExemption(p *process, e *decide.Effect) exemption {
	switch read := &p.kept.sets; {
	case e.Size == 0 && env.makesRoom(p, e):
		return onlyPodMakesRoom
	case !e.Raise && env.changedSince(p) && !slices.ContainsFunc(read.list[:read.n], func(s set) bool { return s.available > 0 }):
		return recoveredBeforeWrite
	default:
		return ""
	}
}

// isDamaged reports whether others than Weir have made requests fail: they have removed pods, endpoints,
// the workload or the Rollout of a release.
func (env *environment) isDamaged(since time.Time) bool {
	st, l := env.status(), &env.ledger
	if stageOf(st) == v1alpha1.StageAdopting && !st.Release.Reversible && (l.bypassed || l.rollbackStarted || l.changedInRoll || l.oldMayServe || l.leaked) {
		return true // The workload has the pods, and its handover was disturbed.
	}
	if stable := env.sets.live().find(hashNamed(st.Stable.Revision)); !stageOf(st).UnderWay() && stable != nil && (l.changedInRoll || l.revived || l.bypassed || env.runsOther(stable)) {
		return true // The workload has started another version without a release.
	}
	return since.Sub(env.balancer.damagedAt) <= env.cfg.Lag || env.target.live().replicas == 0 || env.replaced(st) || st.Release.Number == 0 ||
		!env.rollout.live().exists || l.backendDeleted && !env.services.live().canary.exists
}

// noteUpdate remembers whether a rolling update begins without room for a new pod.
func (env *environment) noteUpdate(p *process, e *decide.Effect) {
	if c := p.kept.sets.find(hashNamed(e.Revision)); e.Kind == decide.EffectBeginUpdate {
		env.balancer.lackedRoom = c != nil && c.obstacle && c.available == 0
	}
}

// isRegistering reports whether pods or selectors other than the canary's have changed within the delay.
func (env *environment) isRegistering(st *v1alpha1.RolloutStatus) bool {
	isRecent := func(since *metav1.MicroTime) bool {
		return env.Now.Sub(since.Time) < env.cfg.Delay.Or(time.Minute)+tolerance
	}
	record := cmp.Or(st.Record.Propagation, &v1alpha1.Propagation{})
	return slices.ContainsFunc(record.Pods, func(p v1alpha1.ObservedPods) bool {
		return p.Revision != st.Canary.Revision && p.Since != nil && isRecent(p.Since)
	}) || slices.ContainsFunc(record.Services, func(s v1alpha1.ObservedSelector) bool {
		return s.Name == env.services.live().name() && s.Kept != st.Stable.Revision && (s.Since == nil || isRecent(s.Since))
	})
}

// checkScaleDown checks B1 for a write of the Deployment controller that completes a promotion.
func (env *environment) checkScaleDown(before [len(failures)]bool) {
	st, seen := env.status(), &env.dc.current.d
	if seen.template == hashNamed(st.Stable.Revision).template {
		return // Kubernetes paces a revert of pods that it has adopted.
	}
	if l := &env.ledger; isCanaryShared(st) && seen.replicas > 0 && !l.bypassed && !l.scaledInRoll && !l.changedInRoll && !env.balancer.lackedRoom {
		env.checkRequests("the old pods are scaled down", env.Now, before, "")
	}
}

// checkWaits checks B2 and B3 for a status update.
func (env *environment) checkWaits(old, now *v1alpha1.RolloutStatus) {
	if env.cfg.Lag == 0 {
		return
	}
	b := &env.balancer
	if now.Release.VerifiedAt != nil && old.Release.VerifiedAt == nil && decide.AllowedWeight(now) > 0 && b.damagedAt.IsZero() && !env.cfg.PortChanges {
		c := hashNamed(now.Canary.Revision)
		exposure := b.endpoints[c.index()][c.template].user
		if env.routed() {
			exposure = period{lasts: true, start: b.toCanary[0].start}
		}
		if !env.surely(exposure) {
			env.violate("B2", "the soak time begins before the load balancer sends the canary requests")
		}
	}
	if w := &now.Wait; w.Reason == v1alpha1.WaitPropagation {
		if delay := env.cfg.Delay.Or(time.Minute); w.Until == nil || w.Until.Sub(env.Now) > delay+tolerance || now.Conditions[0].Reason == v1alpha1.ReasonHeld && stageOf(now).UnderWay() {
			env.violate("B3", "the wait for the load balancer lasts until %v in the state %s", w.Until, now.Conditions[0].Reason)
		}
	}
}

// keepsCanaryService reports whether the canary's Service rightly outlasts its release.
func (env *environment) keepsCanaryService() bool {
	ro := env.rollout.live()
	return env.cfg.Unconfirmed && ro.exists && ro.DeletionTimestamp == nil && env.services.live().canary.pin == hashNamed(ro.Status.Stable.Revision)
}

// balancerMutants has the invariant that each missing wait must violate.
var balancerMutants = map[Mutant]string{
	NoDelay: "B1", SelectorsAtOnce: "B1", PodsAtOnce: "B1", DecreaseAtOnce: "B1", BackendsAtOnce: "B1", TakeoverEndsWaits: "B1", IncreaseAtOnce: "B2",
}

// mutateBalancer makes changes appear older to the core than they are.
func (env *environment) mutateBalancer(in *decide.Input) {
	m := env.cfg.Mutant
	if balancerMutants[m] == "" {
		return
	}
	in.Rollout = in.Rollout.DeepCopy()
	record := in.Rollout.Status.Record.Propagation
	if m == NoDelay {
		in.Rollout.Spec.PropagationDelay = "0s"
	}
	if record == nil {
		return
	}
	age := func(since *metav1.MicroTime, by ...Mutant) {
		if since != nil && (slices.Contains(by, m) || m == TakeoverEndsWaits && in.Term != in.Rollout.Status.Record.Term) {
			since.Time = faults.Epoch.Add(-time.Hour)
		}
	}
	if age(record.Backends.Since, BackendsAtOnce); in.Route != nil && in.Route.Weight > 0 {
		age(record.Weights.Since, IncreaseAtOnce)
	} else {
		age(record.Weights.Since, DecreaseAtOnce)
	}
	for _, s := range record.Services {
		age(s.Since, SelectorsAtOnce)
	}
	for _, p := range record.Pods {
		age(p.Since, PodsAtOnce)
	}
}
