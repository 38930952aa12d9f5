package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

var defaultSteps = []v1alpha1.CassandraStep{{Name: "first", Nodes: intstr.FromInt32(1)}, {Name: "all", Nodes: intstr.FromString("100%")}}

// Steps returns the steps of a datacenter, with defaults. The last step has all nodes.
func Steps(spec *v1alpha1.CassandraRolloutSpec, datacenter string) []v1alpha1.CassandraStep {
	steps := spec.StepsOf(datacenter)
	if len(steps) == 0 {
		return defaultSteps
	}
	if steps[len(steps)-1].Nodes == defaultSteps[1].Nodes {
		return steps
	}
	return append(slices.Clip(steps), defaultSteps[1])
}

func (d *decider) steps() []v1alpha1.CassandraStep { return Steps(&d.in.Rollout.Spec, d.st.Datacenter) }

// TermsOf returns what a step waits for. mixed is true if old nodes are left to compare with.
func TermsOf(spec *v1alpha1.CassandraRolloutSpec, step *v1alpha1.CassandraStep, mixed bool) gate.Terms {
	exposure := gate.Everybody
	if mixed {
		exposure = gate.Partial
	}
	terms := gate.TermsOf(step.Gates, spec.Analysis, exposure)
	// Unlike in a Rollout, an analysis does not replace the default soak time.
	terms.Hold, terms.Ungated = gate.ImpliedHold, ""
	if step.Gates != nil {
		terms.Hold = step.Gates.Hold.Or(0)
	}
	return terms
}

// enterStep moves the release to steps[index]. If an edit has moved it, the nodes have not changed, so
// the clock of the gates keeps running.
func (d *decider) enterStep(steps []v1alpha1.CassandraStep, index int32) {
	if r := &d.st.Release; r.StepIndex == index && r.StepName == steps[index].Name {
		return
	}
	r := &d.edit().Release
	if r.StepIndex == atEntry {
		r.VerifiedAt, r.Gates, d.gates = nil, nil, nil
		d.beginUpdate()
	}
	r.StepIndex, r.StepName = index, steps[index].Name
	d.setGatesPending(d.st.Datacenter, true)
}

// evaluateGates evaluates the gates of a step, and reports whether all have passed.
func (d *decider) evaluateGates(terms gate.Terms) bool {
	promoted := d.checkPromoted()
	switch {
	case !d.hasTemplateToTry():
		return true
	case promoted:
		d.notePromotedApprovals(terms.Approvals)
		return true
	}
	if d.st.Release.VerifiedAt == nil {
		if o := d.in.Ring.WhyUnhealthy(-1); o != nil {
			d.awaitRing(o, "")
			d.waiting.soak = terms.Hold
			return false
		}
		d.edit().Release.VerifiedAt = new(metav1.NewMicroTime(gate.Second(d.soakStart()).Time))
	} else if o := d.whyBad(); o != nil {
		d.awaitRing(o, "")
		return false
	}
	isHeld := slices.ContainsFunc(d.st.Release.Gates, gate.IsHarm)
	if v := d.verdict(); v != nil && v.Lone && v.Value == v1alpha1.VerdictFail && terms.Require != "" && !isHeld {
		if len(d.st.Release.Gates) > 0 {
			d.edit().Release.Gates = nil // A restarted controller would lack this verdict and trust an earlier Pass.
		}
		// A Rollout would try a second pod, but this step does not allow a second node.
		d.waiting = wait{
			reason: WaitHeld, short: "a decision about the updated node", summary: "The only updated node is slightly worse than the others",
			detail:   "It may just own busier data" + words.Because(words.Headline(v.Message)) + ".",
			remedy:   "Raise nodes in this step to compare a second node.",
			decision: "Or run " + d.promoteOrAbort(),
		}
		return false
	}
	step := gate.Step{
		Terms: terms, Now: d.in.Now, Since: d.st.Release.VerifiedAt.Time, Recorded: d.st.Release.Gates,
		Rollout: d.reference(), Approvals: d.approvals, Verdict: d.verdict(),
	}
	standing := step.Evaluate()
	d.gates = standing.Gates
	d.wake(standing.LookAgain)
	if g := step.Harm(); g != nil && !isHeld {
		d.event(EventWarning, "LooksHarmful", "Hold", fmt.Sprintf("Release %d waits in %s, because the new version looks harmful: %s", d.edit().Release.Number, d.st.Datacenter, g.Message))
	}
	for i := range d.gates {
		switch g := &d.gates[i]; g.State {
		case v1alpha1.GatePassed:
		case v1alpha1.GateFailed:
			d.rollBack(g.Message)
			return false
		default:
			d.awaitGate(cmp.Or(d.lacksMetrics(terms.Timeout), g))
			return false
		}
	}
	if g := gate.Analysis(d.gates); g.IsUnproven() {
		d.edit().Release.UnprovenSteps++
		d.event(EventNormal, "StepUnproven", "Release", "The step in "+d.st.Datacenter+" "+g.Message)
	}
	return true
}

