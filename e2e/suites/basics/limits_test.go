package basics

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// TestOversizedObjects aborts a release with 320 metrics and a usual one, while a StatefulSet has three
// million replicas. It is not parallel, because it stops kube-controller-manager, which would need gigabytes.
func TestOversizedObjects(t *testing.T) {
	many, usual := environment.NewFixture(t, "many-metrics"), environment.NewFixture(t, "usual")
	both := []*framework.Fixture{many, usual}
	for f, analysis := range map[*framework.Fixture]*v1alpha1.Analysis{many: largestAnalysis(many), usual: nil} {
		f.Deploy(framework.ShopOptions{Replicas: 1})
		f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: framework.HeldSteps(50, 100), Analysis: analysis})
		f.LoadGateway(20)
		f.Push("v2", nil)
	}
	huge := environment.NewFixture(t, "many-replicas").NewStatefulSet(1)
	huge.Start(v1alpha1.RolloutSpec{})
	for _, f := range both {
		f.Await("the first step", framework.AtStep(0))
	}
	many.Await("the metrics", func(r *v1alpha1.Rollout) bool { return len(r.Status.Analysis.Metrics) == 64 })

	scale := func(replicas int) {
		patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, replicas))
		huge.Must(huge.Admin.Patch(context.WithoutCancel(t.Context()), huge.Manifest.DeepCopy(), patch))
	}
	func() {
		huge.Control("kill", "kube-controller-manager")
		defer func() {
			scale(1) // If this fails, kube-controller-manager must stay off.
			huge.Control("start", "kube-controller-manager")
		}()
		scale(3_000_000)
		huge.Await("the refusal", framework.InState(v1alpha1.ReasonUnsupported))
		for _, f := range both {
			f.Weir(0, framework.Admin, "abort", framework.Name)
			f.Await("the canary to lose its traffic", func(r *v1alpha1.Rollout) bool { return r.Status.Exposure.Configured == "0%" })
		}
	}()
	for _, f := range both {
		f.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
		f.TrafficRestored()
		f.NoneFailed()
		if notes := f.Events("WriteFailed"); len(notes) > 0 {
			t.Errorf("writes have failed: %q", notes)
		}
	}
	huge.AtRest()

	var values struct{ Resources corev1.ResourceRequirements }
	text, err := charts.FS.ReadFile("weir/values.yaml")
	huge.Must(err)
	huge.Must(yaml.Unmarshal(text, &values))
	peak, limit := peakMemory(usual), values.Resources.Limits.Memory()
	t.Logf("the controller has used at most %d MiB", peak>>20)
	if peak > limit.Value() {
		t.Errorf("that is more than the chart's limit of %s", limit)
	}
}

// largestAnalysis creates as many templates and metrics as the API accepts.
func largestAnalysis(f *framework.Fixture) *v1alpha1.Analysis {
	analysis := &v1alpha1.Analysis{}
	for i := range 16 {
		template := &v1alpha1.AnalysisTemplate{ObjectMeta: f.Meta(fmt.Sprint("errors-", i))}
		for j := range 20 {
			code := fmt.Sprint(500 + 20*i + j)
			template.Spec.Metrics = append(template.Spec.Metrics, v1alpha1.Metric{
				Name: "code-" + code, Type: v1alpha1.MetricRatio,
				Ratio: &v1alpha1.RatioMetric{Bad: v1alpha1.Selector(`http_requests_total{code="` + code + `"}`), Total: "http_requests_total", MaxRatio: "1%"},
			})
		}
		f.Create(template)
		analysis.TemplateRefs = append(analysis.TemplateRefs, v1alpha1.TemplateReference{Kind: "AnalysisTemplate", Name: template.Name})
	}
	return analysis
}

// peakMemory returns the highest resident memory of the controller's process, in bytes.
func peakMemory(f *framework.Fixture) int64 {
	all, err := control.NewClient(f.Dir).Status(f.T.Context())
	f.Must(err)
	controller := all[slices.IndexFunc(all, func(p control.Status) bool { return p.Name == framework.ControllerName })]
	status, err := f.Run(f.T.Context(), "exec", "--", "cat", fmt.Sprintf("/proc/%d/status", controller.PID))
	f.Must(err)
	_, peak, _ := strings.Cut(status, "VmHWM:")
	var kibibytes int64
	_, err = fmt.Sscan(peak, &kibibytes)
	f.Must(err)
	return kibibytes << 10
}

// TestApprovalRetention keeps an expired Approval for the history, and deletes it after its Rollout. It is not
// parallel, because it replaces the controller.
func TestApprovalRetention(t *testing.T) {
	f := environment.NewFixture(t, "retention")
	f.Suspend("stop", "start", framework.ControllerName)
	f.Must(f.StartController(t.Context(), "weir-retention", "--approval-retention=1s"))
	defer f.Control("stop", "weir-retention")
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 1})
	f.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1")})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	rollout := f.Abort()
	f.Consistently("the rollback", 2*time.Second, framework.InState(v1alpha1.ReasonRolledBack))

	var list v1alpha1.ApprovalList
	f.Must(f.Admin.List(t.Context(), &list, client.InNamespace(f.Namespace), client.MatchingFields{"spec.targetRef.name": rollout.Name}))
	if len(list.Items) != 1 {
		t.Fatalf("the release in the history has %d Approvals, want its abort", len(list.Items))
	}
	f.Delete(rollout)
	f.AwaitApprovals()
}
