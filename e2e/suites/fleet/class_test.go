package fleet

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestClassExample releases with the example's class standard. The sandbox has no mesh, so the class's
// analysis cannot run, and the version must wait until the Rollout has its own.
func TestClassExample(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.MustKubectl(framework.Carol, "", "wait", "--for=condition=Ready", "rolloutclass/standard", "--timeout", f.Timeout.String())
	f.editClass("standard", func(c *v1alpha1.RolloutClassSpec) {
		always := &c.Policy.Windows[0]
		always.Days, always.From, always.To = nil, "00:00", "24:00"
	})
	f.start(v1alpha1.RolloutSpec{})
	f.useClass("standard")
	f.Await("the class", hasClass("standard"))
	f.Push("v2", nil)
	refused := inState(v1alpha1.ReasonInvalidSpec, 0)
	f.Await("the refusal", refused)
	f.Consistently("the version waits", quiet, refused)
	f.expectReplicaSets(1)
	f.expectText(f.weir("why", framework.Name), `the default analysis of RolloutClass "standard" cannot run`, "set spec.analysis")

	own := f.ErrorAnalysis()
	own.Enforcement = v1alpha1.EnforcementReport // This test sends no requests.
	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.Analysis = own })
	f.expectText(f.Await("the first step", atWeight(1)).Status.Release.Position, "1/4")

	f.editClass("standard", func(c *v1alpha1.RolloutClassSpec) { c.Defaults.Steps[0] = framework.Hold(1, "1s") })
	f.Await("the second step", atWeight(10))
	f.weir("promote", framework.Name)
	if spec := f.Await("the promotion", framework.Promoted(1)).Spec; spec.Steps != nil || spec.Expedite != nil {
		t.Errorf("the defaults were written into the Rollout: %+v", spec)
	}

	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.Steps = framework.HeldSteps(30) })
	f.Push("v3", nil)
	f.Await("the Rollout's own step", atWeight(30))
}

// TestClassAnalysis checks that the analysis of a class rolls a version back.
func TestClassAnalysis(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.createClass(v1alpha1.RolloutClassSpec{Defaults: v1alpha1.RolloutDefaults{Steps: framework.HeldSteps(50), Analysis: f.ErrorAnalysis()}})
	f.start(v1alpha1.RolloutSpec{})
	f.LoadGateway(framework.GatewayRate)
	f.Push("v2", map[string]string{"ERROR_RATE": "0.5"})
	f.expectText(f.Await("the rollback", framework.RolledBack(1)).Status.Release.Message, "errors: ")
}

// TestClassApproval checks that a team cannot skip the approval of the example's class critical, which
// two people then give, one of them in Slack.
func TestClassApproval(t *testing.T) {
	t.Parallel()
	const gate = "sre-leads"
	f := newTeam(t)
	f.GrantApprove("sre-leads", "rollouts/"+gate)
	f.Create(&v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "lax"}})
	f.editClass("critical", func(c *v1alpha1.RolloutClassSpec) { c.Defaults.Notifications = server.Notify(server.AppChannel) })
	f.useClass("critical")
	f.start(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(20, "1s"), framework.Hold(100, framework.UntilEnded)}})
	w := f.WatchRollout()
	expectWait := func(count string) {
		t.Helper()
		waits := func(r *v1alpha1.Rollout) bool { return r.Status.WaitingFor == "approval "+gate+" "+count }
		f.Await("the approval request", waits)
		f.Consistently("the approval request", quiet, waits)
	}
	f.Push("v2", nil)
	expectWait("0/2")

	f.editSpec(func(s *v1alpha1.RolloutSpec) {
		s.Steps[0].Gates.Approvals = []v1alpha1.ApprovalGate{{Name: gate, MinApprovals: 1}}
	})
	expectWait("0/2")
	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.Steps[0].Weight = s.Steps[1].Weight })
	expectWait("0/2")
	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.RolloutClassName = "lax" })
	f.expectText(framework.Message(f.Await("the refusal", framework.InState(v1alpha1.ReasonInvalidSpec))), "lax", gate)
	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.RolloutClassName = "" })
	expectWait("0/2")
	f.expectText(f.weir("promote", framework.Name), gate)
	expectWait("0/2")

	const request = "classapproval/shop waits for approval " + gate
	weirServer.Press(t, server.Carol, request, "Approve "+gate)
	weirServer.AwaitReply(t, server.Carol, "you may not answer gate "+gate)
	weirServer.Press(t, server.Alice, request, "Approve "+gate)
	expectWait("1/2")
	f.Must(w.Gap())
	for _, r := range w.Stop() {
		if r.Status.Record.DesiredWeight >= v1alpha1.FullWeight/2 {
			framework.Unsafe(t, "the canary got half of the traffic without the approval: %s", framework.Describe(r))
		}
	}
	f.expectText(f.Weir(0, framework.Bob, "approve", "--gate", gate, "--yes"), framework.Name)
	f.Await("the earlier promote to skip the last step", framework.Promoted(1))

	// No step is below the approval's weight any more, so the next version waits without pods.
	f.Push("v3", nil)
	expectWait("0/2")
	f.expectReplicaSets(1)
}

