package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// both is the pin of a Service that Weir has widened to both versions.
var both = hash{weir: true}

// isWide says whether a pin selects the pods of all versions.
func (h hash) isWide() bool { return h.template == 0 }

// shielded says whether the user's Service is pinned during a release.
func (w *World) shielded() bool { return w.routed() || w.cfg.Switched }

// switchedSteps are the plans for a Service without a route.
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
func (w *World) fitsSwitch(p *process, e *decide.Effect) bool {
	switch user, to := &w.services.live().user, hashNamed(e.Revision); {
	case user.stamp > p.seq:
		return false
	case e.Raise:
		c := w.canaryOfWeir()
		return c != nil && (c.size == e.Size && c.pods <= e.Size && c.available >= e.Size || w.cfg.Mutant == WidenBeforeShrink)
	default:
		return to == both || to == user.pin || w.fitsService(p, e)
	}
}

// checkSwitch checks a write of the selector: H1, H3 and H26.
func (w *World) checkSwitch(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	user, to, canary := &w.services.live().user, hashNamed(e.Revision), hashNamed(st.Canary.Revision)
	jumps := !user.pin.isWide() && (user.pin == canary || to == canary)
	// The slices that the process has read must have shown the pods that stay.
	seen := p.seenPin
	hurries := user.pin == both && !seen.isWide() && seen != to
	// While two processes run, the other one may have moved the selector to the canary since this one read it.
	stale := w.stale(p) || user.pin == canary && p.backends[0].Revision != canary.String()
	if !to.isWide() && to != user.pin && (jumps || hurries) && !w.exemptIf(p.backends[0].Apart, switchOfPorts) && !w.exemptIf(stale, staleSwitch) {
		w.violate("H26", "the Service goes from %s to %s, and its slices showed %q", user.pin, to, pinName(seen))
	}
	if !e.Raise {
		return
	}
	allowed, n := decide.AllowedWeight(st), p.kept.target.replicas
	switch c := p.kept.sets.find(canary); {
	case w.stale(p) && user.stamp < st.Record.ExposureSeq && st.Release.VerifiedAt == nil && st.Release.DrainUntil == nil && w.exempt(staleSwitch):
		w.ledger.stripped, w.ledger.leaked = true, true
	case (!w.rollout.live().exists || w.rollout.live().UID != p.rollout.UID) && w.exempt(staleSwitch):
	case w.stale(p) && allowed == 0 && w.canaryOfWeir() == nil && w.exempt(staleSwitch): // There is no pod to expose.
	case allowed == 0 || to == canary && allowed < v1alpha1.FullWeight:
		w.violate("H1", "the Service selects %s, and %s is allowed", to, percent(allowed))
	case c == nil || c.available < podsFor(allowed, n):
		w.violate("H3", "the Service selects %s before the canary has its pods", to)
	case c.pods > podsFor(allowed, n):
		w.violate("H1", "the Service takes in %d canary pods, and %s is allowed", c.pods, percent(allowed))
	}
}

// checkSwitched checks the state of the selector: H13 and H27.
func (w *World) checkSwitched(st *v1alpha1.RolloutStatus, canary hash, c *set) {
	if walks(st) && st.Record.DesiredWeight > 0 || st.Record.StandIn != "" {
		w.ledger.served = w.ledger.served || w.slices.live().user.count(canary) > 0
		w.ledger.opened = true
	}
	if !w.ledger.opened {
		w.checkCallers(stageOf(st), canary, c)
	}
	if !w.resting || !walks(st) || st.Release.VerifiedAt == nil || st.Record.StandIn != "" {
		return
	}
	want := both
	switch st.Record.DesiredWeight {
	case 0:
		want = hashNamed(st.Stable.Revision)
	case v1alpha1.FullWeight:
		want = canary
	}
	switch pin := w.services.live().user.pin; {
	case pin == want:
	case w.rollout.live().Spec.Paused && w.exempt(selectorWhilePaused):
	case w.leader.backends[0].Apart && w.exempt(switchOfPorts):
	case w.mayLag():
	default:
		w.violate("H27", "at %s the Service selects %q", percent(st.Record.DesiredWeight), pinName(pin))
	}
}

// mutateSwitch shows the core a Service or a canary that is further along than it is.
func (w *World) mutateSwitch(in *decide.Input) {
	if !w.cfg.Switched {
		return
	}
	switch b, st := &in.Backends[0], &in.Rollout.Status; w.cfg.Mutant {
	case NarrowBeforeSlices:
		if b.Revision == v1alpha1.PinBoth {
			b.Seen = b.Revision
		}
	case NoServiceSeal:
		b.Stamp = st.Record.Seq
	default:
		for i := range in.Sets {
			in.Sets[i].Pods = min(in.Sets[i].Pods, in.Sets[i].Size)
		}
	}
}
