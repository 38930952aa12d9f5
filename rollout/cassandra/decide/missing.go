package decide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// setName identifies a StatefulSet across clusters.
type setName struct{ datacenter, name string }

// setOf returns the name of a pod's StatefulSet.
func setOf(datacenter, pod string) setName {
	return setName{datacenter, pod[:max(0, strings.LastIndexByte(pod, '-'))]}
}

// watchMissing finds the StatefulSets that are in the status but not in the input. A user may be
// recreating one with larger volumes, or have mistyped a selector. Its status entry is kept until its
// nodes leave the ring; otherwise it would return with no template to roll back to, and skip every gate.
func (d *decider) watchMissing() {
	gone := d.in.Fresh && len(d.problems) == 0
	for i := len(d.st.Datacenters) - 1; i >= 0; i-- {
		datacenter := d.st.Datacenters[i].Name
		for j := len(d.st.Datacenters[i].StatefulSets) - 1; j >= 0; j-- {
			switch name := (setName{datacenter, d.st.Datacenters[i].StatefulSets[j].Name}); {
			case d.set(name) != nil || d.isLost(datacenter):
			case gone && d.in.Ring.IsAccountedFor():
				dc := &d.permit().Datacenters[i]
				dc.StatefulSets = slices.Delete(dc.StatefulSets, j, j+1)
			default:
				d.markMissing(name, v1alpha1.ReasonWorkloadNotFound, "is missing. Create it again, or correct its labels. If it is gone for good, remove its nodes from the ring.")
			}
		}
		if len(d.st.Datacenters[i].StatefulSets) == 0 {
			st := d.edit()
			st.Datacenters = slices.Delete(st.Datacenters, i, i+1)
		}
	}
}

// markMissing adds a StatefulSet to d.missing and reports a problem.
func (d *decider) markMissing(name setName, reason, why string) {
	d.missing = append(d.missing, name)
	d.problems = append(slices.Clip(d.problems), Problem{Reason: reason, Message: fmt.Sprintf("StatefulSet %s (%s) %s", name.name, name.datacenter, why)})
}

// markScaledToZero marks a StatefulSet that was scaled to zero with an unreleased template. It emits one
// warning, for the first such set.
func (d *decider) markScaledToZero(s *Set) {
	warned := d.scaledToZero || d.oldCondition(v1alpha1.ConditionReleased).Reason == v1alpha1.ReasonScaledToZero
	d.scaledToZero = true
	unless := "Unless they all ran it before"
	if s.Operated { // Medusa stops a datacenter and changes its template to restore it.
		unless = "If Medusa is restoring a backup, change nothing: the old template would cancel the restore. Otherwise, unless all nodes ran the new one before"
	}
	d.markMissing(setName{s.Datacenter, s.Name}, v1alpha1.ReasonBlocked,
		"has no pods and an unreleased template, which all its nodes would get at once. "+unless+", put the old template back before you scale it up.")
	if !warned {
		d.event(EventWarning, "ScaledToZero", "Hold", d.problems[len(d.problems)-1].Message)
	}
}

// set returns the named StatefulSet of the input, or nil.
func (d *decider) set(name setName) *Set {
	return firstOf(d.in.Sets, func(s *Set) bool { return s.Name == name.name && s.Datacenter == name.datacenter })
}

// isUnseen reports whether a node's datacenter is unreachable or its StatefulSet is missing.
func (d *decider) isUnseen(datacenter, pod string) bool {
	return d.isLost(datacenter) || len(d.missing) > 0 && slices.Contains(d.missing, setOf(datacenter, pod))
}

// planPartial replaces plan while the input lacks some StatefulSets, and draws no conclusions about the
// whole ring. A restart in another set is canceled if the node is still up, and completed otherwise.
func (d *decider) planPartial() {
	r := d.st.Restarting
	followed := r == nil || d.isUnseen(r.Datacenter, r.Pod) || d.follow()
	if p := d.lost(); p != nil {
		d.holdUnread()
		d.awaitRegion(p)
		return
	}
	if followed && d.stage() == v1alpha1.StageRollingBack && slices.ContainsFunc(d.in.Problems, Problem.mayBeInSpec) {
		// The remedy may be in spec.datacenters, which cannot change until the release has ended.
		d.endRollback()
		d.st.Release.Cause = v1alpha1.CauseFailed // So that another abort rolls back the rest.
	}
	d.waiting = problemWait(d.problems[0].Message)
	d.waiting.short = "StatefulSet " + d.missing[0].name + " to be back"
}