// TestUnusableClass checks that nothing begins or grows while a class is misspelled, forbidden or deleted.
func TestUnusableClass(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	expectRefusal := func(number int64, parts ...string) {
		t.Helper()
		f.expectText(framework.Message(f.Await("the refusal", inState(v1alpha1.ReasonInvalidSpec, number))), parts...)
	}
	f.start(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25, 50)})
	f.useClass("standrd")
	expectRefusal(0, `"standrd" does not exist`, v1alpha1.RolloutClassLabel)
	f.Push("v2", nil)
	f.Consistently("the refusal", quiet, inState(v1alpha1.ReasonInvalidSpec, 0))
	f.expectReplicaSets(1)

	f.createClass(v1alpha1.RolloutClassSpec{})
	f.Await("the first step", atWeight(25))
	restricted := &v1alpha1.RolloutClass{
		ObjectMeta: metav1.ObjectMeta{Name: "restricted"},
		Spec:       v1alpha1.RolloutClassSpec{AllowedNamespaces: &metav1.LabelSelector{MatchLabels: map[string]string{"trusted": "true"}}},
	}
	f.Create(restricted)
	f.MustKubectl(framework.Carol, "", "wait", "--for=condition=Ready", "rolloutclass/restricted", "--timeout", f.Timeout.String())
	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.RolloutClassName = restricted.Name })
	expectRefusal(1, "allowedNamespaces")
	f.label("trusted=true")
	f.Await("the class to be allowed", inState(v1alpha1.ReasonReleasing, 1))

	f.Delete(restricted)
	expectRefusal(1, `"restricted" does not exist`)
	f.EndStep(0)
	f.Consistently("the first weight", quiet, func(r *v1alpha1.Rollout) bool { return r.Status.Record.DesiredWeight == v1alpha1.FullWeight/4 })
	f.weir("abort", framework.Name)
	f.Await("the rollback", framework.InStage(v1alpha1.StageAborted))
}

// TestDefaultClass checks the order in which a Rollout finds its class. A default class affects all
// namespaces, so the test is not parallel.
func TestDefaultClass(t *testing.T) {
	f := newTeam(t)
	f.start(v1alpha1.RolloutSpec{})
	class := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "everyone", Annotations: map[string]string{v1alpha1.DefaultClassAnnotation: "true"}}}
	f.Create(class)
	t.Cleanup(func() { f.Must(f.Admin.Delete(context.WithoutCancel(t.Context()), class)) })
	f.Await("the default class", hasClass(class.Name))
	f.createClass(v1alpha1.RolloutClassSpec{})
	f.Await("the class of the namespace", hasClass(f.Namespace))
	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.RolloutClassName = "standard" })

	// The default analysis of this class knows no series of the sandbox's gateway.
	f.Await("the class of the spec", framework.InState(v1alpha1.ReasonInvalidSpec))
	f.Await("the name of that class", framework.Mentions(`RolloutClass "standard"`))
}

func hasClass(name string) framework.Condition {
	return func(r *v1alpha1.Rollout) bool {
		return r.Status.Class.Name == name && framework.State(r) == v1alpha1.ReasonStable
	}
}

// TestApprovalMovesToEarlierStep checks that a release still needs an approval that the class, and then the
// Rollout, moves to a weight that the release has passed.
func TestApprovalMovesToEarlierStep(t *testing.T) {
	t.Parallel()
	steps := func(weights ...int) (all []v1alpha1.Step) {
		for _, weight := range weights {
			all = append(all, framework.Hold(weight, "1s"))
		}
		all[0].Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "sre"}}
		return all
	}
	f := newTeam(t)
	expectWait := func(percent int32) {
		t.Helper()
		f.Await("the approval request", func(r *v1alpha1.Rollout) bool {
			return atWeight(percent)(r) && framework.State(r) == v1alpha1.ReasonWaitingForApproval
		})
		f.Consistently("the step", quiet, atWeight(percent))
	}
	f.createClass(v1alpha1.RolloutClassSpec{Defaults: v1alpha1.RolloutDefaults{Steps: steps(25, 100)}})
	f.start(v1alpha1.RolloutSpec{})
	f.Push("v2", nil)
	expectWait(25)
	f.editClass(f.Namespace, func(c *v1alpha1.RolloutClassSpec) { c.Defaults.Steps = steps(10, 25, 100) })
	expectWait(10)
	f.editSpec(func(s *v1alpha1.RolloutSpec) { s.Steps = steps(5, 10, 100) })
	expectWait(5)
	f.Weir(0, framework.Admin, "approve", framework.Name, "sre")
	if skipped := f.Await("the promotion", framework.Promoted(1)).Status.History[0].SkippedApprovals; len(skipped) > 0 {
		t.Errorf("the history says that %q were skipped", skipped)
	}
}
