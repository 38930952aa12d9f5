package ingress

import (
	"context"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers/conformance"
)

// TestReleases groups the tests that run side by side, so that they end before the later ones begin.
func TestReleases(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"Weights": testWeights, "Example": testExample, "TwoServices": testTwoServices, "Edits": testEdits,
		"WrongController": testWrongController, "Refusals": testRefusals, "Watch": testWatch,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

// testWeights checks that each step has its share as soon as Weir reports it, while three GitOps tools
// reapply the Ingress every second.
func testWeights(t *testing.T) {
	s := open(t, "weights", "undisturbed")
	s.rate, s.tolerance = 50, 1
	_, err := startTraefik(t.Context(), s.class, obeying)
	s.Must(err)
	weights := []int{5, 25, 60, 100}
	s.begin(s.ingress(), spec(weights...))
	tools := conformance.StartGitOps(t, s.GitOps, untyped(s.ingress()))
	for i, weight := range weights {
		s.wantShare(users, float64(weight), s.appliedAt(int32(i)))
		s.wantOutput(fmt.Sprintf("Ingress/shop %d%%, applied", weight), "why", framework.Name)
		tools.Round(t)
		s.EndStep(i)
	}
	s.Await("the promotion", framework.Promoted(1))
	s.awaitNone(&networkingv1.IngressList{})
	s.RouteRestored(untyped(s.ingress()))
	s.NoneFailed()
}

// testExample checks that Traefik's metrics fail a bad version, pass a good one, and give the measured share.
func testExample(t *testing.T) {
	s := open(t, "shop", "nginx")
	example, err := os.ReadFile("../../../docs/examples/18-ingress.yaml")
	s.Must(err)
	s.ApplyYAML(string(example))
	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Capacity = &v1alpha1.Capacity{ScaleDownDelay: "1s"} }))
	s.Await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	s.rate = 40
	s.send(users, "")
	s.Push("v2", map[string]string{"ERROR_RATE": "0.6"})
	s.AwaitRollbackBySignal(1)
	s.awaitNone(&networkingv1.IngressList{})

	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Steps[1].Gates = &v1alpha1.Gates{Hold: "1h"} }))
	s.Push("v3", nil)
	r := s.Await("the first step to pass", framework.AtStep(1))
	t.Logf("%+v", r.Status.Analysis.Metrics)
	// Weir writes the measured share only along with another status change, such as a new generation.
	s.logUntil(users, time.Now().Add(window))
	s.Eventually("the measured share", func(ctx context.Context) error {
		time.Sleep(time.Second)
		var x v1alpha1.ExposureStatus
		s.Must(s.EditRollout(ctx, func(r *v1alpha1.Rollout) {
			x, r.Spec.ProgressDeadline = r.Status.Exposure, v1alpha1.Duration(fmt.Sprintf("%dm", 10+r.Generation))
		}))
		if share, err := strconv.ParseFloat(strings.TrimSuffix(x.Measured, "%"), 64); err != nil || math.Abs(share-50) > s.tolerance {
			return fmt.Errorf("got %+v, want about 50%%", x)
		}
		return nil
	})
}

// testWatch checks that Traefik's metrics are still read after the promotion removes the canary Ingress.
func testWatch(t *testing.T) {
	s := open(t, "watch", "nginx")
	s.Create(s.ingress())
	s.Manage(v1alpha1.RolloutSpec{Traffic: spec().Traffic, Steps: []v1alpha1.Step{framework.Weight(100)}, Analysis: framework.GoldenSignals()})
	s.send(users, "")
	s.PromoteAndBreak("v2", 1)
}

