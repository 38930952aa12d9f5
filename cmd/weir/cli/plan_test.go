package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
)

func TestPlan(t *testing.T) {
	out, err := run(t, "plan", "-f", "../../../docs/examples/03-analysis-and-approval.yaml", "--rate", "100")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"5/5    100%     100/s      10m", "errors", "A good version of pay has passed all steps after", "the approval sre-leads"} {
		if !strings.Contains(out, want) {
			t.Errorf("the plan lacks %q:\n%s", want, out)
		}
	}
}

// TestPlanInManual checks that the manual shows the command's actual output.
func TestPlanInManual(t *testing.T) {
	out, err := run(t, "plan", "-f", "../../../docs/examples/03-analysis-and-approval.yaml", "--rate", "2")
	if err != nil {
		t.Fatal(err)
	}
	if manual, err := os.ReadFile("../../../docs/start/guide.md"); err != nil || !strings.Contains(string(manual), "--rate 2\n"+out+"```") {
		t.Errorf("docs/start/guide.md lacks this output (%v):\n%s", err, out)
	}
}

// TestPlanLive checks that a plan reads its templates and replica count from the cluster.
func TestPlanLive(t *testing.T) {
	ratio := v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{
		{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{Bad: "a", Total: "b", MaxRatio: "1%"}},
	}}
	r := fixture.Rollout(v1alpha1.ReasonStable, "", func(r *v1alpha1.Rollout) {
		half := intstr.FromInt32(50)
		r.Spec.Steps = []v1alpha1.Step{{Weight: &half}}
		r.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "own"}, {Kind: kindClusterTemplate, Name: "shared"}}}
	})
	objects := []client.Object{
		&v1alpha1.AnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: "own"}, Spec: ratio},
		&v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: "shared"}, Spec: ratio},
		&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: "web"}, Spec: appsv1.DeploymentSpec{Replicas: new(int32(3))}},
	}
	service := plan.Service{Rate: 100, Scrape: 15 * time.Second}
	s := &session{errOut: io.Discard}
	p, err := s.planLive(t.Context(), &discovery.Cluster{Client: fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(objects...).Build()}, r, service)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, m := range p.Steps[0].Metrics {
		names = append(names, m.Name)
	}
	if diff := cmp.Diff([]string{"AnalysisTemplate/own/errors", "ClusterAnalysisTemplate/shared/errors"}, names); diff != "" {
		t.Errorf("want the metrics of both templates: -want, +got:\n%s", diff)
	}
	for i, want := range []string{`AnalysisTemplate "own"`, `ClusterAnalysisTemplate "shared"`, "set --replicas"} {
		c := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(slices.Delete(slices.Clone(objects), i, i+1)...).Build()
		if _, err := s.planLive(t.Context(), &discovery.Cluster{Client: c}, r, service); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want it to name the missing object with %q", err, want)
		}
	}
}

func TestPlanOfReplace(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	const routed = ", traffic: {routeRefs: [{kind: HTTPRoute, name: web}]}"
	for _, tc := range []struct {
		traffic, replicas string
		want              []string
	}{
		{routed, "12", []string{"3/3 25%, 3 pods", "starts 9 more", "room for 15 pods"}},
		{"", "12", []string{"STEP PODS", "1/2 1 of 12", "2/2 3 of 12", "has passed all steps", "starts 9 more", "no extra pods"}},
		{routed + ", steps: [{weight: 20}, {weight: 100}]", "12", []string{"room for 24 pods", "Replace saves no room"}},
		{"", "1", []string{"at least 2 replicas"}},
	} {
		name := filepath.Join(t.TempDir(), "rollout.yaml")
		text := "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec: {workloadRef: {kind: Deployment, name: web}, capacity: {type: Replace}" + tc.traffic + "}"
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := run(t, "plan", "-f", name, "--rate", "100", "--replicas", tc.replicas)
		fixture.WantTexts(t, fmt.Sprint(out, err), tc.want...)
	}
}

func TestPlanWithoutTraffic(t *testing.T) {
	const files = `apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: web}
spec: {workloadRef: {kind: Deployment, name: web}, steps: [{weight: 5}, {weight: 80}, {weight: 100}]}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 4}}`
	out, err := runWithInput(t, files, "plan", "-f", "-", "--rate", "100")
	fixture.WantTexts(t, fmt.Sprint(out, err), "1/3 20% 20/s", "2/3 50% 50/s", "3/3 50% 50/s", "beside 4 stable pods")
}
