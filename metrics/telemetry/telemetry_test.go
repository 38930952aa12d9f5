package telemetry

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestTelemetry(t *testing.T) {
	now := time.Unix(1000, 0)
	registry := prometheus.NewPedanticRegistry()
	weir, err := New(registry, func() time.Time { return now })
	if err != nil {
		t.Fatal(err)
	}
	web := v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: "web"})
	idle := v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: "idle"})
	gone := v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: "gone"})

	waiting := State{Reason: v1alpha1.ReasonWaitingForApproval, Stage: v1alpha1.StageProgressing, Weight: 2500, Waiting: "Approval"}
	weir.Set(web, waiting)
	weir.Set(idle, State{Reason: v1alpha1.ReasonStable, Stage: v1alpha1.StageIdle})
	weir.Set(gone, State{Reason: v1alpha1.ReasonStable, Stage: v1alpha1.StageIdle})
	weir.Forget(gone)
	now = now.Add(time.Minute)
	weir.Set(web, waiting) // This must not reset the waiting time.
	weir.Effect("SetWeight", nil)
	weir.Effect("SetWeight", errors.New("conflict"))
	weir.ReleaseEnded("shop", v1alpha1.ResultPromoted)
	weir.Look(v1alpha1.VerdictPass, time.Second, nil)
	weir.Look("", time.Second, errors.New("no answer"))
	weir.Pass(OutcomeActed, time.Millisecond)

	want := `
# HELP weir_analysis_errors_total Evaluations of release metrics that ended in an error.
# TYPE weir_analysis_errors_total counter
weir_analysis_errors_total 1
# HELP weir_analysis_verdicts_total Evaluations of release metrics, by verdict.
# TYPE weir_analysis_verdicts_total counter
weir_analysis_verdicts_total{verdict="Pass"} 1
# HELP weir_effects_total Effects, status updates and answers, by kind and result. An effect that was already applied wrote nothing.
# TYPE weir_effects_total counter
weir_effects_total{effect="SetWeight",result="error"} 1
weir_effects_total{effect="SetWeight",result="ok"} 1
# HELP weir_oldest_wait_seconds How long the longest wait of a release has lasted, by what it waits for.
# TYPE weir_oldest_wait_seconds gauge
weir_oldest_wait_seconds{waiting_for="Approval"} 60
# HELP weir_release_stages Rollouts by the stage of their release.
# TYPE weir_release_stages gauge
weir_release_stages{stage="Idle"} 1
weir_release_stages{stage="Progressing"} 1
# HELP weir_release_weight_ratio Share of the traffic that a release under way may give to its new version.
# TYPE weir_release_weight_ratio gauge
weir_release_weight_ratio{namespace="shop",rollout="web"} 0.25
# HELP weir_releases_total Releases that ended, by how.
# TYPE weir_releases_total counter
weir_releases_total{namespace="shop",result="Aborted"} 0
weir_releases_total{namespace="shop",result="Promoted"} 1
weir_releases_total{namespace="shop",result="RolledBack"} 0
weir_releases_total{namespace="shop",result="Superseded"} 0
# HELP weir_rollout_state 1 for each Rollout that is not stable, with the reason of its Ready condition and what its release waits for.
# TYPE weir_rollout_state gauge
weir_rollout_state{kind="Rollout",namespace="shop",reason="WaitingForApproval",rollout="web",waiting_for="Approval"} 1
# HELP weir_rollouts Rollouts by the reason of their Ready condition.
# TYPE weir_rollouts gauge
weir_rollouts{reason="Stable"} 1
weir_rollouts{reason="WaitingForApproval"} 1
`
	if err := testutil.GatherAndCompare(registry, strings.NewReader(want),
		"weir_analysis_errors_total", "weir_analysis_verdicts_total", "weir_oldest_wait_seconds",
		"weir_release_stages", "weir_release_weight_ratio", "weir_releases_total", "weir_rollout_state", "weir_rollouts", "weir_effects_total",
	); err != nil {
		t.Error(err)
	}
	problems, err := testutil.GatherAndLint(registry)
	if err != nil || len(problems) > 0 {
		t.Errorf("metrics follow the naming rules of Prometheus: got %v, %v", problems, err)
	}
	if n := testutil.CollectAndCount(weir.reconciles); n != 1 {
		t.Errorf("a reconcile is counted under its outcome: got %d series, want 1", n)
	}
}

