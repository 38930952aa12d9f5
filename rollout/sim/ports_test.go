package sim

import (
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// port is the target port of a Service. 0 is a named port that every version has. Only some versions
// listen on each of the other ports.
type port uint8

// port returns the numbered port that pods of t listen on.
func (t template) port() port { return 1 + port(t%2) }

// reaches reports whether pods of t listen on p.
func (p port) reaches(t template) bool { return p == 0 || p == t.port() }

// portNames holds each port in the format of the core's input and of the status.
var portNames = [...]string{"80/TCP=http", "80/TCP=1", "80/TCP=2"}

// remembered returns the target port that was recorded for the stable version.
func remembered(st *v1alpha1.RolloutStatus) port {
	for i, name := range portNames {
		if len(st.Traffic.Ports) > 0 && strings.HasSuffix(st.Traffic.Ports[0], ":"+name) {
			return port(i)
		}
	}
	return 0
}

// fit returns the target port that Weir gives s for template t. Each template declares its only port.
func (s *service) fit(t template) port {
	if s.targetPort == 0 {
		return s.asked
	}

	return t.port()
}

// running returns the template of the Deployment's largest ReplicaSet.
func (env *environment) running() template {
	all, largest := env.sets.live(), set{size: -1}
	for i := range all.n {
		if s := all.list[i]; s.owner == decide.OwnerTarget && s.size > largest.size {
			largest = s
		}
	}
	return largest.hash.template
}

// changePort simulates a push that changes the Service's target port to that of t.
func (env *environment) changePort(t template) {
	if !env.cfg.PortChanges || !env.services.live().user.exists {
		return
	}
	s := &env.services.next().user
	s.rv++
	changed := s.asked != t.port()
	s.asked = t.port()
	if changed || s.pin == (hash{}) || !env.cfg.PinPolicy {
		// The pin policy keeps Weir's port only if the user's port is unchanged.
		s.targetPort = s.asked
	}
	env.touched = true
	env.log("user: the Service leads to port %d", s.asked)
}

// recreateService deletes and recreates the user's Service, like a forced replace. This drops Weir's changes.
func (env *environment) recreateService() {
	if !env.pinsService() {
		return
	}
	s := &env.services.next().user
	*s = service{rv: s.rv + 1, exists: true, asked: s.asked, targetPort: s.asked}
	env.ledger.stripped, env.ledger.leaked = true, true
	env.touched = true
	env.log("user: recreates the Service")
}

// observeUser returns the user's Service as input for the core. The cache has it only while it is pinned.
func (p *process) observeUser(in *decide.Input, sv *service, sl *slice) decide.Backend {
	canary, stable := hashNamed(in.Rollout.Status.Canary.Revision), hashNamed(in.Rollout.Status.Stable.Revision)
	b := decide.Backend{Name: "web", Exists: sv.exists && (in.Fresh || sv.pin != (hash{})), Revision: pinName(sv.pin), Seen: pinName(sl.seen),
		ReadyCanary: sl.count(canary), Stamp: sv.token}
	b.Ports = portNames[sv.targetPort : sv.targetPort+1]
	if p.env.cfg.PortChanges && stable.template != 0 {
		t := p.env.target.at(p.View[kindTarget])
		b.Apart = !sv.asked.reaches(stable.template) && sv.asked.reaches(t.template)
		b.MissesCanary = in.Fresh && canary.template != 0 && !sv.asked.reaches(canary.template) && sv.asked.reaches(t.template)
		b.Outdated = !sv.pin.selectsAll() && !sv.targetPort.reaches(sv.pin.template) && sv.fit(sv.pin.template) != sv.targetPort
	}
	return b
}

// checkReached checks H22: at rest, the user's Service reaches an available pod. The check is waived if
// the user's manifests are inconsistent, or if no pod is available. It is also waived during a rolling update that bypassed the hold,
// which never ends if the Deployment is scaled to the current size of its old ReplicaSet.
func (env *environment) checkReached() {
	s, all, t := &env.services.live().user, env.sets.live(), env.target.live()
	if env.resting && env.cfg.PortChanges && env.rollout.live().exists && remembered(env.status()) == 0 && env.stage() == v1alpha1.StageIdle && env.leader.decision.Waiting.Reason == decide.WaitNothing {
		env.violate("H22", "it is not recorded where the user's Service leads")
	}
	if !env.resting || !env.pinsService() || !s.exists || t.replicas == 0 || !s.asked.reaches(t.template) {
		return
	}
	serves, active := false, 0
	for i := range all.n {
		o := &all.list[i]
		if o.owner == decide.OwnerTarget && o.size > 0 {
			active++
		}
		if o.available == 0 {
			continue
		}
		serves = true
		if (s.pin.selectsAll() || s.pin == o.hash) && s.targetPort.reaches(o.hash.template) {
			return
		}
	}
	switch {
	case !serves:
	case s.isLeftBehind && s.pin == hash{} && s.targetPort != s.asked && env.exempt(portLeftBehind):
	case env.leader.decision.Waiting.Reason == decide.WaitHoldBypassed && env.exempt(portInBypass):
	case (active > 1 || env.stage() == v1alpha1.StageAdopting) && env.leader.decision.Waiting.Reason == decide.WaitPaused && env.exempt(portInPausedRoll):
	case !env.hasPods(s.pin) && env.isKeptFromUsers() && env.exempt(keptFromUsers):
	case (s.pin.selectsAll() || env.hasPods(s.pin)) && env.mayLag():
	default:
		env.violate("H22", "the user's Service leads to port %d of %q, where nothing answers", s.targetPort, pinName(s.pin))
	}
}

// isKeptFromUsers reports whether users have asked that the canary not serve for stable, by an approval that it
// lacks or by onStableDown. A rolled-back canary keeps what it was allowed.
func (env *environment) isKeptFromUsers() bool {
	st := env.status()
	switch {
	case env.hasPods(hashNamed(st.Stable.Revision)):
		return false
	case stageOf(st).GoesUp():
		return len(st.Release.PendingApprovals) > 0 || env.rollout.live().Spec.OnStableDown == v1alpha1.StableDownHold
	default:
		return st.Record.Unmet || env.isLeftoverConfined()
	}
}

// isHeldBack reports whether the user's Service may stay pinned at rest, because the port that was
// pushed with the held template does not reach the stable version.
func (env *environment) isHeldBack(st *v1alpha1.RolloutStatus) bool {
	s, stable, t := &env.services.live().user, hashNamed(st.Stable.Revision), env.target.live()
	return s.pin == stable && t.paused && t.template != stable.template && !s.asked.reaches(stable.template)
}
