package analysis

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestOnlyCountsFailAfterHarm(t *testing.T) {
	held := []v1alpha1.GateStatus{gate.HarmGate("requests are missing", "web").GateStatus}
	templates := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{
		{Type: v1alpha1.MetricRatio}, {Type: v1alpha1.MetricGauge}, {Type: v1alpha1.MetricCondition},
	}}}}
	for name, tc := range map[string]struct {
		gates      []v1alpha1.GateStatus
		provider   v1alpha1.TrafficProvider
		kind       string
		isAdvisory bool
	}{
		"Held":         {held, v1alpha1.ProviderService, v1alpha1.KindDeployment, true},
		"Promoted":     {gate.OverruledHarm(held), v1alpha1.ProviderService, v1alpha1.KindDeployment, true},
		"LosesPods":    {held, v1alpha1.ProviderKubernetes, v1alpha1.KindDeployment, true},
		"KeepsServing": {held, v1alpha1.ProviderKubernetes, v1alpha1.KindStatefulSet, false},
		"NotHeld":      {nil, v1alpha1.ProviderService, v1alpha1.KindDeployment, false},
	} {
		rollout := &v1alpha1.Rollout{}
		rollout.Spec.WorkloadRef.Kind = tc.kind
		rollout.Status.Release.Gates, rollout.Status.Traffic.Provider = tc.gates, tc.provider
		r := Subject(rollout, templates)
		SetExposure(&r, rollout)
		for i, m := range r.Templates[0].Spec.Metrics {
			if (m.Role == v1alpha1.RoleAdvisory) != (tc.isAdvisory && i > 0) || templates[0].Spec.Metrics[i].Role != "" {
				t.Errorf("%s: a %s has the role %q", name, m.Type, m.Role)
			}
		}
	}
}

func TestCountersOnlyReport(t *testing.T) {
	rollout := &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{Analysis: &v1alpha1.Analysis{Enforcement: "Report"}}}
	r := Subject(rollout, []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Type: v1alpha1.MetricCounters}}}}})
	if SetExposure(&r, rollout); r.Templates[0].Spec.Metrics[0].Role != v1alpha1.RoleAdvisory {
		t.Error("a finding would neither hold the release nor become a notice")
	}
}

// TestGaugesResumeAfterAcceptance checks that a Gauge can fail a release again once the canary has its traffic back.
func TestGaugesResumeAfterAcceptance(t *testing.T) {
	for _, resumed := range []*metav1.MicroTime{nil, new(metav1.NowMicro())} {
		rollout := &v1alpha1.Rollout{}
		rollout.Status.Release = v1alpha1.ReleaseStatus{Accepted: []v1alpha1.Acceptance{{Findings: make([]v1alpha1.Finding, 2)}}, ResumedAt: resumed}
		r := Subject(rollout, []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Type: v1alpha1.MetricGauge}}}}})
		SetExposure(&r, rollout)
		isAdvisory := r.Templates[0].Spec.Metrics[0].Role == v1alpha1.RoleAdvisory
		if len(r.Accepted) != 2 || isAdvisory != (resumed == nil) || r.ResumedAt.IsZero() != isAdvisory {
			t.Errorf("resumed at %v: got %+v", resumed, r)
		}
	}
}

func TestOnlyFirstStepWarmsUp(t *testing.T) {
	lenient := v1alpha1.Step{Gates: &v1alpha1.Gates{Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}}}
	rollout := &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{lenient, {}, lenient}}}
	for i := range 4 {
		rollout.Status.Release.StepIndex = int32(i)
		if r := Subject(rollout, nil); r.IsWarmUpStep != (i == 0) {
			t.Errorf("step %d: IsWarmUpStep is %t", i, r.IsWarmUpStep)
		}
	}
}
