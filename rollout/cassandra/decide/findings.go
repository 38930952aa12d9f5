package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// maxAccepted is the maximum length of status.release.accepted.
const maxAccepted = 16

// A finding holds a release until its cause is gone or a user accepts it.
type finding struct {
	v1alpha1.Finding
	wait
	// datacenter is where the cause is.
	datacenter string
	// condition begins the sentence that tells users when to accept it.
	condition string
}

// currentFinding returns the finding that holds the release, or nil.
func (d *decider) currentFinding() *finding {
	if !d.hasTemplateToTry() {
		return nil
	}
	isPromoted := d.checkPromoted() // That excuses no later crash.
	for i := range d.st.Datacenters {
		if f := d.withdrawalFinding(&d.st.Datacenters[i]); f != nil && !isPromoted {
			return f
		}
		if f := cmp.Or(d.crashFinding(&d.st.Datacenters[i]), d.nodeLossFinding(&d.st.Datacenters[i])); f != nil {
			return f
		}
		if f := d.datacenterLossFinding(&d.st.Datacenters[i]); f != nil && !isPromoted {
			return f
		}
	}
	return nil
}

// awaitAcceptance reports whether a finding holds the release, and if so waits. A hold by the analysis comes first.
func (d *decider) awaitAcceptance() bool {
	f, recorded := d.currentFinding(), d.st.Release.Gates
	at := slices.IndexFunc(recorded, gate.IsRingFinding)
	if at >= 0 && (f == nil || recorded[at].Findings[0] != f.Finding) {
		d.edit().Release.Gates, at = slices.Delete(slices.Clone(recorded), at, at+1), -1
	}
	if f == nil || at < 0 && d.looksHarmful() {
		return false
	}
	if at < 0 {
		g, r := gate.HarmGate(f.summary, d.reference()).GateStatus, &d.edit().Release
		g.Findings = []v1alpha1.Finding{f.Finding}
		r.VerifiedAt, r.Gates = nil, append(slices.DeleteFunc(slices.Clone(r.Gates), hasNoApprovers), g)
	} else if a := d.approvals.Acceptance(recorded); a != nil {
		d.accept(f, a)
		return d.awaitAcceptance()
	}
	d.waiting = f.wait
	d.waiting.reason = WaitHeld
	d.waiting.decision = f.condition + ", run " + d.command("approve", gate.FindingGate(d.st.Release.Gates)) + ". Otherwise run " + d.command("abort") + "."
	if f.Type != v1alpha1.FindingWithdrawn && f.datacenter != d.st.Datacenter {
		d.waiting.decision += " That leaves " + f.datacenter + " as it is, so also restore its previous templates."
	}
	return true
}

// showCrashes lets a finding about crashes replace a wait that can last long without an alert. The wait for a node
// that is down stays, because it says how to get the node back.
func (d *decider) showCrashes() {
	w := d.waiting
	isQuiet := w.reason == WaitBack || w.reason == WaitFrozen || w.reason == WaitApproval
	keepsCrashing := func(dc v1alpha1.CassandraDatacenterStatus) bool { return d.crashFinding(&dc) != nil }
	if !isQuiet || d.stage() != v1alpha1.StageProgressing || !slices.ContainsFunc(d.st.Datacenters, keepsCrashing) || d.firstDown() != nil {
		return
	}
	if d.awaitAcceptance() && w.reason == WaitApproval {
		d.waiting.note(w.detail) // It may warn against changes of the schema.
	}
}

func hasNoApprovers(g v1alpha1.GateStatus) bool { return len(g.Approvers) == 0 }

// accept records the acceptance of a finding.
func (d *decider) accept(f *finding, a *v1alpha1.Approval) {
	r, user := &d.edit().Release, a.Spec.Approver.Username
	accepted := v1alpha1.Acceptance{Gate: a.Spec.Gate, Username: user, Findings: []v1alpha1.Finding{f.Finding}}
	r.Accepted = append([]v1alpha1.Acceptance{accepted}, r.Accepted[:min(len(r.Accepted), maxAccepted-1)]...)
	if f.Type == v1alpha1.FindingCrashes {
		dc := d.editDatacenter(f.datacenter)
		dc.RecentCrashes, r.PodFailures.Count = nil, 0
		dc.Update.Acceptances++
	}
	if f.Type == v1alpha1.FindingDataLoss {
		d.acceptLoss(f.datacenter)
	}
	d.event(EventNormal, "DifferenceAccepted", "Release", d.releaseName()+" continues, because "+words.Plain(user)+" has accepted this: "+f.summary)
}
