package explain

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func before(d time.Duration) *metav1.Time { return &metav1.Time{Time: noon.Add(-d)} }

// ringEdit modifies the CassandraRollout of a test case.
type ringEdit func(*v1alpha1.CassandraRollout)

// between returns a ring whose release has finished eu, and needs an approval to enter us. An earlier change has
// been through ap.
func between(edits ...ringEdit) *v1alpha1.CassandraRollout {
	r := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
	r.Spec.Between = &v1alpha1.Gates{Hold: "2h", Approvals: []v1alpha1.ApprovalGate{{Name: "next"}}}
	r.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "30m", Approvals: []v1alpha1.ApprovalGate{{Name: "dba"}}}}}
	st := &r.Status
	for _, name := range []string{"eu", "us", "ap"} {
		dc := v1alpha1.CassandraDatacenterStatus{Name: name, Update: v1alpha1.CassandraDatacenterUpdate{StartTime: before(100 * time.Hour), EndTime: before(99 * time.Hour)}}
		for _, set := range []string{name + "-r1", name + "-r2"} {
			dc.StatefulSets = append(dc.StatefulSets, v1alpha1.StatefulSetStatus{Name: set, From: set + "-a", Revision: set + "-b", Change: v1alpha1.TemplateChange{Fields: "image"}})
			st.Nodes = append(st.Nodes, v1alpha1.CassandraNodeStatus{Name: set + "-0", Datacenter: name, State: "UN", Updated: name == "eu"})
		}
		r.Spec.Datacenters, st.Datacenters = append(r.Spec.Datacenters, v1alpha1.CassandraDatacenter{Name: name}), append(st.Datacenters, dc)
	}
	st.Datacenters[0].Update = v1alpha1.CassandraDatacenterUpdate{
		StartTime: before(155 * time.Minute), EndTime: before(2 * time.Hour), LoadBefore: 60 << 30, LoadAfter: 59 << 30,
		Verdict: v1alpha1.VerdictPass, Change: v1alpha1.TemplateChange{Fields: "image"},
	}
	st.Conditions, st.Wait.Reason, st.Datacenter, st.Updated = ready(v1alpha1.ReasonWaitingForApproval), v1alpha1.WaitApproval, "us", "0/2"
	st.Release.ReleaseStatus = v1alpha1.ReleaseStatus{
		Number: 7, Stage: v1alpha1.StageProgressing, StepIndex: -1, StartTime: before(3 * time.Hour), PendingApprovals: []string{"next", "dba"},
		Gates: []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "next", State: v1alpha1.GateWaiting}},
	}
	for _, apply := range edits {
		apply(r)
	}
	return r
}

// pushedLate makes the update of eu that of an earlier release.
func pushedLate(r *v1alpha1.CassandraRollout) {
	for i := range r.Status.Datacenters[0].StatefulSets {
		set := &r.Status.Datacenters[0].StatefulSets[i]
		set.PreviousRevision, set.From, set.Updated = set.From, "", true
	}
}

func operated(r *v1alpha1.CassandraRollout) {
	r.Spec.Datacenters[0].Selector.MatchLabels = map[string]string{"cassandra.datastax.com/datacenter": "eu"}
}

func stopped(r *v1alpha1.CassandraRollout) {
	r.Status.Conditions, r.Status.Release.Stage = ready(v1alpha1.ReasonRolledBack), v1alpha1.StageAborted
	r.Status.Wait = v1alpha1.WaitStatus{Reason: v1alpha1.WaitRevert, Remedy: "Revert."}
}

func otherChange(r *v1alpha1.CassandraRollout) { r.Status.Datacenters[0].Update.Change.Fields = "env" }

