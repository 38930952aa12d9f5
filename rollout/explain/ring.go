package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// ringPrefix marks the name of a CassandraRollout on the command line.
const ringPrefix = "wcr/"

// RingReference returns the command-line arguments that name r, including its namespace.
func RingReference(r *v1alpha1.CassandraRollout) string {
	return words.Reference(r.Namespace, ringPrefix+r.Name)
}

// RingState returns the reason and the message of a CassandraRollout's Ready condition.
func RingState(r *v1alpha1.CassandraRollout) (reason, message string) {
	return stateOf(v1alpha1.KindCassandraRollout, r.Status.Conditions)
}

// Ring describes the state of a CassandraRollout and the reasons for it.
type Ring struct {
	CassandraRollout string                `json:"cassandraRollout"`
	State            string                `json:"state"`
	Message          string                `json:"message"`
	Release          int64                 `json:"release,omitempty"`
	Datacenter       string                `json:"datacenter,omitempty"`
	Updated          string                `json:"updated,omitempty"`
	Gates            []v1alpha1.GateStatus `json:"gates,omitempty"`
	// Evidence is the result of the analysis, metric by metric.
	Evidence []string `json:"evidence,omitempty"`
	// Finished says how each finished datacenter has fared.
	Finished []string `json:"finished,omitempty"`
	// Checks lists the checks that did not pass.
	Checks []v1alpha1.CassandraCheck `json:"checks,omitempty"`
	Next   []string                  `json:"next,omitempty"`
	// Warnings, Obstacles, Pending and Unseen are as in an Explanation.
	Warnings  []string `json:"warnings,omitempty"`
	Obstacles []string `json:"obstacles,omitempty"`
	Pending   []string `json:"pending,omitempty"`
	Unseen    []string `json:"unseen,omitempty"`
}

// NewRing returns the explanation of r.
func NewRing(r *v1alpha1.CassandraRollout) Ring {
	v := SubjectOf(r).View(time.Time{})
	e := Ring{
		CassandraRollout: r.Namespace + "/" + r.Name, State: v.State, Message: v.Message, Gates: v.Gates, Checks: v.Checks, Finished: v.Finished,
		Evidence: v.evidenceLines(), Next: v.actionLines(), Warnings: printable(append([]string{v.Degraded()}, v.warnings()...)),
	}
	if v.HasRelease() {
		e.Release, e.Datacenter, e.Updated = v.Release.Number, v.Datacenter, v.Updated
	}
	return e
}

// ringGatesNow returns the current gates, including safety gates, or nil if the release is not progressing.
func ringGatesNow(r *v1alpha1.CassandraRollout) []v1alpha1.GateStatus {
	if r.Status.Release.Stage != v1alpha1.StageProgressing {
		return nil
	}
	return slices.Concat(r.Status.Release.SafetyGates, r.Status.Release.Gates)
}

// RingGates returns the names of the approvals that a release can ask for.
func RingGates(r *v1alpha1.CassandraRollout) []string { return SubjectOf(r).gateNames() }

// RingApplicable is like [Applicable], for a CassandraRollout.
func RingApplicable(r *v1alpha1.CassandraRollout, action v1alpha1.ApprovalAction, gate string) error {
	state, _ := RingState(r)
	if r.Status.Release.Number == 0 {
		return fmt.Errorf("CassandraRollout %s has had no release yet. To start one, change the template of its StatefulSets or run 'kubectl weir restart %s'", r.Name, RingReference(r))
	}
	switch action {
	case v1alpha1.ActionApprove, v1alpha1.ActionReject:
		if gates := RingGates(r); !slices.Contains(gates, gate) {
			hint := "it has none now"
			if len(gates) > 0 {
				hint = "they are " + strings.Join(gates, ", ")
			}
			return SubjectOf(r).checkUnlistedGate(action, gate, hint)
		}
	case v1alpha1.ActionPromote, v1alpha1.ActionExpedite:
		if r.Status.Release.Stage != v1alpha1.StageProgressing && (action == v1alpha1.ActionPromote || r.Status.Release.QueuedRevision == "") {
			return fmt.Errorf("CassandraRollout %s is %s, so there is nothing to %s. For details, run 'kubectl weir why %s'", r.Name, state, strings.ToLower(string(action)), RingReference(r))
		}
	case v1alpha1.ActionAbort, v1alpha1.ActionRetry:
		if r.Status.Release.Stage == v1alpha1.StageIdle {
			return fmt.Errorf("CassandraRollout %s has no release under way, so there is nothing to %s", r.Name, strings.ToLower(string(action)))
		}
	}
	return nil
}

// ringApprovals returns the approvals of the spec that a release can ask for in its current datacenter.
func ringApprovals(r *v1alpha1.CassandraRollout) (gates []*v1alpha1.ApprovalGate) {
	for _, step := range r.Spec.StepsOf(r.Status.Datacenter) {
		gates = append(gates, approvalsOf(step.Gates)...)
	}
	gates = append(gates, approvalsOf(r.Spec.Between)...)
	for _, step := range r.Spec.Steps { // After an edit, it can also ask for one of a finished datacenter.
		for _, a := range approvalsOf(step.Gates) {
			if slices.ContainsFunc(r.Status.Release.Gates, func(g v1alpha1.GateStatus) bool { return g.Name == a.Name }) &&
				!slices.ContainsFunc(gates, func(g *v1alpha1.ApprovalGate) bool { return g.Name == a.Name }) {
				gates = append(gates, a)
			}
		}
	}
	return gates
}
