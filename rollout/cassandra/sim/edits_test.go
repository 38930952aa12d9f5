package sim

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file lets users edit the spec during a release, and checks K18.

// datacenterUpdate describes the latest update of a node in a datacenter.
type datacenterUpdate struct {
	release int64
	// set is the node's StatefulSet, and template is what the node got.
	set      int
	template template
	// gates are the approvals that the steps have had ever since.
	gates []string
}

// approvalGate returns gates with one approval, or nil if name is empty.
func approvalGate(name string) *v1alpha1.Gates {
	if name == "" {
		return nil
	}
	return &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: name}}}
}

// parseSteps parses a list such as "1:sre,100%". A step without an approval soaks for a minute.
func parseSteps(list string) (steps []v1alpha1.CassandraStep) {
	for step := range strings.SplitSeq(list, ",") {
		nodes, gate, _ := strings.Cut(step, ":")
		steps = append(steps, v1alpha1.CassandraStep{Nodes: intstr.Parse(nodes), Gates: cmp.Or(approvalGate(gate), &v1alpha1.Gates{Hold: "1m"})})
	}
	return steps
}

func approvalNames(steps ...v1alpha1.CassandraStep) (names []string) {
	for _, step := range steps {
		if step.Gates != nil {
			for _, a := range step.Gates.Approvals {
				names = append(names, a.Name)
			}
		}
	}
	return names
}

// editSpec moves, adds or removes gates, or changes the order of the datacenters.
func (env *environment) editSpec() {
	edits := [...]struct{ steps, between string }{
		{"1:first,2,100%", "next"}, {"1,2:first,100%", ""}, {"1,100%:first", ""}, {"1:next,100%:first", ""}, {"100%:first", "next"}, {"1,2,100%", "first"},
	}
	if n := env.Rand.IntN(len(edits) + 2); n < len(edits) {
		env.editGates(parseSteps(edits[n].steps), approvalGate(edits[n].between))
	} else {
		env.reorder()
	}
}

func (env *environment) editGates(steps []v1alpha1.CassandraStep, between *v1alpha1.Gates) {
	o := env.owner.Next()
	o.Generation++
	o.Spec.Steps, o.Spec.Between, env.cfg.Steps, env.cfg.Between = steps, between, steps, between
	names := approvalNames(steps...)
	for i := range env.ledger.updates {
		u := &env.ledger.updates[i]
		u.gates = slices.DeleteFunc(u.gates, func(name string) bool { return !slices.Contains(names, name) })
	}
	env.Log("user: writes %d steps with the approvals %v, and gates between datacenters: %t", len(steps), names, between != noGates)
}

// reorder reverses the datacenters. The API server allows that during a release, because CEL compares such
// lists without regard to their order.
func (env *environment) reorder() {
	o := env.owner.Next()
	o.Generation++
	o.Spec.Datacenters = slices.Clone(o.Spec.Datacenters)
	slices.Reverse(o.Spec.Datacenters)
	env.Log("user: reverses the order of the datacenters")
}

// trackUpdate notes that Weir gives a node a template.
func (env *environment) trackUpdate(node int, st *v1alpha1.CassandraRolloutStatus) {
	at := &env.places[node]
	env.ledger.updates[at.datacenter] = datacenterUpdate{env.ledger.since, at.set, templateNamed(st.Restarting.Revision), approvalNames(env.cfg.Steps...)}
}

// checkPromotion checks K18 for each datacenter that keeps the new template that Weir gave it.
func (env *environment) checkPromotion(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &env.ledger
	if !hasEnded(old, now) || now.History[0].Result != v1alpha1.ResultPromoted {
		return
	}
	l.promotions++
	for dc, u := range l.updates {
		if now.Release.Stage == v1alpha1.StageAborted && env.known(u.set).HasFailed() {
			continue // The release has left out this StatefulSet, so a later one needs the approvals.
		}
		l.updates[dc] = datacenterUpdate{}
		if u.template != s.readPods[env.first[u.set]].template || u.template == l.stable[u.set] || u.template == l.failed[u.set].template {
			continue
		}
		if old.Datacenter == datacenterNames[dc] && old.Release.StepIndex >= 0 && u.release == l.since {
			u.gates = approvalNames(env.cfg.Steps...) // The release ends here, so new gates count too.
		}
		for _, gate := range u.gates {
			if !slices.ContainsFunc(*env.approvals.Live(), func(a v1alpha1.Approval) bool {
				isGiven := a.Spec.Action == v1alpha1.ActionApprove && a.Spec.Gate == gate && l.datacenterOf[a.Spec.Revision] == datacenterNames[dc]
				return a.Spec.Release >= u.release && (isGiven || a.Spec.Action == v1alpha1.ActionPromote)
			}) {
				env.Violate("K18", "%s is promoted, but nobody has given or skipped the approval %s in %s", u.template, gate, datacenterNames[dc])
			}
		}
	}
}