// testTwoServices checks that two workloads behind one Ingress have independent weights and releases.
func testTwoServices(t *testing.T) {
	s := open(t, "two", "nginx")
	applyPay := func(version string) {
		manifests, err := s.Manifests(version, false)
		s.Must(err)
		s.ApplyYAML(strings.NewReplacer(": shop", ": pay", "replicas: 4", "replicas: 1").Replace(manifests))
	}
	pay := &v1alpha1.Rollout{ObjectMeta: s.Meta("pay"), Spec: spec(70, 100)}
	pay.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: "Deployment", Name: "pay"}
	applyPay("v1")
	s.AwaitDeploymentNamed("pay")
	s.begin(s.ingress("/pay=pay"), spec(20, 100))
	s.Create(pay)
	s.AwaitNamed(pay.Name, "pay to be stable", framework.InState(v1alpha1.ReasonStable))
	s.send("payers", "/pay")
	applyPay("v2")
	s.appliedAt(0)
	s.AwaitNamed(pay.Name, "the step of pay", framework.AtStep(0))
	both := time.Now()
	s.wantShare(users, 20, both)
	s.wantShare("payers", 70, both)
	s.awaitCanaryPaths("weir-pay-shop /pay pay-canary, weir-shop-shop / shop-canary")

	s.Abort()
	one := time.Now()
	s.wantShare(users, 0, one)
	s.wantShare("payers", 70, one)
	s.awaitCanaryPaths("weir-pay-shop /pay pay-canary")
	s.NoneFailed()
}

// awaitCanaryPaths waits until the canary Ingresses have exactly the paths in want.
func (s *site) awaitCanaryPaths(want string) {
	s.T.Helper()
	s.Eventually("the paths "+want, func(ctx context.Context) error {
		var list networkingv1.IngressList
		s.Must(s.Admin.List(ctx, &list, client.InNamespace(s.Namespace), client.HasLabels{v1alpha1.ManagedLabel}))
		var paths []string
		for _, canary := range list.Items {
			for _, p := range canary.Spec.Rules[0].HTTP.Paths {
				paths = append(paths, canary.Name+" "+p.Path+" "+p.Backend.Service.Name)
			}
		}
		if got := strings.Join(paths, ", "); got != want {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

// testEdits checks a header match, and that the canary Ingress follows edits during the release.
func testEdits(t *testing.T) {
	s := open(t, "edits", "nginx")
	s.Create(newIngress(s.Namespace, "partners", s.class, "partners.example.com", "/=shop"))
	steps := spec(0, 100)
	steps.Steps[0].Matches = []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Type: v1alpha1.MatchRegularExpression, Name: "x-team", Value: "qa|dev"}}}}
	s.Create(s.ingress())
	s.Manage(steps)
	s.Push("v2", nil)
	s.appliedAt(0)
	for team, share := range map[string]float64{"qa": 100, "qatar": 0} {
		s.send(team, "", "x-team="+team)
		s.wantShare(team, share, time.Now())
		_, err := s.Loads[team].Stop(t.Context())
		s.Must(err)
	}
	s.Eventually("an event that names the other Ingress", func(context.Context) error {
		events := s.MustKubectl(framework.Admin, "", "events")
		return framework.Expect(strings.Contains(events, "Ingress partners leads to the same Service and port"), "there are:\n%s", events)
	})

	s.Must(s.GitOps.Update(t.Context(), s.ingress("/cart=shop")))
	s.awaitCanaryPaths("weir-shop-shop /cart shop-canary, weir-shop-shop / shop-canary")
	s.Must(s.GitOps.Update(t.Context(), s.ingress("/cart=cart")))
	s.awaitCanaryPaths("weir-shop-shop / shop-canary")
	s.awaitUnsupported("/cart of Ingress " + s.Namespace + "/shop") // Requests for it with the header would reach the canary.
	s.Must(s.GitOps.Delete(t.Context(), s.ingress()))
	s.awaitCanaryPaths("")
	s.Must(s.GitOps.Create(t.Context(), s.ingress()))
	s.awaitCanaryPaths("weir-shop-shop / shop-canary")

	// After a rollback the Rollout moves to an HTTPRoute. Until the next release it has both kinds.
	s.Abort()
	manifests, err := s.Manifests("v2", true)
	s.Must(err)
	s.ApplyYAML(manifests[strings.LastIndex(manifests, "---"):])
	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Traffic = framework.RouteRefs() }))
	s.Push("v3", nil)
	s.Await("a release on the HTTPRoute", func(r *v1alpha1.Rollout) bool { return r.Status.Traffic.Provider == v1alpha1.ProviderGatewayAPI })
	s.awaitCanaryPaths("")
}
