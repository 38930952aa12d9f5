package admission

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestWithoutMutatingPolicies covers clusters without MutatingAdmissionPolicy. There, a managed
// Deployment stays paused, and unsafe writes are rejected instead of corrected.
func TestWithoutMutatingPolicies(t *testing.T) {
	t.Parallel()
	old := framework.NewSandbox(t, "admission-paused", append(noTraffic, "--disable-mutating-policies")...)
	admin, err := old.Client(framework.Admin, client.Options{Scheme: scheme})
	framework.Must(t, err)
	framework.Must(t, chart.Install(t.Context(), admin, chart.InstallOptions{
		Values:            map[string]any{"mutatingAdmissionPolicy": map[string]any{"enabled": false}},
		WithoutController: true,
	}))

	for name, test := range map[string]func(*testing.T, *framework.Sandbox){
		"Unpause":           testUnpauseIsRefused,
		"WayBack":           testRefusalPointsToGit,
		"Label":             testLabelOffEndsThePause,
		"PauseNeedsRollout": testPauseNeedsRollout,
		"KeepLabel":         testLabelChangeIsRefused,
		"KeepAnnotations":   testAnnotationChangeIsRefused,
		"KeepUnpaused":      testUnpausedTemplateIsRefused,
		"KeepStatus":        testStatusKeepsTheHold,
		"KeepStrategy":      testStrategyIsKept,
		"OrphanDeployment":  testOrphanDeployment,
		"OrphanStatefulSet": testOrphanStatefulSetIsRefused,
		"Types":             framework.CheckPolicyTypes,
		"Approver":          testApproverMustBeGiven,
		"StatefulSet":       testStatefulSetIsRefused,
		"RevertRing":        testRevertRing,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, old)
		})
	}
}

// newPaused creates the Deployment web, labeled and paused by Weir.
func newPaused(t *testing.T, s *framework.Sandbox) cluster {
	t.Helper()
	c := newNamespaceOf(t, s)
	c.deploy(t)
	c.edit(t, framework.Weir, func(d *appsv1.Deployment) { d.Spec.Paused = true })
	c.awaitSeen(t)
	return c
}

func testUnpauseIsRefused(t *testing.T, s *framework.Sandbox) {
	const refusal = "spec.paused must stay true: Rollout web releases this Deployment in steps"
	cases := map[string]struct {
		reason string
		input  string
		args   []string
		want   string
	}{
		"Resume":              {"the first thing users try", "", []string{"rollout", "resume", "deployment/web"}, refusal},
		"ServerSideUnpaused":  {"a manifest that says paused: false", edit(manifest("v2"), "spec:\n  replicas", "spec:\n  paused: false\n  replicas"), []string{"apply", "--server-side", "--force-conflicts", "-f", "-"}, refusal},
		"Replace":             {"a manifest that says nothing of it", manifest("v2"), []string{"replace", "-f", "-"}, refusal},
		"ReplacePaused":       {"the remedy that the refusal names", edit(manifest("v2"), "spec:\n  replicas", "spec:\n  paused: true\n  replicas"), []string{"replace", "-f", "-"}, ""},
		"ClientSideApply":     {"an apply leaves alone what it does not say", manifest("v2"), []string{"apply", "-f", "-"}, ""},
		"ServerSideApply":     {"a server-side one, too", manifest("v2"), []string{"apply", "--server-side", "--force-conflicts", "-f", "-"}, ""},
		"UnpauseWithoutLabel": {"nor does a write that takes the label off", "", []string{"patch", "deployment/web", "--type=merge", "-p", `{"metadata":{"labels":{"weir.dev/rollout":null}},"spec":{"paused":false}}`}, refusal},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := newPaused(t, s)
			_, _, err := c.Kubectl(t.Context(), framework.GitOps, tc.input, append([]string{"--namespace", c.namespace}, tc.args...)...)
			switch {
			case tc.want == "" && err != nil:
				t.Errorf("%s: want it accepted, got %v", tc.reason, err)
			case tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)):
				t.Errorf("%s: want a refusal with %q, got %v", tc.reason, tc.want, err)
			}
			if !c.deployment(t).Spec.Paused {
				t.Errorf("%s: the Deployment is un-paused", tc.reason)
			}
		})
	}
}

func testRefusalPointsToGit(t *testing.T, s *framework.Sandbox) {
	c := newPaused(t, s)
	c.kubectl(t, framework.GitOps, "", "label", "deployment/web", "argocd.argoproj.io/instance=web")
	_, _, err := c.Kubectl(t.Context(), framework.GitOps, "", "--namespace", c.namespace, "rollout", "resume", "deployment/web")
	if err == nil || !strings.Contains(err.Error(), "revert the change in Git") || strings.Contains(err.Error(), "--revert") {
		t.Errorf("got %v, want a refusal that points to Git", err)
	}
}

func testLabelOffEndsThePause(t *testing.T, s *framework.Sandbox) {
	c := newPaused(t, s)
	c.edit(t, framework.Weir, func(d *appsv1.Deployment) { d.Spec.Paused = false })
	if c.deployment(t).Spec.Paused {
		t.Error("Weir cannot un-pause the Deployment")
	}

	c = newPaused(t, s)
	c.kubectl(t, framework.GitOps, "", "label", "--overwrite", "deployment/web", "weir.dev/rollout=off")
	c.kubectl(t, framework.GitOps, "", "rollout", "resume", "deployment/web")
	if c.deployment(t).Spec.Paused {
		t.Error("with the value off the Deployment cannot be resumed")
	}
}

func testApproverMustBeGiven(t *testing.T, s *framework.Sandbox) {
	c := newNamespaceOf(t, s)
	r := &v1alpha1.Rollout{}
	r.Namespace, r.Name, r.UID = c.namespace, "web", "u"
	carol := c.client(t, framework.Carol)
	err := carol.Create(t.Context(), approval(r, v1alpha1.ActionAbort, "", ""))
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "spec.approver.username must be you: carol") {
		t.Errorf("want a refusal that says what to write, got %v", err)
	}
	framework.Must(t, carol.Create(t.Context(), approval(r, v1alpha1.ActionAbort, "", "carol")))
}
