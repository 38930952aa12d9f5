package sim

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file checks U7: neither renaming nor deleting the Rollout opens a gate.

// deletion is what users knew when they deleted the Rollout.
type deletion struct {
	// isRenamed is true if the StatefulSet has another Rollout.
	isRenamed bool
	// withheldPush is the generation of a push that was waiting, or 0.
	withheldPush int64
}

// noteDeletion remembers what the deletion must not release. In every third schedule, it is part of a rename.
func (env *environment) noteDeletion(policy v1alpha1.DeletionPolicy) {
	st, s := &env.live().Status, env.set.Live()
	env.isRenamed = env.isRenamed || env.Seed%3 == 2

	waiting := cmp.Or(st.Next.Revision, st.Release.QueuedRevision)
	if waiting == "" && st.Wait.Reason == v1alpha1.WaitApproval {
		waiting = st.Canary.Revision
	}
	if waiting == s.template.String() && policy != v1alpha1.DeletionRelease {
		env.withheldPush = s.pushedGeneration
	}
}

// checkLetGo checks the partition 0 with which a deleted Rollout rolls a version out.
func (env *environment) checkLetGo(s *set) {
	if env.isRenamed || env.withheldPush == s.pushedGeneration {
		env.Violate("U7", "the deletion of the Rollout rolls %s out", s.template)
	}
}

// createRollout creates the next Rollout of the StatefulSet.
func (env *environment) createRollout() {
	env.Log("user creates a Rollout")
	r := env.cfg.rollout()
	r.UID += "'"
	*env.rollout.Next() = r
	*env.approvals.Next() = nil
	env.saved, env.deletion = 0, deletion{}
}
