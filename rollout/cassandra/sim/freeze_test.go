package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

var sale = &gate.Freeze{WaitingFor: "Freeze sale to end", Reason: "peak trading"}

// freeze creates a Freeze, or deletes it if scope is empty.
func (env *environment) freeze(scope v1alpha1.FreezeScope) {
	var next gate.Freezes
	if scope != "" {
		next.NoStart = sale
	}
	if scope == v1alpha1.FreezeAllProgress {
		next.NoGrowth = sale
	}
	if next != env.freezes {
		env.freezes = next
		env.Log("user: sets the Freeze to %q", scope)
	}
}

// changeFreezes lets users freeze and expedite in one schedule of eight.
func (env *environment) changeFreezes() {
	if env.Seed%8 != 7 {
		return
	}
	scopes := [...]v1alpha1.FreezeScope{"", v1alpha1.FreezeNewReleases, v1alpha1.FreezeAllProgress}
	if n := env.Rand.IntN(12); n < len(scopes) {
		env.freeze(scopes[n])
	} else if n == len(scopes) {
		env.createApproval(v1alpha1.ActionExpedite, "", "alice")
	}
}

// checkFrozen checks F1 and F2 at a status update. begins is true if the update begins a restart.
func (env *environment) checkFrozen(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus, begins bool) {
	if stageOf(old) != v1alpha1.StageProgressing {
		env.ledger.started = [maxSets]string{}
	}
	r := now.Restarting
	if !begins || r.Purpose != v1alpha1.RestartUpdate && r.Purpose != v1alpha1.RestartRecovery ||
		r.Revision == env.known(env.places[env.nodeOf(r.Datacenter, r.Pod)].set).From {
		return
	}
	before := env.ledger.started
	for i := range env.nsets {
		if k := env.known(i); k != nil { // A node can recover while another StatefulSet is deleted.
			env.ledger.started[i] = k.Revision
		}
	}
	// A retry of a node changes the release number, but not the start time.
	expedited := slices.ContainsFunc(*env.approvals.Live(), func(a v1alpha1.Approval) bool {
		return a.Spec.Action == v1alpha1.ActionExpedite && !a.CreationTimestamp.Add(clockSkew).Before(now.Release.StartTime.Time)
	})
	switch {
	case expedited:
	case s.freezes.NoGrowth != nil:
		env.Violate("F2", "%s gets a new template in a Freeze of all progress", r.Pod)
	case s.freezes.NoStart != nil && before != env.ledger.started:
		env.Violate("F1", "%s is the first node to get new templates in a Freeze", r.Pod)
	}
}
