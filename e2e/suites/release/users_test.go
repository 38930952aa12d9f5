package release

import (
	"context"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// grantGate lets the group sre-leads answer a gate of the shop.
func grantGate(f *framework.Fixture, gate string) {
	f.T.Helper()
	meta := f.Meta(gate)
	f.Create(&rbacv1.Role{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"weir.dev"}, Resources: []string{"rollouts/" + gate}, ResourceNames: []string{framework.Name}, Verbs: []string{"approve"}},
		{APIGroups: []string{"weir.dev"}, Resources: []string{"approvals"}, Verbs: []string{"create"}},
		{APIGroups: []string{"weir.dev"}, Resources: []string{"rollouts"}, Verbs: []string{"get"}},
	}})
	f.Create(&rbacv1.RoleBinding{
		ObjectMeta: meta,
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: gate},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: "sre-leads"}},
	})
}

func TestApproval(t *testing.T) {
	t.Parallel()
	step := framework.Hold(50, "1s")
	step.Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "sre-leads", MinApprovals: 2}}
	f := open(t, "approval", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step, framework.Hold(100, "1s")}})
	grantGate(f, "sre-leads")
	f.Push("v2", nil)
	r := f.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	kstatusIs(f, r, kstatus.CurrentStatus)
	if want := "approval sre-leads 0/2"; r.Status.WaitingFor != want {
		t.Errorf("waiting for %q, not %q", r.Status.WaitingFor, want)
	}
	if out := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(out, "kubectl weir approve shop sre-leads") {
		t.Errorf("why does not name the command:\n%s", out)
	}
	// An approver who can read only Rollouts must still get a useful explanation.
	if out := f.Weir(0, framework.Alice, "why", framework.Name); !strings.Contains(out, "kubectl weir approve shop sre-leads") {
		t.Errorf("why does not help an approver:\n%s", out)
	}
	if out := f.Weir(1, framework.Carol, "approve", framework.Name, "sre-leads"); !strings.Contains(out, "verb approve on rollouts/sre-leads") {
		t.Errorf("the refusal does not name the verb:\n%s", out)
	}
	f.Weir(0, framework.Alice, "approve", framework.Name, "sre-leads")
	f.Weir(0, framework.Alice, "approve", framework.Name, "sre-leads") // A repeated approval counts once.
	f.Await("the second approval request", func(r *v1alpha1.Rollout) bool { return r.Status.WaitingFor == "approval sre-leads 1/2" })
	f.Weir(0, framework.Bob, "approve", framework.Name, "sre-leads")
	r = f.Await("the promotion", framework.Promoted(1))
	if approvers := strings.Join(r.Status.History[0].Approvers, " "); !strings.Contains(approvers, "alice") || !strings.Contains(approvers, "bob") {
		t.Errorf("the history names %q as approvers", approvers)
	}
	f.NoneFailed()

	f.Push("v3", nil)
	f.Await("the approval request of the next release", func(r *v1alpha1.Rollout) bool { return r.Status.WaitingFor == "approval sre-leads 0/2" })
	f.Weir(0, framework.Bob, "reject", framework.Name, "sre-leads", "--reason", "not on a Friday")
	r = f.Await("the rejection", framework.RolledBack(2))
	if !strings.Contains(r.Status.Release.Message, "not on a Friday") {
		t.Errorf("the status does not give the reason: %q", r.Status.Release.Message)
	}
	f.NoneFailed()
}

// TestImpatientUser checks that the commands that users try on a slow release do not ship the new version.
func TestImpatientUser(t *testing.T) {
	t.Parallel()
	f := open(t, "impatient", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(20)})
	f.Push("v2", nil)
	revision := f.Await("the first step", framework.AtStep(0)).Status.Stable.Revision
	stable := f.PodsOf(revision)

	_, warnings, err := f.Kubectl(t.Context(), framework.GitOps, "", "rollout", "resume", "deployment/shop", "-n", f.Namespace)
	f.Must(err)
	if !strings.Contains(warnings, "Warning") {
		t.Errorf("resume mid-release gives no warning: %q", warnings)
	}
	d, err := f.Deployment(t.Context())
	f.Must(err)
	if !d.Spec.Paused {
		t.Fatal("a resume mid-release let the Deployment roll")
	}

	for _, command := range []string{"undo --to-revision=1", "restart"} {
		_, _, err = f.Kubectl(t.Context(), framework.GitOps, "", strings.Fields("rollout "+command+" deployment/shop -n "+f.Namespace)...)
		if err == nil || !strings.Contains(err.Error(), "paused deployment") {
			t.Errorf("kubectl rollout %s does not refuse the paused Deployment: %v", command, err)
		}
	}
	f.Survived(stable, revision)
	f.NeverServed(framework.ViaService, "v2")
	f.NoneFailed()

	f.Weir(0, framework.Admin, "promote", framework.Name)
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()

	f.MustKubectl(framework.GitOps, "", "rollout", "undo", "deployment/shop")
	f.Await("the undo as a release of its own", framework.Promoted(2))
	f.NoneFailed()
}

