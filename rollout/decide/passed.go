package decide

import (
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// A release records the steps that it passes, because an edit can move any gate to any step. Approvals and
// smoke tests are known by name. A soak time or an analysis has no name. It counts as passed if the
// release has left its step behind, or has passed one that is at least as strict with as much exposure.

// maxApprovals is the highest minApprovals of a gate.
const maxApprovals = 10

func jobKey(name string) string { return string(v1alpha1.GateJob) + "/" + name }

func approvalKey(name string, approvers int32) string {
	return fmt.Sprintf("%s/%s/%d", v1alpha1.GateApproval, name, max(approvers, 1))
}

// writtenTerms returns the terms of a step without regard to the replicas, so that scaling changes no record.
func (o *observation) writtenTerms(s step) gate.Terms {
	exposure := gate.Partial
	switch {
	case s.appended:
		return gate.Terms{}
	case s.isFull(o.shielded):
		exposure = gate.Everybody
	case s.weight == 0 && s.rules.ID() == "" && (o.shielded || s.replicas == nil):
		exposure = gate.Nobody
	}
	return gate.TermsOf(&s.gates, o.in.Rollout.Spec.Analysis, exposure)
}

// asPassed returns the record of a step whose gates pass at the exposure that the step asks for.
func (o *observation) asPassed(s step) v1alpha1.PassedStep {
	terms := o.writtenTerms(s)
	passed := v1alpha1.PassedStep{Weight: s.weight, Replicas: s.replicas, HoldSeconds: int64(terms.Hold / time.Second), Require: terms.Require}
	for i := range terms.Approvals {
		passed.Gates = append(passed.Gates, approvalKey(terms.Approvals[i].Name, terms.Approvals[i].MinApprovals))
	}
	for i := range terms.Jobs {
		passed.Gates = append(passed.Gates, jobKey(terms.Jobs[i].Name))
	}
	return passed
}

// asPassedAtWeight is like asPassed for a step that an edit has given more exposure than the release has.
func (o *observation) asPassedAtWeight(s step) v1alpha1.PassedStep {
	passed := o.asPassed(s)
	passed.Weight, passed.Replicas = o.st.Record.DesiredWeight, nil
	return passed
}

// recordPassed adds to the passed steps. If that drops the oldest, an edit may repeat it.
func (d *draft) recordPassed(passed v1alpha1.PassedStep) {
	r := &d.edit().Release
	r.PassedSteps = append(slices.Clone(r.PassedSteps[max(0, len(r.PassedSteps)+1-maxPassedSteps):]), passed)
}

// recordEarlierSteps records the steps before index as passed if an older version of Weir began the release.
// That has recorded only which approvals are pending.
func (d *draft) recordEarlierSteps(index int32) {
	r := &d.old.Release
	if len(r.PassedSteps) > 0 || r.StepIndex == 0 {
		return
	}
	for i := range index {
		if s := d.plan.at(i); !slices.ContainsFunc(r.PendingApprovals, func(name string) bool { return hasApproval(s.gates, name) }) {
			d.recordPassed(d.asPassed(s))
		}
	}
}

// firstOpenStep returns the first step with a gate that the release would skip by continuing at index, or
// else index.
func (o *observation) firstOpenStep(index int32) int32 {
	n, next := max(o.in.Target.Replicas, 1), o.plan.at(index)
	ahead := o.asPassed(next)
	if next.exposure(n, o.sharing) > o.st.Record.DesiredWeight {
		ahead = o.asPassedAtWeight(next)
	}
	skipsSteps := shortcutOf(&o.st.Release, o.in.Rollout.Spec.Analysis) != shortcutNone
	unmatched := slices.Clone(o.st.Release.PassedSteps)
	for i := range index {
		s := o.plan.at(i)
		needed := o.asPassed(s)
		covers := func(p v1alpha1.PassedStep) bool {
			isAsStrict := needed.Require == "" || p.Require == needed.Require || p.Require == v1alpha1.RequirePass
			return p.HoldSeconds >= needed.HoldSeconds && isAsStrict &&
				step{weight: p.Weight, replicas: p.Replicas}.exposure(n, o.sharing) >= s.exposure(n, o.sharing)
		}
		same := slices.IndexFunc(unmatched, func(p v1alpha1.PassedStep) bool {
			return p.Weight == s.weight && p.Replicas.String() == s.replicas.String()
		})
		isBehind := same >= 0 && s.exposure(n, o.sharing) < o.st.Record.DesiredWeight
		if isBehind {
			unmatched = slices.Delete(unmatched, same, same+1)
		}
		isCovered := isBehind || covers(ahead) || slices.ContainsFunc(o.st.Release.PassedSteps, covers)
		if o.lacksNamedGate(s) || !isCovered && !skipsSteps {
			return i
		}
	}
	return index
}

// lacksNamedGate reports whether a step has a smoke test that no passed step had, or an approval that none
// had with as many approvers.
func (o *observation) lacksNamedGate(s step) bool {
	hasPassed := func(key string) bool {
		return slices.ContainsFunc(o.st.Release.PassedSteps, func(p v1alpha1.PassedStep) bool { return slices.Contains(p.Gates, key) })
	}
	lacks := func(g v1alpha1.ApprovalGate) bool {
		for approvers := g.MinApprovals; approvers <= maxApprovals; approvers++ {
			if hasPassed(approvalKey(g.Name, approvers)) {
				return false
			}
		}
		return true
	}
	return slices.ContainsFunc(s.gates.Approvals, lacks) ||
		slices.ContainsFunc(s.gates.Jobs, func(g v1alpha1.JobGate) bool { return !hasPassed(jobKey(g.Name)) })
}

// leaveStep records that an edit moves the release to another step, which needs a verdict of its own.
func (d *draft) leaveStep() {
	r := &d.edit().Release
	r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), func(g v1alpha1.GateStatus) bool {
		return g.Type == v1alpha1.GateAnalysis && g.State == v1alpha1.GatePassed
	})
	if len(r.PassedSteps) == 0 { // See recordEarlierSteps. This entry has no gate, and no step at its weight is ever behind.
		d.recordPassed(v1alpha1.PassedStep{Weight: v1alpha1.FullWeight})
	}
	d.isRelocated = true
}
