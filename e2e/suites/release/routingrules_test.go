package release

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/providers/conformance"
)

// cohort returns routing rules that match a header or a cookie.
func cohort() v1alpha1.Extras {
	return v1alpha1.Extras{Matches: []v1alpha1.Match{
		{Headers: []v1alpha1.ValueMatch{{Name: "x-cohort", Value: "b"}}},
		{Cookies: []v1alpha1.ValueMatch{{Name: "cohort", Value: "b"}}},
	}}
}

// Names of loads: two that match the cohort, and one that does not.
const byHeader, byCookie, other = "header", "cookie", "other"

// loadWith starts a load of requests with a header. Its rate is prime, or a gateway with round robin would
// give each load the same turn every time.
func loadWith(f *framework.Fixture, name, header string) {
	f.T.Helper()
	f.LoadHost(name, f.Host(), load.HTTP, 23, header)
}

// TestExperiment checks that only matching requests reach the new version. An edit of the step must
// apply immediately, an abort must restore the route, and no request may fail.
func TestExperiment(t *testing.T) {
	t.Parallel()
	experiment := v1alpha1.Step{Name: "experiment", Replicas: ptr.To(intstr.FromInt(2)), Extras: cohort(), Gates: &v1alpha1.Gates{Hold: framework.UntilEnded}}
	both := framework.Hold(40, framework.UntilEnded)
	both.Extras = cohort()
	f := openWithoutRollout(t, "experiment", framework.ShopOptions{})
	route := &gatewayv1.HTTPRoute{}
	f.Get(framework.Name, route)
	written := rulesOf(f, []client.Object{route})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{experiment, both}})
	loadWith(f, byHeader, "X-Cohort=b")
	loadWith(f, byCookie, "Cookie=session=1; cohort=b; x=y")
	loadWith(f, other, "X-Cohort=c")

	f.Push("v2", nil)
	if got := f.Await("the experiment", framework.AtStep(0)).Status.Exposure.Accepted; got != "0% + match" {
		t.Errorf("the exposure is shown as %q", got)
	}
	from, to := f.During(0, 2*time.Second)
	f.ShareIs(byHeader, "v2", 1, from, to)
	f.ShareIs(byCookie, "v2", 1, from, to)
	f.ShareIs(other, "v1", 1, from, to)
	f.ShareIs(framework.ViaGateway, "v1", 1, from, to)

	f.EndStep(0)
	from, to = f.During(1, 3*time.Second)
	f.ShareIs(byHeader, "v2", 1, from, to)
	f.ShareIs(framework.ViaGateway, "v2", 0.4, from, to)

	f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Steps[1].Matches = nil }))
	f.Await("the step without matches", func(r *v1alpha1.Rollout) bool {
		return framework.AtStep(1)(r) && r.Status.Exposure.Accepted == "40%" && r.Status.ObservedGeneration == r.Generation
	})
	from, to = f.During(1, 3*time.Second)
	f.ShareIs(byHeader, "v2", 0.4, from, to)

	f.Abort()
	if now := rulesOf(f, []client.Object{route}); now != written {
		t.Errorf("the route is not as it was written:\n%s\nbut\n%s", written, now)
	}
	f.NoneFailed()
	f.NeverServed(framework.ViaService, "v2")
}

// TestAbortExperiment checks that an abort routes matching requests back to stable before the canary
// pods are deleted.
func TestAbortExperiment(t *testing.T) {
	t.Parallel()
	experiment := v1alpha1.Step{Name: "experiment", Extras: cohort(), Gates: &v1alpha1.Gates{Hold: framework.UntilEnded}}
	f := open(t, "abort-experiment", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{experiment}})
	loadWith(f, byHeader, "X-Cohort=b")
	f.Push("v2", nil)
	from, to := f.During(0, 2*time.Second)
	f.ShareIs(byHeader, "v2", 1, from, to)
	f.Abort()
	f.TrafficRestored()
	f.NoneFailed()
}

