package explain

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	cassandra "github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// PromotionSkips describes all that a promotion would give up now. It is empty if no gate is left to skip.
func (s *Subject) PromotionSkips() string {
	switch {
	case s.WaitsForSource():
		return "This skips the wait for the MetricSource and all steps, with their soak times, smoke tests and approvals, except those that a class requires. " +
			"Nothing judges the version while the source is down."
	case s.Release.Stage != v1alpha1.StageProgressing:
		return ""
	case s.ring != nil:
		return s.ringPromotionSkips()
	}
	terms := remainingTerms(s)
	var approvals []string
	for i := range terms {
		for j := range terms[i].Approvals {
			approvals = gate.AddNames(approvals, terms[i].Approvals[j].Name)
		}
	}
	approvals = slices.DeleteFunc(approvals, func(name string) bool { return s.hasPassed(v1alpha1.GateApproval, name) && !asksAgain(terms, name) })
	if s.Class != nil {
		for i := range s.Class.Spec.Policy.Approvals {
			approvals = gate.Without(approvals, []string{s.Class.Spec.Policy.Approvals[i].Name})
		}
	}
	// The steps are unknown if they are those of an unreadable class.
	gates := cmp.Or(s.listGates(terms, approvals), "any gates that they have")
	text := "This skips the rest of " + words.Join(" ", "step", s.Release.Position) + " and all later steps: " + gates + "."
	if gates := s.MissingClassApprovals(); len(gates) > 0 {
		text += " That does not skip the class's approval " + words.List(gates, len(gates)) + "."
	} else if name := ClassName(s.Object); name != "" && s.Class == nil {
		text += " It skips no approval that class " + name + " requires."
	}
	return words.Line(text)
}

// asksAgain reports whether a step after the first of terms has the named approval.
func asksAgain(terms []gate.Terms, name string) bool {
	return slices.ContainsFunc(terms[1:], func(t gate.Terms) bool {
		return slices.ContainsFunc(t.Approvals, func(a v1alpha1.ApprovalGate) bool { return a.Name == name })
	})
}

// ringPromotionSkips counts every later datacenter, because its template may be yet to come.
func (s *Subject) ringPromotionSkips() string {
	spec, at := &s.ring.Spec, max(currentDatacenter(s.ring), 0)
	approvals := gate.AddNames(nil, s.Release.PendingApprovals...)
	var terms []gate.Terms
	for i := at; i < len(spec.Datacenters); i++ {
		if i > at || i > 0 && s.isEntering() {
			terms = append(terms, gate.Terms{Hold: spec.GatesBetween().Hold.Or(0)})
		}
		steps := cassandra.Steps(spec, spec.Datacenters[i].Name)
		if i == at {
			steps = steps[min(max(int(s.Release.StepIndex), 0), len(steps)-1):]
		}
		for j := range steps {
			terms = append(terms, cassandra.TermsOf(spec, &steps[j], true))
		}
	}
	for _, name := range s.PendingApprovals() {
		if s.Approval(name) != nil {
			approvals = gate.AddNames(approvals, name)
		}
	}
	text := "This skips the wait for templates and the remaining gates of all datacenters" + words.Because(s.listGates(terms, approvals)) + "."
	if spec.Analysis != nil {
		text += " Metrics can no longer stop the release."
	}
	return words.Line(text + " Weir still checks the ring before each restart, and asks for its own approvals.")
}

// listGates lists the gates in terms, and the approvals. The first of terms is the current step.
func (s *Subject) listGates(terms []gate.Terms, approvals []string) string {
	var soaks, jobs, all []string
	for i := range terms {
		if hold := terms[i].Hold; hold > 0 && (i > 0 || !s.hasPassed(v1alpha1.GateHold, "")) {
			soaks = gate.AddNames(soaks, words.Span(hold))
		}
		for j := range terms[i].Jobs {
			if name := terms[i].Jobs[j].Name; i > 0 || !s.hasPassed(v1alpha1.GateJob, name) {
				jobs = gate.AddNames(jobs, name)
			}
		}
	}
	add := func(kind string, names []string) {
		if len(names) > 0 {
			all = append(all, kind+" ("+words.Join(", ", names...)+")")
		}
	}
	add("approvals", approvals) // They come first, because a chat cuts off long dialogs.
	add("soak times", soaks)
	add("smoke tests", jobs)
	if slices.ContainsFunc(terms, func(t gate.Terms) bool { return t.Require != "" }) {
		all = append(all, "the wait for verdicts of the analysis")
	}
	return words.List(all, len(all))
}

// hasPassed reports whether a gate of the current step has passed.
func (s *Subject) hasPassed(kind v1alpha1.GateType, name string) bool {
	return slices.ContainsFunc(s.Gates, func(g v1alpha1.GateStatus) bool {
		return g.Type == kind && g.Name == name && g.State == v1alpha1.GatePassed
	})
}

// addPromotion adds the advice to promote, with all that it gives up.
func (v *View) addPromotion(purpose, note string) {
	v.addDecision(purpose, v1alpha1.ActionPromote, words.Join(" ", v.PromotionSkips(), note))
}

// addRarePromotion is like addPromotion, for a state that has better options if isRare is true.
func (v *View) addRarePromotion(purpose string, isRare bool) {
	v.add(Action{Purpose: purpose, Command: v.DecisionCommand("promote"), Note: v.PromotionSkips(), Decision: v1alpha1.ActionPromote, IsRare: isRare})
}

// mayExpedite reports whether expedite would end the wait.
func (s *Subject) mayExpedite() bool {
	return (s.WaitsForTurn() || s.waitsForTemplates()) && !s.IsLetGo && s.Applicable(v1alpha1.ActionExpedite, "") == nil
}

// waitsForTemplates reports whether the release of a ring waits for the rest of a push.
func (s *Subject) waitsForTemplates() bool { return s.Wait.Reason == v1alpha1.WaitSettle }

// ringExpediteSkips is what expedite gives up in a ring.
const ringExpediteSkips = "No Freeze stops this release then, and it waits no longer for the templates of other racks or earlier datacenters."

// addExpedite adds the advice to expedite, with all that it gives up.
func (v *View) addExpedite(purpose string) {
	skips := "The release then ignores " + v.skippedWaits() + "."
	if v.ring != nil {
		skips = ringExpediteSkips
	}
	v.addDecision(purpose, v1alpha1.ActionExpedite, "That needs the RBAC verb expedite on "+Resource(v.Kind)+", and skips no step. "+skips)
}
