package explain

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// LocalPredecessor returns the predecessor that a version waits for if it exists in this cluster, or nil.
func (s *Subject) LocalPredecessor() *v1alpha1.PredecessorStatus {
	if p := s.Wait.Predecessor; p != nil && p.ClusterRef.Name == "" && p.State != v1alpha1.PredecessorNotFound {
		return p
	}
	return nil
}

// addPredecessor adds the command that explains the predecessor. If there is no next step yet, it also says what
// ends the wait.
func (v *View) addPredecessor(p *v1alpha1.PredecessorStatus) {
	switch {
	case len(v.Actions) > 0:
	case p.State == v1alpha1.PredecessorRolledBack, p.State == v1alpha1.PredecessorDegraded:
		v.addNote("Fix " + p.Title() + " first. This version keeps waiting until then.")
	case p.State == v1alpha1.PredecessorUnreachable:
		v.addNote("Fix what keeps Weir from reading " + p.Title() + ". The release then continues by itself.")
	case p.NeedsPerson():
		v.addNote("Check " + p.Title() + " and its entry in spec.releaseAfter.")
	case v.LooksWorse():
		v.addNote("Check the evidence. " + v.outlookIfWorse())
	default:
		v.addNote("The release continues by itself when the wait is over.")
	}
	if v.LocalPredecessor() == nil {
		return
	}
	name := p.Name
	if p.Kind == v1alpha1.KindCassandraRollout {
		name = ringPrefix + name
	}
	v.addKubectl("To see more about "+p.Title(), "weir why "+name)
}

// MayLackPredecessor reports whether a Rollout's version has failed in a way that another service could cause.
func (s *Subject) MayLackPredecessor() bool {
	cause := s.Release.Cause
	return s.rollout != nil && s.Release.StartTime != nil &&
		(s.looksHarmful() || s.hasFailed() && (cause == v1alpha1.CauseFailed || cause == v1alpha1.CauseDeadlineExceeded))
}

// Simultaneous names the Rollouts that began a release within a minute of the failed one, or returns "". It leaves
// out those of other namespaces, and those whose order is already set, unless a predecessor came late.
func (s *Subject) Simultaneous(others []*v1alpha1.Rollout) string {
	if !s.MayLackPredecessor() {
		return ""
	}
	start := s.Release.StartTime
	last := start.Add(time.Minute)
	if end := s.Ending(); end != nil && end.EndTime != nil && end.EndTime.After(last) {
		last = end.EndTime.Time
	}
	var names []string
	for _, r := range others {
		switch {
		case r.Namespace != s.Namespace, r.Name == s.Name, follows(r, s.rollout):
		case follows(s.rollout, r):
			if beganBetween(r, start.Time, last) {
				return fmt.Sprintf("Rollout %s is in spec.releaseAfter, but got its version after this release began. Retry once it is promoted. To keep the order next time, set %s on both workloads.", r.Name, v1alpha1.ChangeRefAnnotation)
			}
		case beganBetween(r, start.Add(-time.Minute), start.Add(time.Minute)):
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	switch len(names) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("Rollout %[1]s began a release within a minute of this one. If %[2]s needs the new version of %[1]s, add {name: %[1]s} to spec.releaseAfter of %[2]s.", names[0], s.Name)
	}
	return fmt.Sprintf("Rollouts %s began releases within a minute of this one. If %s needs the new version of one of them, name it in spec.releaseAfter of %[2]s.", words.List(names, maxNames), s.Name)
}

// beganBetween reports whether a release of r began between two times, inclusive.
func beganBetween(r *v1alpha1.Rollout, from, to time.Time) bool {
	isBetween := func(t *metav1.Time) bool { return t != nil && !t.Time.Before(from) && !t.After(to) }
	return isBetween(r.Status.Release.StartTime) || slices.ContainsFunc(r.Status.History, func(h v1alpha1.HistoryEntry) bool { return isBetween(h.StartTime) })
}

// follows reports whether r names first in spec.releaseAfter.
func follows(r, first *v1alpha1.Rollout) bool {
	return slices.ContainsFunc(r.Spec.ReleaseAfter, func(p v1alpha1.Predecessor) bool {
		return p.Name == first.Name && gate.IsLocalRollout(p.PredecessorReference)
	})
}
