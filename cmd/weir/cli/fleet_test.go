package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/lint"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/explain"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// fleetObjects returns the objects in testdata/fleet, and Rollouts in every state.
func fleetObjects(t *testing.T) []client.Object {
	t.Helper()
	var input lint.Input
	if err := errors.Join(readFile(&input, "testdata/fleet/platform.yaml", nil), readFile(&input, "testdata/fleet/cluster.yaml", nil)); err != nil {
		t.Fatal(err)
	}
	var objects []client.Object
	for _, item := range input.Objects {
		o := &unstructured.Unstructured{}
		if err := item.Decode(o); err != nil {
			t.Fatal(err)
		}
		objects = append(objects, o)
	}
	ago := func(hours time.Duration) *metav1.Time { return &metav1.Time{Time: time.Now().Add(-hours * time.Hour)} }
	add := func(namespace, name, state, waitingFor string, stage v1alpha1.Stage) *v1alpha1.RolloutStatus {
		r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, UID: "u", Labels: map[string]string{"app": name}}}
		r.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: name}
		r.Status = v1alpha1.RolloutStatus{
			Conditions: []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: state, Message: "The message."}}, WaitingFor: waitingFor,
			Class:   v1alpha1.ClassStatus{Name: map[string]string{"shop": "standard", "blog": "standard", "bank": "critical"}[namespace]},
			Stable:  v1alpha1.RevisionStatus{Revision: "old"},
			Release: v1alpha1.ReleaseStatus{Number: 7, Stage: stage, Position: "1/2", StartTime: ago(1)},
		}
		if stage.UnderWay() {
			r.Status.Canary = v1alpha1.RevisionStatus{Revision: "new", Replicas: 1, AvailableReplicas: 1}
		}
		objects = append(objects, r)
		return &r.Status
	}
	next := func(reason string, hours time.Duration) v1alpha1.NextStatus {
		return v1alpha1.NextStatus{Revision: "new", Reason: reason, Since: &metav1.MicroTime{Time: ago(hours).Time}}
	}
	const slot, freeze = "a slot in class standard", "Freeze sale to end at 2099-01-01T00:00Z"
	add("shop", "cart", v1alpha1.ReasonQueued, slot, v1alpha1.StageIdle).Next = next(v1alpha1.ReasonQueued, 11)
	add("shop", "search", v1alpha1.ReasonQueued, slot, v1alpha1.StageIdle).Next = next(v1alpha1.ReasonQueued, 10)
	add("blog", "feed", v1alpha1.ReasonQueued, slot, v1alpha1.StageIdle).Next = next(v1alpha1.ReasonQueued, 12)
	add("bank", "fix", v1alpha1.ReasonFrozen, freeze, v1alpha1.StageIdle).Next = next(v1alpha1.ReasonFrozen, 9)
	add("bank", "down", v1alpha1.ReasonServiceDown, freeze, v1alpha1.StageAborted).Next = next(v1alpha1.ReasonFrozen, 9)
	add("shop", "web", v1alpha1.ReasonReleasing, "pods", v1alpha1.StageProgressing)
	add("lab", "toy", v1alpha1.ReasonStable, "", v1alpha1.StageIdle)
	add("lab", "typo", v1alpha1.ReasonInvalidSpec, "", v1alpha1.StageIdle)
	objects[len(objects)-1].(*v1alpha1.Rollout).Spec.RolloutClassName = "standrd"
	add("mislabeled", "typo", v1alpha1.ReasonInvalidSpec, "", v1alpha1.StageIdle)
	for i := range 5 {
		add("blog", fmt.Sprint("bad", i), v1alpha1.ReasonRolledBack, "", v1alpha1.StageAborted).History = []v1alpha1.HistoryEntry{{EndTime: ago(1)}}
	}
	for name, by := range map[string]struct{ author, approver string }{"pay": {"carol", "bob"}, "mine": {"alice", "bob"}, "seen": {"carol", "alice"}} {
		release := &add("bank", name, v1alpha1.ReasonWaitingForApproval, "approval sre-leads 1/2", v1alpha1.StageProgressing).Release
		release.ChangeAuthor = by.author
		if name == "pay" {
			release.Notices = []v1alpha1.Notice{{Subject: "audit", Message: "neighbors: calls audit, which the stable version does not call"}}
		}
		release.Gates = []v1alpha1.GateStatus{{
			Type: v1alpha1.GateApproval, Name: "sre-leads", State: v1alpha1.GateWaiting, Approvers: []string{by.approver},
			AskedAt: ago(map[string]time.Duration{"pay": 15, "mine": 14, "seen": 13}[name]),
		}}
	}
	idle := add("bank", "idle", v1alpha1.ReasonStable, "", v1alpha1.StageIdle)
	idle.Conditions = append(idle.Conditions, class.CapacityCondition("it does not fit the Deployment"))
	idle.History = []v1alpha1.HistoryEntry{{Number: 7, Revision: "old", Result: v1alpha1.ResultPromoted, ExpeditedBy: "bob"}}
	return objects
}

