package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// port is where a Service leads. 0 is a name that the pods of every version have. Other
// ports are listened at by some versions only.
type port uint8

// port that the pods of a template listen at, beside the one with a name.
func (t template) port() port { return 1 + port(t%2) }

// reaches says whether a Service that leads to the port is answered by a template's pods.
func (p port) reaches(t template) bool { return p == 0 || p == t.port() }

// ports of the user's Service as the core is shown them, and records them.
var portNames = [...]string{"80/TCP=http", "80/TCP=1", "80/TCP=2"}

// remembered is where the user's Service led when the stable version became that.
func remembered(st *v1alpha1.RolloutStatus) port {
	for i, name := range portNames {
		if len(st.Traffic.Ports) > 0 && st.Traffic.Ports[0] == "web:"+name {
			return port(i)
		}
	}
	return 0
}

// fit is where the user's Service leads once it is made to fit a version: to its port, where
// that is one that the Service is known to have had.
func (w *World) fit(s *service, t template, st *v1alpha1.RolloutStatus) port {
	if want := t.port(); s.lead != 0 && (want == s.asked || want == s.lead || want == remembered(st)) {
		return want
	}
	return s.asked
}

// running is the template of the workload's largest set.
func (w *World) running() template {
	all, largest := w.sets.live(), set{size: -1}
	for i := range all.n {
		if s := all.list[i]; s.owner == decide.OwnerTarget && s.size > largest.size {
			largest = s
		}
	}
	return largest.hash.template
}

// turnService is a push that turns the Service to the port of its new version.
func (w *World) turnService(t template) {
	if !w.cfg.Turns || !w.services.live().user.exists {
		return
	}
	s := &w.services.next().user
	s.rv++
	news := s.asked != t.port()
	s.asked = t.port()
	if news || s.pin == (hash{}) || !w.cfg.PinPolicy {
		// The policy keeps what Weir has put in the place of what is written, but not of
		// something new.
		s.lead = s.asked
	}
	w.touched = true
	w.log("user: the Service leads to port %d", s.asked)
}

// renewService deletes the user's Service and makes it again, as tools do that replace by
// force. Nothing of Weir's is on the new one.
func (w *World) renewService() {
	if !w.shielded() {
		return
	}
	s := &w.services.next().user
	*s = service{rv: s.rv + 1, exists: true, asked: s.asked, lead: s.asked}
	w.ledger.stripped, w.ledger.leaked = true, true
	w.touched = true
	w.log("user: makes the Service anew")
}

// observeUser shows the user's Service. Caches do not have one that no release has marked.
func (p *process) observeUser(in *decide.Input, sv *service, sl *slice) decide.Backend {
	canary, stable := hashNamed(in.Rollout.Status.Canary.Revision), hashNamed(in.Rollout.Status.Stable.Revision)
	b := decide.Backend{Name: "web", Exists: in.Fresh || sv.pin != (hash{}), Revision: pinName(sv.pin), Seen: pinName(sl.seen),
		ReadyCanary: sl.count(canary), Stamp: sv.stamp}
	b.Ports = portNames[sv.lead : sv.lead+1]
	if p.w.cfg.Turns && stable.template != 0 {
		t := p.w.target.at(p.View[kindTarget])
		b.Apart = !sv.asked.reaches(stable.template) && sv.asked.reaches(t.template)
		b.MissesCanary = in.Fresh && canary.template != 0 && !sv.asked.reaches(canary.template) && sv.asked.reaches(t.template)
		b.Outdated = !sv.pin.isWide() && !sv.lead.reaches(sv.pin.template) && p.w.fit(sv, sv.pin.template, &in.Rollout.Status) != sv.lead
	}
	return b
}

// checkReached: H22, at rest the user's Service reaches a version that serves, unless what
// users have written themselves does not fit together, leaves nothing that serves, or was
// turned when the version that runs was not known, or in the moment in which that was recorded.
// Nor does it hold while the workload rolls by itself: its controller never ends that if somebody
// scales it to the size that its old set has just then.
func (w *World) checkReached() {
	s, all, t := &w.services.live().user, w.sets.live(), w.target.live()
	known := !w.cfg.Turns || remembered(w.status()) == hashNamed(w.status().Stable.Revision).template.port()
	if w.resting && w.cfg.Turns && w.rollout.live().exists && remembered(w.status()) == 0 && w.stage() == v1alpha1.StageIdle && w.leader.decision.Waiting.Reason == decide.WaitNothing {
		w.violate("H22", "it is not recorded where the user's Service leads")
	}
	if !w.resting || !w.shielded() || !s.exists || t.replicas == 0 || !s.asked.reaches(t.template) {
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
		if (s.pin.isWide() || s.pin == o.hash) && s.lead.reaches(o.hash.template) {
			return
		}
	}
	switch {
	case !serves:
	case !known && w.ledger.restored && w.exempt(portLostInRestore):
	case !known && w.exempt(portUnknown):
	case w.leader.decision.Waiting.Reason == decide.WaitHoldBypassed && w.exempt(portInBypass):
	case (active > 1 || w.stage() == v1alpha1.StageAdopting) && w.leader.decision.Waiting.Reason == decide.WaitPaused && w.exempt(portInPausedRoll):
	case (w.ledger.leftPaused || w.ledger.forced) && !w.rollout.live().exists && w.exempt(portLeft):
	case s.pin == hashNamed(w.status().Stable.Revision) && !w.hasPods(s.pin) && w.exempt(pinnedWithoutPods):
	case w.mayLag():
	default:
		w.violate("H22", "the user's Service leads to port %d of %q, where nothing answers", s.lead, pinName(s.pin))
	}
}

// isHeldBack says whether the user's Service may be narrowed at rest: what was written with a
// template that is held does not fit the version that runs.
func (w *World) isHeldBack(st *v1alpha1.RolloutStatus) bool {
	s, stable, t := &w.services.live().user, hashNamed(st.Stable.Revision), w.target.live()
	return s.pin == stable && t.paused && t.template != stable.template && !s.asked.reaches(stable.template)
}