// looksHarmful reports whether the gates of the current step hold the release for harm, or are about to.
func (d *decider) looksHarmful() bool {
	a, v := d.in.Rollout.Spec.Analysis, d.verdict()
	return (slices.ContainsFunc(d.st.Release.Gates, gate.IsHarm) || v != nil && v.Doubt != "") &&
		a != nil && !a.Reports() && d.hasTemplateToTry() && !d.checkPromoted()
}

// hasTemplateToTry reports whether the current datacenter has a new template that has not failed. A mere
// revert needs no gates, and must not wait for the metrics of a failed template.
func (d *decider) hasTemplateToTry() bool { return d.hasTemplateToTryIn(d.st.Datacenter) }

func (d *decider) hasTemplateToTryIn(datacenter string) bool {
	return slices.ContainsFunc(d.in.Sets, func(s Set) bool {
		k := d.statusOf(&s)
		return s.Datacenter == datacenter && hasNewTemplate(k) && k.FailedRevision != k.Revision
	})
}

// metricsGrace is how long metrics may be missing during a soak time, as they are after a node's restart.
const metricsGrace = 5 * time.Minute

// lacksMetrics returns the analysis gate if it has had no metrics for metricsGrace, or nil. A soak time of
// hours must not hide that.
func (d *decider) lacksMetrics(timeout time.Duration) *gate.Gate {
	g := gate.Awaited(d.gates)
	if g == nil || g.Wait.Reason != gate.WaitMissingData || g.Deadline == nil {
		return nil
	}
	if due := g.Deadline.Add(metricsGrace - timeout); d.in.Now.Before(due) {
		d.wake(due)
		return nil
	}
	return g
}

// gapStart returns since when the step is known to lack metrics, or zero.
func (d *decider) gapStart() time.Time {
	v, began := d.verdict(), d.st.Release.VerifiedAt
	if v == nil || began == nil {
		return time.Time{}
	}
	if v.MissingSince.Before(began.Time) {
		return began.Time
	}
	return v.MissingSince
}

// awaitGate waits for a gate that has not passed.
func (d *decider) awaitGate(g *gate.Gate) {
	w := wait{reason: WaitReason(g.Wait.Reason), short: g.Wait.Message, summary: g.Summary(), gate: g.Name, until: g.Wait.Until}
	if g.Type == v1alpha1.GateApproval {
		w.decision = "It is " + g.Message + ". To approve it, run " + d.command("approve", g.Name) + "."
	}
	if v := d.verdict(); g.Type == v1alpha1.GateAnalysis && v != nil {
		w.detail = "The verdict is " + string(v.Step) + words.Because(words.Headline(v.Message)) + "."
	}
	switch g.Wait.Reason {
	case gate.WaitMissingData:
		w.remedy = "Check the metric source, and that it scrapes the nodes."
		w.arose = d.gapStart()
	case gate.WaitTimedOut:
		w.detail, w.decision = words.Capitalize(g.Wait.Cause)+".", "Run "+d.promoteOrAbort()
		if gate.IsHarm(g.GateStatus) {
			w.detail = words.Sentence(words.Capitalize(g.Wait.Cause)) + " The updated nodes keep serving."
			w.short = "a decision, because the new version looks harmful: " + g.Wait.Cause
		}
	default:
	}
	d.waiting = w
}

// restartSoak starts the soak time and the analysis over. Holds and given approvals stand.
func (d *decider) restartSoak() {
	r := &d.edit().Release
	r.VerifiedAt = nil
	r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), func(g v1alpha1.GateStatus) bool { return !gate.IsHarm(g) && hasNoApprovers(g) })
}