// TestKinds checks that objects of different kinds with the same name do not produce duplicate series.
func TestKinds(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	weir, err := New(registry, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	web := v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: "web"})
	for _, kind := range []string{web.Kind, "Another"} {
		weir.Set(v1alpha1.Key{Kind: kind, NamespacedName: web.NamespacedName}, State{Stage: v1alpha1.StageProgressing, Weight: 100})
	}
	want := `
# HELP weir_release_stages Rollouts by the stage of their release.
# TYPE weir_release_stages gauge
weir_release_stages{stage="Progressing"} 2
# HELP weir_release_weight_ratio Share of the traffic that a release under way may give to its new version.
# TYPE weir_release_weight_ratio gauge
weir_release_weight_ratio{namespace="shop",rollout="web"} 0.01
`
	if err := testutil.GatherAndCompare(registry, strings.NewReader(want), "weir_release_stages", "weir_release_weight_ratio"); err != nil {
		t.Error(err)
	}
}

// TestBetweenReleases checks that what needs a person is exported without a release.
func TestBetweenReleases(t *testing.T) {
	weir, err := New(prometheus.NewRegistry(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	set := func(name, state string, degraded metav1.ConditionStatus, wait v1alpha1.WaitReason) {
		conditions := []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: state}, {Type: v1alpha1.ConditionDegraded, Status: degraded}}
		weir.Set(v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: name}),
			StateOf(&v1alpha1.ReleaseStatus{}, conditions, "NewerRead").WithWait(&v1alpha1.WaitStatus{Reason: wait}))
	}
	set("cart", v1alpha1.ReasonStable, metav1.ConditionTrue, v1alpha1.WaitNothing)
	set("mail", v1alpha1.ReasonHeld, metav1.ConditionUnknown, v1alpha1.WaitWrite)
	set("pay", v1alpha1.ReasonServiceDown, metav1.ConditionFalse, v1alpha1.WaitNothing)
	set("web", v1alpha1.ReasonServiceDown, metav1.ConditionFalse, v1alpha1.WaitRevert)
	want := `
# HELP weir_rollout_state 1 for each Rollout that is not stable, with the reason of its Ready condition and what its release waits for.
# TYPE weir_rollout_state gauge
weir_rollout_state{kind="Rollout",namespace="shop",reason="Held",rollout="mail",waiting_for="Write"} 1
weir_rollout_state{kind="Rollout",namespace="shop",reason="ServiceDown",rollout="pay",waiting_for=""} 1
weir_rollout_state{kind="Rollout",namespace="shop",reason="ServiceDown",rollout="web",waiting_for="Revert"} 1
# HELP weir_service_degraded 1 for each Rollout whose condition Degraded is True.
# TYPE weir_service_degraded gauge
weir_service_degraded{kind="Rollout",namespace="shop",rollout="cart"} 1
# HELP weir_service_down 1 for each Rollout whose service is down.
# TYPE weir_service_down gauge
weir_service_down{kind="Rollout",namespace="shop",rollout="pay"} 1
weir_service_down{kind="Rollout",namespace="shop",rollout="web"} 1
`
	if err := testutil.CollectAndCompare(weir, strings.NewReader(want), "weir_rollout_state", "weir_service_degraded", "weir_service_down"); err != nil {
		t.Error(err)
	}
}

func TestNewWaitStartsAnew(t *testing.T) {
	now := time.Unix(1000, 0)
	weir, err := New(prometheus.NewRegistry(), func() time.Time { return now })
	if err != nil {
		t.Fatal(err)
	}
	web := v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: "web"})
	weir.Set(web, State{Waiting: "Approval"})
	now = now.Add(time.Hour)
	weir.Set(web, State{Waiting: "Hold"})
	now = now.Add(time.Second)
	want := `
# HELP weir_oldest_wait_seconds How long the longest wait of a release has lasted, by what it waits for.
# TYPE weir_oldest_wait_seconds gauge
weir_oldest_wait_seconds{waiting_for="Hold"} 1
`
	if err := testutil.CollectAndCompare(weir, strings.NewReader(want), "weir_oldest_wait_seconds"); err != nil {
		t.Errorf("waiting for something else must restart the wait time: %v", err)
	}
}

// TestForgetAll checks that a former leader exports no Rollout series.
func TestForgetAll(t *testing.T) {
	weir, err := New(prometheus.NewRegistry(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	web := v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: "web"})
	weir.Set(web, State{Reason: v1alpha1.ReasonHeld, Stage: v1alpha1.StageProgressing, Waiting: "MissingData"})
	weir.ForgetAll()
	if n := testutil.CollectAndCount(weir); n != 0 {
		t.Errorf("a former leader still has %d series of Rollouts", n)
	}
}
