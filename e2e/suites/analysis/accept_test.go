package analysis

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// stepsWithApproval returns three steps, of which the second needs the approval sre.
func stepsWithApproval() []v1alpha1.Step {
	half := framework.Weight(50)
	half.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "sre"}}}
	return []v1alpha1.Step{framework.Hold(25, "90s"), half, framework.Weight(100)}
}

// awaitFinding waits for a hold that takes a version's traffic, and returns the gate that why offers to approve.
func awaitFinding(f *framework.Fixture, version string) string {
	f.T.Helper()
	f.Await("the hold", framework.InState(v1alpha1.ReasonHeld))
	f.Sample(5 * time.Second) // The gateway follows a moment later.
	from, to := f.Sample(3 * time.Second)
	f.ShareIs(framework.ViaGateway, version, 0, from, to)
	why := f.Weir(0, framework.Carol, "why", framework.Name)
	f.T.Log(why)
	offer := regexp.MustCompile(`kubectl weir approve \S+ (finding-\w+)`).FindStringSubmatch(why)
	if offer == nil || strings.Count(why, "redirected") != 1 || !strings.Contains(why, "Needs a decision") {
		f.T.Fatal("why does not ask for a decision about the redirects")
	}
	return offer[1]
}

// TestAcceptedRedirect releases a redirect that is on purpose. Once accepted, it passes all steps and an approval.
func TestAcceptedRedirect(t *testing.T) {
	t.Parallel()
	f := open(t, "accepted-redirect", rate/4, "0", stepsWithApproval(), errorRate(""))
	f.Timeout = 2 * timeout
	f.GrantApprove("sre-leads", "rollouts/sre")
	n := release(f, map[string]string{"MOVED_RATE": "0.3"})
	finding := awaitFinding(f, versionOf(n))
	t.Log(f.Weir(0, framework.Carol, "approve", framework.Name, finding, "--reason", "the page has moved"))
	from, to := f.During(0, 10*time.Second)
	f.ShareIs(framework.ViaGateway, versionOf(n), 0.25, from, to)

	f.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	f.Consistently("the wait for it", 5*time.Second, framework.AtStep(1))
	f.Weir(0, framework.Alice, "approve", framework.Name, "sre")
	end := f.Await("the promotion", framework.Promoted(n)).Status.History[0]
	if !strings.Contains(end.Message, "accepted by carol") || strings.Contains(end.Message, "without") {
		t.Errorf("the history says %q, want the acceptance and nothing skipped", end.Message)
	}
	f.AwaitApprovals(finding+" by carol", "sre by alice")
}

// TestAcceptedRedirectWithErrors checks that an acceptance does not excuse errors.
func TestAcceptedRedirectWithErrors(t *testing.T) {
	t.Parallel()
	f := open(t, "redirect-and-errors", rate/4, "0", stepsWithApproval(), errorRate(""))
	broken := filepath.Join(t.TempDir(), "broken")
	n := release(f, map[string]string{"MOVED_RATE": "0.3", "OUTAGE_FILE": broken})
	awaitFinding(f, versionOf(n))
	f.Must(os.WriteFile(broken, nil, 0o600))
	f.Weir(0, framework.Carol, "approve", framework.Name, "harm")
	if r := f.Await("the rollback", framework.RolledBack(n)); r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
		t.Errorf("want a failed analysis, but %s", framework.Describe(r))
	}
}

// TestOnlyStableFails releases the fix for a stable version that fails half of its requests.
func TestOnlyStableFails(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "only-stable-fails")
	f.Timeout = timeout
	migrated := filepath.Join(t.TempDir(), "migrated")
	f.Deploy(framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{Name: "OUTAGE_FILE", Value: migrated})
	}})
	f.LoadGateway(rate / 4)
	steps := holdAt(25)
	steps[0].Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "lead"}} // A fix skips the soak time, but not this.
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: steps, Analysis: f.ErrorAnalysis()})
	f.Sample(baselinePeriod)
	f.Must(os.WriteFile(migrated, nil, 0o600))
	f.Push("v2", map[string]string{"OUTAGE_FILE": migrated + "-not"})
	f.AwaitEvent(v1alpha1.ReasonStableFailing, "waits only for its approvals")
	why := f.Weir(0, framework.Carol, "why", framework.Name)
	t.Log(why)
	if !strings.Contains(why, "The stable version fails") || !strings.Contains(why, "If v2 is the fix") || strings.Contains(why, "Nothing to do") {
		t.Error("why does not advise a promotion")
	}
	f.Consistently("the step", 5*time.Second, framework.AtStep(0))
	f.Weir(0, framework.Carol, "promote", framework.Name)
	if r := f.Await("the promotion", framework.Promoted(1)); r.Status.Release.StableFailing != "" {
		t.Errorf("the failure outlasts the promotion: %s", framework.Describe(r))
	}
}