// scale sets the replicas through the subresource, as an HPA does.
func scale(f *framework.Fixture, replicas int32) {
	f.T.Helper()
	d := &appsv1.Deployment{ObjectMeta: f.Meta(framework.Name)}
	body := &autoscalingv1.Scale{
		ObjectMeta: f.Meta(framework.Name),
		Spec:       autoscalingv1.ScaleSpec{Replicas: replicas},
	}
	f.Must(f.Admin.SubResource("scale").Update(f.T.Context(), d, client.WithSubResourceBody(body)))
}

func TestScaleMidRelease(t *testing.T) {
	t.Parallel()
	f := open(t, "scale", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	next := f.Follow()
	f.Push("v2", nil)
	r := next("the first step", framework.AtStep(0))
	canary := r.Status.Canary.Revision
	scale(f, 8)
	f.Eventually("the canary to follow", func(context.Context) error {
		n := len(f.PodsOf(canary))
		return framework.Expect(n == 4, "it has %d pods", n)
	})
	scale(f, 6)
	f.EndStep(0)
	// Scale again during the handover, the riskiest moment.
	next("the handover", framework.InStage(v1alpha1.StageAdopting))
	scale(f, 7)
	r = f.Await("the promotion", framework.Promoted(1))
	f.Must(f.AwaitDeployment(t.Context(), "seven pods", func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == 7 && d.Status.Replicas == 7 }))
	if got := len(f.PodsOf(r.Status.Stable.Revision)); got != 7 {
		t.Errorf("the promoted version has %d pods, not 7", got)
	}
	f.NoneFailed()
}

// TestCrashLoop checks that a crashing version is rolled back without waiting for the progress deadline.
func TestCrashLoop(t *testing.T) {
	t.Parallel()
	f := open(t, "crash", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(20), ProgressDeadline: "10m"})
	f.Push("v2", map[string]string{"CRASH_AFTER": "1s"})
	r := f.Await("the rollback", framework.RolledBack(1))
	if !strings.Contains(r.Status.Release.Message, "crash") && !strings.Contains(r.Status.Release.Message, "restart") {
		t.Errorf("the status does not say that it crashes: %q", r.Status.Release.Message)
	}
	// Only requests routed to the crashing version may fail, either in its pods or at the gateway.
	gateway, service := f.Log(framework.ViaGateway).All(), f.Log(framework.ViaService).All()
	if bad := gateway.Of("v1").Bad().Total(); bad > 0 {
		framework.Unsafe(t, "stable failed %d requests", bad)
	}
	if bad := service.Bad().Total(); bad > 0 {
		framework.Unsafe(t, "%d requests to the Service failed", bad)
	}
	f.NeverServed(framework.ViaService, "v2")
}

// TestBreakGlass checks that a Deployment taken away from a running controller does a native rolling
// update without losing requests. The steps that the command prints must also work by hand.
func TestBreakGlass(t *testing.T) {
	t.Parallel()
	// The first step starts a rollback. The long drain keeps it from finishing before the last step, or
	// Weir would mark the new version as known bad.
	f := open(t, "glass", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(25), Capacity: &v1alpha1.Capacity{ScaleDownDelay: "1h"}})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	letgo := func(args ...string) string {
		return f.Weir(0, framework.GitOps, append([]string{"letgo", framework.Name}, args...)...)
	}
	steps := slices.DeleteFunc(strings.Split(letgo("--dry-run"), "\n"), func(line string) bool { return !strings.HasPrefix(line, "$ ") })
	for _, want := range []string{"label deployment/shop", "label service/shop", "patch service/shop", "rollout resume deployment/shop"} {
		if !slices.ContainsFunc(steps, func(step string) bool { return strings.Contains(step, want) }) {
			t.Fatalf("there is no step %q in %q", want, steps)
		}
	}
	if framework.PausedMode() { // Once by hand is enough.
		letgo()
		steps = nil
	}
	for _, step := range steps {
		args := strings.Fields(strings.ReplaceAll(strings.TrimPrefix(step, "$ kubectl "), "'", ""))
		f.MustKubectl(framework.GitOps, "", args...)
	}
	f.Must(f.AwaitDeployment(t.Context(), "the native roll", func(d *appsv1.Deployment) bool {
		return !d.Spec.Paused && framework.RolledOut(d)
	}))
	r := f.Await("the Rollout to say that it is not in charge", framework.InState(v1alpha1.ReasonUnsupported))
	kstatusIs(f, r, kstatus.CurrentStatus)
	if message := framework.Message(r); !strings.Contains(message, "weir.dev/rollout=off") {
		t.Errorf("the message does not name the label: %q", message)
	}
	f.Eventually("what Weir made to be gone", func(context.Context) error {
		out := f.MustKubectl(framework.Admin, "", "get", "services,replicasets", "-l", v1alpha1.ManagedLabel, "-o", "name")
		return framework.Expect(out == "", "left: %s", out)
	})
	f.NoneFailed()

	f.MustKubectl(framework.GitOps, "", "label", "deployment/shop", "weir.dev/rollout-")
	f.Await("the Rollout to be in charge again", framework.InState(v1alpha1.ReasonStable))
	f.AtRest()
	f.NoneFailed()
}