// trackDowntime stops the clock of the gates if a watched node has failed in its pod, or has been down for most of
// their time. An eviction alone says nothing about the change.
func (d *decider) trackDowntime() {
	start := d.st.Release.VerifiedAt
	if start != nil && slices.ContainsFunc(d.nodes, func(n node) bool {
		if !d.isDown(&n) || !d.isWatched(&n) {
			return false
		}
		since := d.fact(&n).Since
		isEvicted := n.pod == nil || n.pod.Terminating || n.pod.CreatedAt.After(since.Add(-time.Minute))
		return !isEvicted && d.updateOf(n.set.Datacenter).Acceptances == 0 || d.in.Now.Sub(since) > since.Sub(start.Time)
	}) {
		d.edit().Release.VerifiedAt = nil
	}
}

// whyBad returns an obstacle if a node of the current datacenter is down, or one that is watched.
func (d *decider) whyBad() *ring.Obstacle {
	isBad := func(n *node) bool { return d.isDown(n) && (n.set.Datacenter == d.st.Datacenter || d.isWatched(n)) }
	if firstOf(d.nodes, isBad) == nil {
		return nil
	}
	return d.in.Ring.WhyUnhealthy(-1)
}

// IsAnalysed reports whether the current step is being analyzed. A pod keeps its name when it is
// updated, so metrics count only from verifiedAt, after which no node changes its template.
func IsAnalysed(spec *v1alpha1.CassandraRolloutSpec, st *v1alpha1.CassandraRolloutStatus) bool {
	r := &st.Release
	return spec.Analysis != nil && r.Stage == v1alpha1.StageProgressing && r.StepIndex != atEntry && r.VerifiedAt != nil
}

// verdict returns the verdict on the current step, or nil.
func (d *decider) verdict() *gate.Verdict {
	v, r := d.in.Verdict, &d.st.Release
	if v == nil || !IsAnalysed(&d.in.Rollout.Spec, d.st) || v.Release != r.Number || !v.StepStart.Equal(r.VerifiedAt.Time) {
		return nil
	}
	return v
}

// applyVerdict stops a release whose analysis has failed, even while it is paused.
func (d *decider) applyVerdict() {
	v, spec := d.verdict(), &d.in.Rollout.Spec
	if v == nil || v.Value != v1alpha1.VerdictFail || v.Lone || d.revision(d.st.Datacenter) != d.st.Release.Revision {
		return // A different revision means a newer template, which may be the fix.
	}
	message := "the analysis failed in " + d.st.Datacenter + words.Because(strings.TrimSuffix(v.Message, "."))
	if spec.Analysis.Reports() {
		if d.st.Release.ReportedFailure == "" {
			d.edit().Release.ReportedFailure = words.Clip(message, 1024)
			d.event(EventWarning, "FailureReported", "Report", "The release continues because enforcement is Report, but "+message)
		}
		return
	}
	d.showVerdict()
	if spec.OnFailure == v1alpha1.FailureRollback {
		d.rollBack(message)
	} else {
		d.fail(message)
	}
}

// hasNewVerdict reports whether the verdict or its gate has changed since the last status update.
func (d *decider) hasNewVerdict() bool {
	if v := d.verdict(); v != nil && v.Value != d.st.Analysis.Verdict {
		return true
	}
	g := gate.Analysis(d.gates)
	return g != nil && !slices.ContainsFunc(d.st.Release.Gates, func(r v1alpha1.GateStatus) bool {
		return r.Type == g.Type && r.Name == g.Name && r.State == g.State && r.Reason == g.Reason
	})
}

func (d *decider) showVerdict() {
	v := d.verdict()
	if v == nil {
		return
	}
	shown := v1alpha1.AnalysisStatus{
		Verdict: v.Value, Reason: words.Clip(v.Reason, 64), Message: words.Clip(v.Message, 1024), Metrics: v.Metrics, Slices: v.Slices,
	}
	if !v.WindowEnd.IsZero() {
		shown.WindowEnd = gate.Second(v.WindowEnd)
	}
	if g := gate.Awaited(d.gates); g != nil {
		shown.EstimatedTime = g.Expected
	}
	d.edit().Analysis = shown
}