// TestFleetCommands runs each "$" line of the golden files on a new cluster, and compares its output, writes
// and exit code. A line may begin with stdin=TEXT, forbid=METHOD:NAMESPACE/RESOURCE and missing=KIND.
func TestFleetCommands(t *testing.T) {
	t.Setenv("KUBECONFIG", "testdata/fleet/kubeconfig")
	for _, name := range []string{"views", "decisions", "freeze", "files", "kubectl"} {
		t.Run(name, func(t *testing.T) {
			file := "testdata/fleet/" + name + ".golden"
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for line := range strings.Lines(string(want)) {
				if command, ok := strings.CutPrefix(line, "$ "); ok {
					got = append(got, line+transcript(t, strings.Fields(command)))
				}
			}
			if *update {
				want = []byte(strings.Join(got, "\n"))
				if err := os.WriteFile(file, want, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(string(want), strings.Join(got, "\n")); diff != "" {
				t.Errorf("%s differs; if that is intended, run the test with -update (-want +got):\n%s", file, diff)
			}
		})
	}
}

// newStore returns the store of an apiServer.
func newStore(objects []client.Object) client.Client {
	scheme := daemon.NewScheme()
	tracker := clienttesting.NewObjectTracker(scheme, unstructured.UnstructuredJSONScheme)
	return fake.NewClientBuilder().WithScheme(scheme).WithObjectTracker(tracker).WithObjects(objects...).Build()
}

func transcript(t *testing.T, args []string) string {
	t.Helper()
	settings := map[string][]string{}
	for ; strings.Contains(args[0], "="); args = args[1:] {
		key, value, _ := strings.Cut(args[0], "=")
		settings[key] = append(settings[key], strings.Replace(value, ":", " ", 1))
	}
	api := &apiServer{store: newStore(fleetObjects(t)), forbidden: settings["forbid"], missing: settings["missing"]}
	server := httptest.NewServer(api)
	if args[0] != "lint" {
		args = append(args, "--server", server.URL)
	}
	out, err := runWithInput(t, strings.Join(settings["stdin"], ""), args...)
	server.Close()
	if err != nil {
		out += fmt.Sprintf("exit %d: %v\n", ExitCode(err), err)
	}
	var b strings.Builder
	for line := range strings.Lines(out) {
		b.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	for _, write := range api.writes {
		b.WriteString("> " + write + "\n")
	}
	return b.String()
}

func TestExpediteDoesNotGuessBetweenVersions(t *testing.T) {
	r, _ := secondRelease(v1alpha1.StageProgressing, v1alpha1.ActionExpedite)
	r.Spec.OnNewVersion, r.Status.Release.QueuedRevision = v1alpha1.NewVersionQueue, "fix"
	d, c := &decision{action: v1alpha1.ActionExpedite}, &cobra.Command{}
	d.bind(c, "")
	if _, err := (&session{}).record(t.Context(), withLeader(nil, r), explain.SubjectOf(r), d); err == nil || !strings.Contains(err.Error(), "revision fix waits for release 2") {
		t.Errorf("got %v, want a refusal that names both versions", err)
	}
	if err := errors.Join(c.Flags().Set("release", "2"), d.check(explain.SubjectOf(r))); err != nil {
		t.Errorf("with --release: %v", err)
	}
}

func TestExpediteBehindARelease(t *testing.T) {
	for _, tc := range []struct{ state, flags, want string }{
		{v1alpha1.ReasonReleasing, "", "--revision fix'"},
		{v1alpha1.ReasonReleasing, "--revision fix", "3 fix"},
		{v1alpha1.ReasonReleasing, "--release 3 --revision earlier", "is now at revision fix"},
		{v1alpha1.ReasonFrozen, "", "--revision running'"},
		{v1alpha1.ReasonFrozen, "--release 3", "3 fix"},
		{v1alpha1.ReasonFrozen, "--release 2", "2 running"},
		{v1alpha1.ReasonFrozen, "--revision running", "2 running"},
	} {
		r, _ := secondRelease(v1alpha1.StageProgressing, v1alpha1.ActionExpedite)
		r.Status.Canary.Revision, r.Status.Release.QueuedRevision = "running", "fix"
		r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: tc.state}}
		d, c, s := &decision{action: v1alpha1.ActionExpedite}, &cobra.Command{}, explain.SubjectOf(r)
		d.bind(c, "")
		if err := errors.Join(c.ParseFlags(strings.Fields(tc.flags)), d.check(s)); err != nil {
			fixture.WantTexts(t, err.Error(), tc.want)
		} else {
			fixture.WantTexts(t, fmt.Sprint(d.about(s).Release, " ", d.about(s).Revision), tc.want)
		}
	}
}

func TestBacktestUsesTheClass(t *testing.T) {
	const onlyClass = `{apiVersion: weir.dev/v1alpha1, kind: RolloutClass, metadata: {name: c}, spec: {defaults: {analysis: {sensitivity: High, templateRefs: [{name: own}]}}}}
---
{apiVersion: weir.dev/v1alpha1, kind: AnalysisTemplate, metadata: {name: own}, spec: {metrics: [{name: errors, type: Ratio, ratio: {bad: bad_total, total: all_total}}]}}
`
	for _, files := range [][]string{{"-"}, {"-", "testdata/fleet/rollout.yaml"}} {
		all, err := readFiles(t.Context(), files, strings.NewReader(onlyClass))
		if err != nil {
			t.Fatal(err)
		}
		var p backtestOptions
		p.subject.Workload = "web"
		if err := p.loadTemplates(t.Context(), all, io.Discard); err != nil || len(p.subject.Templates) != 1 || p.subject.Analysis.Sensitivity != v1alpha1.SensitivityHigh {
			t.Errorf("%v: got %+v and %v, want the analysis of the class", files, p.subject, err)
		}
	}
}