// TestRoutingRulesUnderGitOps checks that matches and mirroring survive three tools that each reapply the route about
// once a second. Without mutating policies, they keep the canary from its traffic, and the release is held.
func TestRoutingRulesUnderGitOps(t *testing.T) {
	t.Parallel()
	for name, rules := range map[string]v1alpha1.Extras{"matches": cohort(), "mirror": {Mirror: &v1alpha1.Mirror{Weight: 50}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := openWithoutRollout(t, "gitops-"+name, framework.ShopOptions{})
			written := routeInGit(f)
			tools := conformance.StartGitOps(t, f.Admin, written)
			step := v1alpha1.Step{Name: name, Replicas: ptr.To(intstr.FromInt(2)), Extras: rules, Gates: &v1alpha1.Gates{Hold: framework.UntilEnded}}
			f.Manage(v1alpha1.RolloutSpec{
				Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{step, framework.Hold(100, "2s")},
			})
			loadWith(f, byHeader, "X-Cohort=b")
			f.Push("v2", nil)
			if framework.PausedMode() {
				r := f.Await("the end of the fight", framework.InState(v1alpha1.ReasonHeld))
				if got, want := r.Status.Exposure.Rejection, "keeps rewriting the split of HTTPRoute/shop"; !strings.Contains(got, want) {
					t.Errorf("the release is held because %q, without %q", got, want)
				}
				return
			}
			from, _ := f.During(0, time.Second)
			tools.Round(t)
			_, to := f.During(0, time.Second)
			if rules.Mirror == nil {
				f.ShareIs(byHeader, "v2", 1, from, to)
			}
			f.ShareIs(framework.ViaGateway, "v1", 1, from, to)
			f.EndStep(0)
			r := f.Await("the promotion", framework.Promoted(1))
			if n := r.Status.Record.Rewrites.Count; n > 0 {
				t.Errorf("the tools have taken the exposure away %d times", n)
			}
			if diff := cmp.Diff(written.Object["spec"], routeInGit(f).Object["spec"]); diff != "" {
				t.Errorf("the route is not as it was written (-want +got):\n%s", diff)
			}
			f.NoneFailed()
		})
	}
}

// routeInGit returns the live route without the fields that controllers have added.
func routeInGit(f *framework.Fixture) *unstructured.Unstructured {
	f.T.Helper()
	live := &unstructured.Unstructured{}
	live.SetAPIVersion(gatewayv1.GroupVersion.String())
	live.SetKind("HTTPRoute")
	f.Get(framework.Name, live)
	out := &unstructured.Unstructured{Object: map[string]any{"spec": live.Object["spec"]}}
	out.SetGroupVersionKind(live.GroupVersionKind())
	out.SetNamespace(live.GetNamespace())
	out.SetName(live.GetName())
	return out
}

// TestShadow checks that mirrored requests reveal a bad version before it responds to any user.
func TestShadow(t *testing.T) {
	t.Parallel()
	f := openWithoutRollout(t, "shadow", framework.ShopOptions{})
	analysis := f.ErrorAnalysis()
	shadow := v1alpha1.Step{
		Name: "shadow", Replicas: ptr.To(intstr.FromString("50%")), Extras: v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 50}},
		Gates: &v1alpha1.Gates{Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequirePass}},
	}
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Analysis: analysis, Steps: []v1alpha1.Step{shadow, framework.Hold(100, "1s")},
	})
	f.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
	r := f.Await("the rollback", framework.RolledBack(1))
	if r.Status.Release.StepName != "shadow" || r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
		t.Errorf("rolled back at step %q with the verdict %s", r.Status.Release.StepName, r.Status.Analysis.Verdict)
	}
	f.TrafficRestored()
	f.NoneFailed()
	f.NeverServed(framework.ViaGateway, "v2")
	f.Push("v3", nil)
	f.Await("the promotion of the fix", framework.Promoted(2))
	f.AtRest()
	f.NoneFailed()
}
