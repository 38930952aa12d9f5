package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// both is the pin of a Service that selects both versions during a release.
var both = hash{weir: true}

// selectsAll reports whether a pin selects the pods of all versions.
func (h hash) selectsAll() bool { return h.template == 0 }

// pinsService reports whether the user's Service is pinned during a release.
func (env *environment) pinsService() bool { return env.routed() || env.cfg.Switched }

// switchedSteps returns the step lists for a Service without a route.
func switchedSteps() [][]v1alpha1.Step {
	return [][]v1alpha1.Step{
		parseSteps("pods=100%:name=preview:hold=10s,100:name=live:hold=1m"),
		parseSteps("pods=100%:name=preview:approve=go,100:name=live:hold=30s"),
		parseSteps("pods=100%,20:name=live:hold=30s,50"),
		parseSteps("10,30:hold=20s:approve=sre"),
		parseSteps("0,pods=1:name=live,50:nogates"),
		parseSteps("100:hold=1m"),
		nil,
	}
}

// fitsSwitch checks the preconditions of a pin without a route.
func (env *environment) fitsSwitch(p *process, e *decide.Effect) bool {
	switch user, to := &env.services.live().user, hashNamed(e.Revision); {
	case user.token > p.seq:
		return false
	case e.Raise:
		c := env.canaryOfWeir()
		return c != nil && (c.size == e.Size && c.pods <= e.Size && c.available >= e.Size || env.cfg.Mutant == UnpinBeforeShrink)
	default:
		return to == both || to == user.pin || env.fitsService(p, e)
	}
}

// checkSwitch checks a write of the selector: H1, H3 and H26.
func (env *environment) checkSwitch(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	user, to, canary := &env.services.live().user, hashNamed(e.Revision), hashNamed(st.Canary.Revision)
	jumps := !user.pin.selectsAll() && (user.pin == canary || to == canary)
	// The EndpointSlices that p read must already include the pods that stay selected.
	seen := p.seenPin
	skipsWait := user.pin == both && !seen.selectsAll() && seen != to
	// Another process may have moved the selector to the canary since p read it.
	stale := env.stale(p) || user.pin == canary && p.backends[0].Revision != canary.String()
	if !to.selectsAll() && to != user.pin && (jumps || skipsWait) && !env.exemptIf(p.backends[0].Apart, switchOfPorts) && !env.exemptIf(stale, staleSwitch) {
		env.violate("H26", "the Service goes from %s to %s, and its slices showed %q", user.pin, to, pinName(seen))
	}
	if !e.Raise {
		return
	}
	allowed, n := decide.AllowedWeight(st), p.kept.target.replicas
	switch c := p.kept.sets.find(canary); {
	case env.stale(p) && user.token < st.Record.ExposureSeq && st.Release.VerifiedAt == nil && st.Release.DrainUntil == nil && env.exempt(staleSwitch):
		env.ledger.stripped, env.ledger.leaked = true, true
	case (!env.rollout.live().exists || env.rollout.live().UID != p.rollout.UID) && env.exempt(staleSwitch):
	case env.stale(p) && allowed == 0 && env.canaryOfWeir() == nil && env.exempt(staleSwitch): // There is no pod to expose.
	case allowed == 0 || to == canary && allowed < v1alpha1.FullWeight:
		env.violate("H1", "the Service selects %s, and %s is allowed", to, percent(allowed))
	case c == nil || c.available < podsFor(allowed, n):
		env.violate("H3", "the Service selects %s before the canary has its pods", to)
	case c.pods > podsFor(allowed, n):
		env.violate("H1", "the Service takes in %d canary pods, and %s is allowed", c.pods, percent(allowed))
	}
}

// checkSwitched checks the state of the selector: H13 and H27.
func (env *environment) checkSwitched(st *v1alpha1.RolloutStatus, canary hash, c *set) {
	if isProgressing(st) && st.Record.DesiredWeight > 0 || st.Record.StandIn != "" {
		env.ledger.served = env.ledger.served || env.slices.live().user.count(canary) > 0
		env.ledger.opened = true
	}
	if !env.ledger.opened {
		env.checkCallers(stageOf(st), canary, c)
	}
	if !env.resting || !isProgressing(st) || st.Release.VerifiedAt == nil || st.Record.StandIn != "" {
		return
	}
	want := both
	switch st.Record.DesiredWeight {
	case 0:
		want = hashNamed(st.Stable.Revision)
	case v1alpha1.FullWeight:
		want = canary
	}
	switch pin := env.services.live().user.pin; {
	case pin == want:
	case env.leader.backends[0].Apart && env.exempt(switchOfPorts):
	case env.mayLag():
	default:
		env.violate("H27", "at %s the Service selects %q", percent(st.Record.DesiredWeight), pinName(pin))
	}
}

// mutateSwitch makes pending changes to the Service or the canary appear complete to the core.
func (env *environment) mutateSwitch(in *decide.Input) {
	if !env.cfg.Switched {
		return
	}
	switch b, st := &in.Backends[0], &in.Rollout.Status; env.cfg.Mutant {
	case PinBeforeSlices:
		if b.Revision == v1alpha1.PinBoth {
			b.Seen = b.Revision
		}
	case NoServiceFence:
		b.Stamp = st.Record.Seq
	default:
		for i := range in.Sets {
			in.Sets[i].Pods = min(in.Sets[i].Pods, in.Sets[i].Size)
		}
	}
}
