package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// FinishedTitle is the title for View.Finished.
const FinishedTitle = "Finished datacenters"

// finishedDatacenter is a datacenter that a change has been through before it reaches the current one.
type finishedDatacenter struct {
	*v1alpha1.CassandraDatacenterStatus
	// byEarlierRelease is true if the release that updated it has ended, so that its templates count as stable.
	byEarlierRelease bool
	// hasOtherChange is true if that release is known to have changed something else than the current one does.
	hasOtherChange bool
}

// finishedDatacenters returns the finished datacenters of a ring while they matter for a decision: before the
// release enters another, while it needs an approval, and after it was stopped.
func (s *Subject) finishedDatacenters() (all []finishedDatacenter) {
	r := s.ring
	if r == nil || !s.isEntering() && len(s.PendingApprovals()) == 0 && s.Release.Stage != v1alpha1.StageAborted {
		return nil
	}
	here := datacenterStatus(r, s.Datacenter)
	changed := slices.IndexFunc(here.StatefulSets, hasNewTemplate)
	for i := range r.Spec.Datacenters {
		dc := datacenterStatus(r, r.Spec.Datacenters[i].Name)
		u := &dc.Update
		switch updated, nodes := countNodes(r, dc.Name); {
		case dc.Name == here.Name, updated == 0:
		case slices.ContainsFunc(dc.StatefulSets, hasNewTemplate):
			if u.IsFinished() || u.StartTime == nil && updated == nodes { // An older controller recorded no update.
				all = append(all, finishedDatacenter{CassandraDatacenterStatus: dc})
			}
		case changed >= 0 && (i < currentDatacenter(r) || isTestFor(dc, here.Name)) && isAhead(dc, here):
			theirs, ours := u.Change.Fields, here.StatefulSets[changed].Change.Fields
			all = append(all, finishedDatacenter{dc, true, theirs != "" && ours != "" && theirs != ours})
		}
	}
	return all
}

// isEntering reports whether the release of a ring has yet to begin the first step of its current datacenter.
func (s *Subject) isEntering() bool {
	return s.Release.Stage == v1alpha1.StageProgressing && s.Release.StepIndex < 0
}

// isTestFor reports whether dc has had a change that another datacenter has yet to finish.
func isTestFor(dc *v1alpha1.CassandraDatacenterStatus, other string) bool {
	return slices.ContainsFunc(dc.FirstFields, func(f v1alpha1.FirstField) bool { return slices.Contains(f.Pending, other) })
}

// isAhead reports whether an earlier release has finished dc after any has finished here.
func isAhead(dc, here *v1alpha1.CassandraDatacenterStatus) bool {
	isReverted := slices.ContainsFunc(dc.StatefulSets, func(set v1alpha1.StatefulSetStatus) bool { return set.From != "" })
	return !isReverted && dc.Update.IsFinished() && (here.Update.EndTime == nil || here.Update.EndTime.Before(dc.Update.EndTime))
}

// datacenterStatus returns the status of a datacenter. It has only the name if the controller has recorded none.
func datacenterStatus(r *v1alpha1.CassandraRollout, name string) *v1alpha1.CassandraDatacenterStatus {
	for i := range r.Status.Datacenters {
		if dc := &r.Status.Datacenters[i]; dc.Name == name {
			return dc
		}
	}
	return &v1alpha1.CassandraDatacenterStatus{Name: name}
}

// hasNewTemplate reports whether a StatefulSet has another template than before the release.
func hasNewTemplate(set v1alpha1.StatefulSetStatus) bool {
	return set.From != "" && set.From != set.Revision
}

// describeFinished says how each finished datacenter has fared. If now is zero, the times are absolute.
func (s *Subject) describeFinished(now time.Time) (lines []string) {
	when := func(t time.Time) string {
		if now.IsZero() {
			return "at " + words.Moment(t)
		}
		return Relative(t, now)
	}
	for _, dc := range s.finishedDatacenters() {
		u := &dc.Update
		if !u.IsFinished() {
			continue
		}
		line := dc.Name + " finished "
		switch {
		case dc.hasOtherChange:
			line += "a different change "
		case dc.byEarlierRelease:
			line += "in an earlier release "
		}
		line += when(u.EndTime.Time)
		if u.StartTime != nil {
			line += " and took " + Duration(u.EndTime.Sub(u.StartTime.Time))
		}
		crashes := "none"
		if u.Crashes > 0 {
			crashes = fmt.Sprint(u.Crashes)
			if u.LastCrashTime != nil {
				crashes += ", most recently " + when(u.LastCrashTime.Time)
			}
		}
		noVerdict := "none, because its last step did not wait for one"
		if s.ring.Spec.Analysis == nil {
			noVerdict = "none, because spec.analysis is not set"
		}
		lines = append(lines, fmt.Sprintf("%s. Crashes: %s. Load: %s before, %s after. Verdict: %s.", line, crashes,
			cmp.Or(Load(u.LoadBefore), "unknown"), cmp.Or(Load(u.LoadAfter), "unknown"), cmp.Or(verdictBadge(u.Verdict).Text, noVerdict)))
	}
	return printable(lines)
}

// crashes returns a sentence if updated nodes of a ring have crashed during its release.
func (s *Subject) crashes() []string {
	switch f := s.Release.PodFailures; {
	case s.ring == nil, s.Release.Stage != v1alpha1.StageProgressing && !s.hasFailed(), f.Count == 0 && f.Message == "":
		return nil
	case f.Count == 0, s.FindingGate() != "":
		return []string{words.Sentence("The latest crash: " + f.Message)}
	default:
		line := fmt.Sprintf("Updated nodes have crashed %s in this release", words.Count(f.Count, "time"))
		if line = words.Sentence(words.Join(", most recently ", line, f.Message)); !s.hasFailed() {
			line += " The third crash stops it."
		}
		return []string{line}
	}
}