func TestFinishedDatacenters(t *testing.T) {
	const fared = " and took 35m. Crashes: none. Load: 60.0 GiB before, 59.0 GiB after. Verdict: Pass."
	for name, tc := range map[string]struct {
		ring *v1alpha1.CassandraRollout
		want string
	}{
		"ThisRelease":    {between(), "eu finished 2h ago" + fared},
		"Rejected":       {between(stopped), "eu finished 2h ago" + fared},
		"EarlierRelease": {between(pushedLate), "eu finished in an earlier release 2h ago" + fared},
		"OtherChange":    {between(pushedLate, otherChange), "eu finished a different change 2h ago" + fared},
		"CrashedAndUnknown": {between(func(r *v1alpha1.CassandraRollout) {
			u := &r.Status.Datacenters[0].Update
			u.Crashes, u.LastCrashTime, u.LoadAfter, u.Verdict, r.Status.Nodes[0].Updated = 2, before(5*time.Minute), 0, "", false
		}), "eu finished 2h ago and took 35m. Crashes: 2, most recently 5m ago. Load: 60.0 GiB before, unknown after. Verdict: none, because spec.analysis is not set."},
		"SkippedAnalysis": {between(func(r *v1alpha1.CassandraRollout) {
			r.Spec.Analysis, r.Status.Datacenters[0].Update.Verdict = &v1alpha1.Analysis{}, ""
		}), "eu finished 2h ago" + strings.Replace(fared, "Pass", "none, because its last step did not wait for one", 1)},
		"BeenThroughBoth": {between(pushedLate, func(r *v1alpha1.CassandraRollout) { r.Status.Datacenters[1].Update.EndTime = before(time.Hour) }), ""},
		"Unfinished":      {between(func(r *v1alpha1.CassandraRollout) { r.Status.Datacenters[0].Update.StartTime = before(time.Minute) }), ""},
		"Restarting":      {between(func(r *v1alpha1.CassandraRollout) { r.Status.Release.StepIndex, r.Status.Release.Gates = 0, nil }), ""},
	} {
		if got := strings.Join(SubjectOf(tc.ring).View(noon).Finished, "\n"); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
	expectLines(t, []string{"eu finished at Mar 4 10:00 UTC" + fared}, NewRing(between()).Finished)
}

// TestTakeBack checks the advice that follows the approval.
func TestTakeBack(t *testing.T) {
	const (
		abort  = "To stop the release before us, run 'kubectl weir abort wcr/db -n shop --release 7'. No node of us restarts. The nodes of eu keep their new template."
		roll   = "To roll back the updated nodes of this datacenter"
		revert = "To take eu back and restore all old templates, run 'kubectl weir abort wcr/db -n shop --revert --release 7'."
		own    = "To restore the old templates of us, run 'kubectl weir abort wcr/db -n shop --revert --release 7'. That does not change eu."
		undo   = "Then, to take eu back, run 'for r in eu-r1-a eu-r2-a; do kubectl rollout undo"
	)
	for name, tc := range map[string]struct {
		ring *v1alpha1.CassandraRollout
		want []string
	}{
		"ThisRelease": {between(), []string{abort, revert}},
		"OlderController": {between(func(r *v1alpha1.CassandraRollout) {
			r.Status.Datacenters[0].Update = v1alpha1.CassandraDatacenterUpdate{}
		}), []string{abort, revert}},
		"EarlierRelease": {between(pushedLate), []string{abort, own, undo}},
		"Rejected":       {between(pushedLate, stopped), []string{own, undo, "To release the same version again"}},
		"OtherChange":    {between(pushedLate, otherChange), []string{abort}},
		"AfterRevert":    {between(pushedLate, func(r *v1alpha1.CassandraRollout) { r.Status.Datacenters[0].Update.Revert = true }), []string{abort}},
		"OneRack": {
			between(pushedLate, func(r *v1alpha1.CassandraRollout) { r.Status.Datacenters[0].StatefulSets[0].Updated = false }),
			[]string{abort, own, "Then, to take eu back, run 'for r in eu-r2-a; do"},
		},
		"UnknownRevision": {
			between(pushedLate, func(r *v1alpha1.CassandraRollout) { r.Status.Datacenters[0].StatefulSets[0].PreviousRevision = "" }),
			[]string{abort, own, "Then, to take eu back, apply its previous templates again."},
		},
		"Operator":         {between(operated), []string{abort, "To take eu back, abort the release first, and then revert the change in each CassandraDatacenter"}},
		"OperatorRejected": {between(operated, stopped), []string{"To take eu back, revert the change in each CassandraDatacenter", "To release the same version again"}},
		"PartlyUpdated":    {between(func(r *v1alpha1.CassandraRollout) { r.Status.Nodes[2].Updated = true }), []string{roll, revert}},
		"Superseded": {between(func(r *v1alpha1.CassandraRollout) {
			r.Status.History = []v1alpha1.HistoryEntry{{Number: 6, Result: v1alpha1.ResultSuperseded, StartTime: before(101 * time.Hour)}}
		}), []string{roll, revert}},
	} {
		if got := SubjectOf(tc.ring).View(noon).actionLines()[1:]; !slices.EqualFunc(got, tc.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

// TestUndoCommand runs the command in a shell, with a kubectl that prints its arguments.
func TestUndoCommand(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "kubectl"), []byte("#!/bin/sh\necho \"[$*]\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	r := between(pushedLate)
	r.Spec.Datacenters[0].ClusterRef = &v1alpha1.ClusterReference{Name: "far"}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", SubjectOf(r).takeBack()[1].CommandWith(" --kubeconfig k --context near"))
	cmd.Env = []string{"PATH=" + dir}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatal(err, string(out))
	}
	const format = "[rollout undo statefulset/%s %s --to-revision=[get controllerrevision %[1]s-a %s -o jsonpath={.revision}]]\n"
	const where = "-n shop --kubeconfig k --context near --context far"
	if want := fmt.Sprintf(format, "eu-r1", where) + fmt.Sprintf(format, "eu-r2", where); string(out) != want {
		t.Errorf("got\n%swant\n%s", out, want)
	}
}

func TestRequestToEnterDatacenter(t *testing.T) {
	r := between()
	r.Status.Release.PodFailures = v1alpha1.PodFailures{Count: 2, Message: "eu-r1-0 (eu): OOMKilled"}
	s := SubjectOf(r)
	const crashes = "Updated nodes have crashed 2 times in this release, most recently eu-r1-0 (eu): OOMKilled. The third crash stops it."
	const effect = "No node of us restarts. The nodes of eu keep their new template."
	n := s.Notice(v1alpha1.EventWaiting, "next", noon)
	expectLines(t, []string{crashes, s.View(noon).Finished[0], "A rejection stops the release. " + effect}, n.Details[1:])
	if len(n.Commands) != 3 || n.Commands[1].Line != s.revertCommand() || !strings.Contains(n.Commands[1].Purpose, "without gates") {
		t.Errorf("got the commands %q", n.Commands)
	}
	expectLines(t, []string{crashes}, NewRing(r).Warnings)
	expectLines(t, []string{effect, effect}, []string{s.Decisions()[1].Consequence, s.Decisions()[2].Consequence})

	n = SubjectOf(between(operated)).Notice(v1alpha1.EventWaiting, "next", noon)
	if got := fmt.Sprint(n); !strings.Contains(got, "then revert the change in each CassandraDatacenter") || strings.Contains(got, "--revert") {
		t.Errorf("under an operator, got %s", got)
	}
}

func TestMissingDataOffersBothDecisions(t *testing.T) {
	r := between()
	r.Status.Conditions, r.Status.Release.StepIndex, r.Status.Release.Gates = ready(v1alpha1.ReasonHeld), 0, nil
	r.Status.Wait = v1alpha1.WaitStatus{Reason: v1alpha1.WaitHeld, Obstacle: v1alpha1.RingObstacle{Type: "DataMissing"}, Remedy: "Check."}
	want := []string{"Check.", "To roll back the updated nodes", "If no data is missing, to accept the node as it is, run 'kubectl weir retry"}
	if got := SubjectOf(r).View(noon).actionLines(); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCrashesMarkTheirDatacenter(t *testing.T) {
	r := between(stopped)
	st := &r.Status
	st.Release.PodFailures.Count, st.Datacenters[0].Update.LastCrashTime, st.Datacenters[2].Update.LastCrashTime = 3, before(time.Minute), before(99*time.Hour)
	expectLines(t, []string{"xeu 2/2, us 0/2, ap 0/2"}, []string{stepsText(SubjectOf(r), noon)})
}

// TestPartialRelease checks a release that has finished eu, and has left out a StatefulSet of us.
func TestPartialRelease(t *testing.T) {
	r := between(stopped)
	st := &r.Status
	st.Datacenter, st.Updated, st.Release.Cause = "eu", "2/2", v1alpha1.CauseFailed
	st.Datacenters[1].StatefulSets[0].FailedRevision = "us-r1-b"
	st.History = []v1alpha1.HistoryEntry{{Number: 7, Result: v1alpha1.ResultAborted, Message: "left out"}}
	s := SubjectOf(r)
	summary, _ := s.Summary(noon)
	row := s.HistoryRows(noon)[0]
	expectLines(t, []string{"Stopped", "has stopped release 7", "+eu 2/2, xus 0/2, ap 0/2", "Aborted", "left out"},
		[]string{s.Standing(noon).Badge.Text, summary, stepsText(s, noon), row[2], row[6]})
}

// TestRingAcceptance checks that a ring offers to accept crashes, but not the findings of its analysis.
func TestRingAcceptance(t *testing.T) {
	for finding, want := range map[v1alpha1.FindingType]bool{v1alpha1.FindingCrashes: true, v1alpha1.FindingLooksWorse: false} {
		r, held := between(), gate.HarmGate("Nodes of eu keep crashing", "").GateStatus
		held.Findings = []v1alpha1.Finding{{Type: finding}}
		r.Status.Conditions, r.Status.Wait.Reason, r.Status.Release.Gates = ready(v1alpha1.ReasonHeld), v1alpha1.WaitHeld, []v1alpha1.GateStatus{held}
		name := gate.FindingGate(r.Status.Release.Gates)
		hasButton := slices.ContainsFunc(SubjectOf(r).Decisions(), func(d Decision) bool { return d.Gate == name })
		if err := RingApplicable(r, v1alpha1.ActionApprove, name); hasButton != want || (err == nil) != want {
			t.Errorf("%s: has a button: %t, error: %v", finding, hasButton, err)
		}
	}
}
