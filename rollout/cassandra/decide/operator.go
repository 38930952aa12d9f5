package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// operatorKind returns the kind of the object from which an operator writes the StatefulSets of the current
// datacenter, or "" if none does.
func (d *decider) operatorKind() string {
	switch at := slices.IndexFunc(d.in.Sets, func(s Set) bool { return s.Operated && s.Datacenter == d.st.Datacenter }); {
	case at < 0:
		return ""
	case d.in.Sets[at].K8ssandra:
		return "K8ssandraCluster"
	default:
		return "CassandraDatacenter"
	}
}

// adviseOnOperator adds instructions for undoing a change under cass-operator. A revert alone gets
// stuck, because the operator writes no template while a pod is unready, and waits for each rack before
// it writes the next.
func (d *decider) adviseOnOperator() {
	r := d.st.Restarting
	isSlow := r != nil && !d.in.Now.Before(r.DownSince.Add(shortWait))
	needsAdvice := isSlow || slices.Contains([]WaitReason{WaitApproval, WaitHeld, WaitHold, WaitPaused}, d.waiting.reason)
	if !needsAdvice || d.stage() != v1alpha1.StageProgressing || d.operatorKind() == "" || !d.hasTemplateToTry() ||
		slices.ContainsFunc(d.nodes, func(n node) bool { return !d.canRollBack(&n) }) {
		return
	}
	if isSlow {
		d.waiting.note("Cassandra's log is that of the container server-system-logger.")
	}
	d.waiting.note("To undo the change, abort the release first, and then revert the " + d.operatorKind() + ".")
}
