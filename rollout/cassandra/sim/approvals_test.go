package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file checks K10: a release proceeds only with the required approvals.

// clockSkew is an upper bound on the difference between the clocks of two processes.
const clockSkew = 10 * time.Second

// follows reports whether the status executes a command that a user gave for the release.
func (env *environment) follows(action v1alpha1.ApprovalAction, now *v1alpha1.CassandraRolloutStatus, release int64) bool {
	if c := &now.Release.Command; c.Action == action {
		for _, a := range *env.approvals.Live() {
			if a.Name == c.Approval {
				return a.Spec.Action == action && a.Spec.Release == release && a.Spec.TargetRef.UID == env.owner.Live().UID
			}
		}
	}
	return false
}

// isRetry reports whether a status update is the first after a retry command.
func isRetry(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return now.Release.Command.Action == v1alpha1.ActionRetry && now.Release.Command != old.Release.Command
}

// trackRelease detects the start of a release. Retrying a node continues the release under a new number.
// Retrying a release that has ended starts a new one, which needs its own approvals.
func (env *environment) trackRelease(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	l, r := &env.ledger, &now.Release
	if r.Number != old.Release.Number {
		retried := env.follows(v1alpha1.ActionRetry, now, old.Release.Number)
		for node := range env.places {
			if n := env.restartIn(now, node); retried && n != nil {
				l.hadData[node] = l.hadData[node] && !s.readPods[node].ready
				if l.retriedPod[node] = n.PodUID; s.readPods[node].ready && (!n.WithRack || n.HostID == "") {
					l.acceptedHost[node] = s.answers.list[node].HostID
				}
			}
		}
		if !retried || !stageOf(old).UnderWay() || hasEnded(old, now) {
			l.release = release{since: r.Number}
			l.releases++
		}
	}
	if hasStopped(old, now) {
		for i := range env.nsets {
			if isChanged(env.known(i)) {
				l.admitted[env.datacenters[i]], l.stopped[templateNamed(env.known(i).Revision)] = 0, true
			}
		}
	}
	l.promoted = l.promoted || env.follows(v1alpha1.ActionPromote, now, r.Number)
}

// isApproved reports whether a user has approved a gate for this release in its datacenter, at or
// after a time.
func (env *environment) isApproved(gate string, st *v1alpha1.CassandraRolloutStatus, since time.Time) bool {
	for _, a := range *env.approvals.Live() {
		if a.Spec.Action != v1alpha1.ActionApprove || a.Spec.Gate != gate || a.Spec.TargetRef.UID != env.owner.Live().UID ||
			a.Spec.Revision != st.Release.Revision || a.CreationTimestamp.Time.Before(since) {
			continue
		}
		// The retry of a node renews only the approval of recovery restarts. A gate that has passed stays passed.
		hasPassed := st.Release.Passed != nil && slices.Contains(st.Release.Passed.Approvals, gate)
		if a.Spec.Release == st.Release.Number || hasPassed && a.Spec.Release >= env.ledger.since {
			return true
		}
	}
	return false
}

// mayPass reports whether the release may pass an approval gate in a datacenter.
func (env *environment) mayPass(gate string, datacenter int, st *v1alpha1.CassandraRolloutStatus) bool {
	if env.isApproved(gate, st, time.Time{}) || env.ledger.promoted && env.exempt(promoted) {
		return true
	}
	for i := range env.nsets {
		if k := env.known(i); env.datacenters[i] == datacenter && isChanged(k) && k.Revision != k.FailedRevision {
			return false
		}
	}
	return env.exempt(reverting)
}

// isChanged reports whether the release changes the template of a StatefulSet.
func isChanged(k *v1alpha1.StatefulSetStatus) bool {
	return k != nil && k.From != "" && k.From != k.Revision
}

// progress returns the number of nodes and of updated nodes in a datacenter, as s read them. changed is
// true if the release changes one of the datacenter's StatefulSets.
func (env *environment) progress(s *reconciler, datacenter int) (nodes, updated int, changed bool) {
	all, pods := &s.readSets, &s.readPods
	for i, at := range env.places {
		one := &all[at.set]
		if at.datacenter != datacenter || at.ordinal >= int32(one.replicas) {
			continue
		}
		nodes++
		if pods[i].template == env.released(at.set, one.update) && one.observed >= one.generation {
			updated++
		}
		changed = changed || isChanged(env.known(at.set))
	}
	return nodes, updated, changed
}

// checkBetween checks the approval between datacenters when a datacenter starts its steps or its first restart.
func (env *environment) checkBetween(s *reconciler, st *v1alpha1.CassandraRolloutStatus, updates bool) {
	l := &env.ledger
	if st.Release.StepIndex < 0 && !updates {
		l.entered = ""
		return
	}
	if stageOf(st) != v1alpha1.StageProgressing || l.entered == st.Release.Revision {
		return
	}
	l.entered = st.Release.Revision
	here, finished := 0, false
	for dc, name := range datacenterNames[:env.cfg.Datacenters] {
		if name == st.Datacenter {
			here = dc
		} else if nodes, updated, changed := env.progress(s, dc); changed && nodes > 0 && nodes == updated {
			finished = true
		}
	}
	env.checkWithdrawn(here, st)
	isOther, isNew := env.admit(here)
	isLater := st.Datacenter != env.owner.Live().Spec.Datacenters[0].Name
	if (finished && isOther || isLater && isNew) && env.cfg.Between != nil && len(env.cfg.Between.Approvals) > 0 && !env.mayPass(env.cfg.Between.Approvals[0].Name, here, st) {
		env.Violate("K10", "%s begins without the approval between datacenters", st.Datacenter)
	}
}

// admit notes that a datacenter is entered. isOther is true if that brings another template than the last
// time, and isNew if it is not the previous one either.
func (env *environment) admit(datacenter int) (isOther, isNew bool) {
	admitted := &env.ledger.admitted[datacenter]
	before := *admitted
	for i := env.nsets - 1; i >= 0; i-- {
		if k := env.known(i); env.datacenters[i] == datacenter && isChanged(k) {
			*admitted = templateNamed(k.Revision)
			isOther = isOther || *admitted != before
			isNew = isNew || *admitted != before && k.Revision != k.PreviousRevision
		}
	}
	return isOther, isNew
}

// checkStep checks the approvals of every step that has its nodes before a further node of a datacenter is updated.
func (env *environment) checkStep(s *reconciler, node int, st *v1alpha1.CassandraRolloutStatus) {
	dc := env.places[node].datacenter
	_, updated, _ := env.progress(s, dc)
	for _, at := range env.places {
		if at.datacenter == dc && at.ordinal < int32(s.readSets[at.set].replicas) && env.known(at.set).From == "" {
			updated-- // A rack without a change fills no step.
		}
	}
	for i, step := range env.cfg.Steps {
		if count := int(step.Nodes.IntVal); count == 0 || updated < count {
			return
		}
		for _, gate := range approvalNames(step) {
			if !env.mayPass(gate, dc, st) {
				env.Violate("K10", "%s goes on without the approval of step %d", env.podName(node), i+1)
			}
		}
	}
}
