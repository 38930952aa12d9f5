package release

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// kills is how often the controller is killed at random points.
const kills = 20

// The tests that disturb what all share are not parallel: they run alone, before
// the others.

func TestControllerKilled(t *testing.T) {
	s := open(t, "killed", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(25, "1s"), framework.Hold(75, "1s")}})
	// A fixed seed makes the points in time repeatable as far as anything on a
	// real machine is.
	random := rand.New(rand.NewPCG(1, 2))
	version, released := 1, int64(0)
	for range kills {
		r, err := s.Rollout(t.Context())
		must(t, err)
		if s.hasSettled(r) {
			version++
			released++
			s.release("v"+string(rune('0'+version%10)), map[string]string{"N": r.ResourceVersion})
		}
		sleep(t, time.Duration(random.Int64N(int64(1500*time.Millisecond))))
		s.sandbox("kill", framework.ControllerName)
		s.sandbox("start", framework.ControllerName)
	}
	r := s.await("the last promotion", s.hasSettled)
	if r.Status.Release.Number < 1 {
		t.Error("nothing was released")
	}
	for _, h := range r.Status.History {
		if h.Result != v1alpha1.ResultPromoted {
			t.Errorf("release %d ended as %s: %s", h.Number, h.Result, h.Message)
		}
	}
	t.Logf("%d releases through %d kills", r.Status.Release.Number, kills)
	s.atRest()
	s.noneFailed()
}

// hasSettled reports whether the Rollout is stable and has seen the newest template. Stable alone
// may be from before a template whose release is about to start.
func (s *scene) hasSettled(r *v1alpha1.Rollout) bool {
	d, err := s.Deployment(s.t.Context())
	return err == nil && framework.State(r) == v1alpha1.ReasonStable && r.Status.Workload.ObservedGeneration == d.Generation
}

func sleep(t *testing.T, d time.Duration) {
	t.Helper()
	select {
	case <-t.Context().Done():
		t.Fatal(t.Context().Err())
	case <-time.After(d):
	}
}

// sandbox runs a command of the sandbox.
func (s *scene) sandbox(args ...string) {
	s.t.Helper()
	_, err := s.Run(s.t.Context(), args...)
	must(s.t, err)
}

func TestAPIServerRestart(t *testing.T) {
	s := open(t, "apiserver", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed()})
	next := s.follow()
	s.release("v2", nil)
	next("the first step", framework.AtStep(0))
	s.sandbox("kill", "kube-apiserver")
	sleep(t, 5*time.Second)
	s.sandbox("start", "kube-apiserver")
	framework.Eventually(t, time.Minute, "the API server to be back", func(ctx context.Context) error {
		_, err := s.Rollout(ctx)
		return err
	})
	s.await("the promotion", framework.Promoted(1))
	s.atRest()
	s.noneFailed()
}

func TestPrometheusOutage(t *testing.T) {
	s := openWithoutRollout(t, "outage", framework.ShopOptions{})
	analysis, err := s.ErrorsTemplate(t.Context())
	must(t, err)
	must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(20), framework.Hold(100, "1s")},
	}))
	s.sandbox("stop", "prometheus")
	s.release("v2", nil)
	r := s.await("the release to hold for want of data", func(r *v1alpha1.Rollout) bool {
		return r.Status.Analysis.Verdict == v1alpha1.VerdictNoData && r.Status.Release.VerifiedAt != nil
	})
	s.stateIs(r, kstatus.CurrentStatus)
	if _, err := s.AwaitRollout(t.Context(), "a step without data", 5*time.Second, func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.StepIndex > 0 || r.Status.Release.Stage != v1alpha1.StageProgressing
	}); err == nil {
		t.Error("the release moved without data")
	}
	s.sandbox("start", "prometheus")
	s.await("the promotion", framework.Promoted(1))
	s.atRest()
	s.noneFailed()
}

// TestDeletion: whenever the Rollout is deleted, what is left is a plain
// Deployment that runs stable.
func TestDeletion(t *testing.T) {
	t.Parallel()
	phases := map[string]struct {
		command string
		ready   framework.Condition
	}{
		"idle":         {},
		"progressing":  {ready: framework.AtStep(0)},
		"rolling-back": {command: "abort", ready: framework.InStage(v1alpha1.StageRollingBack)},
		"aborted":      {command: "abort", ready: framework.InStage(v1alpha1.StageAborted)},
		"promoting":    {command: "promote", ready: framework.InStage(v1alpha1.StagePromoting)},
		"adopting":     {command: "promote", ready: framework.InStage(v1alpha1.StageAdopting)},
	}
	for name, phase := range phases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := open(t, "delete-"+name, framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(25)})
			next := s.follow()
			if phase.ready != nil {
				// Pods that start slowly make each stage last long enough for the deletion to fall into it.
				s.release("v2", map[string]string{"START_DELAY": "2s"})
			}
			if phase.command != "" {
				s.await("the first step", framework.AtStep(0))
				s.cli(0, framework.Admin, phase.command, framework.Name)
			}
			var seen *v1alpha1.Rollout
			if phase.ready != nil {
				seen = next(name, phase.ready)
			}
			must(t, s.Admin.Delete(t.Context(), &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: framework.Name}}))
			adopting := framework.InStage(v1alpha1.StageAdopting)
			if name == "promoting" { // The handover may have begun before the deletion arrived.
				seen = next("the deletion or the handover", func(r *v1alpha1.Rollout) bool { return r.DeletionTimestamp != nil || adopting(r) })
			}
			promoted := phase.command == "promote" && adopting(seen)
			framework.Eventually(t, timeout, "the Rollout to be gone", func(ctx context.Context) error {
				r, err := s.Rollout(ctx)
				if apierrors.IsNotFound(err) {
					return nil
				}
				return errorOf(framework.Describe(r), err)
			})
			must(t, s.AwaitDeployment(t.Context(), "a plain Deployment", func(d *appsv1.Deployment) bool {
				return !d.Spec.Paused && d.Labels[v1alpha1.RolloutLabel] == "" && d.Status.ObservedGeneration == d.Generation &&
					d.Status.UpdatedReplicas == 4 && d.Status.Replicas == 4 && d.Status.AvailableReplicas == 4
			}))
			s.plain()
			d, err := s.Deployment(t.Context())
			must(t, err)
			version := strings.TrimPrefix(d.Spec.Template.Spec.Containers[0].Image, "weir.dev/shop:")
			if version != "v1" && !promoted {
				t.Errorf("the Deployment runs %s, which was never promoted", version)
			}
			s.noneFailed()
		})
	}
}

// TestGitOpsWriters: a robot that applies what is in Git each second, in any
// style, neither moves a weight nor loses its fields. Where no policy keeps the
// weights in its writes they are to be left out of Git.
func TestGitOpsWriters(t *testing.T) {
	t.Parallel()
	for _, style := range []string{"apply", "server-side", "replace"} {
		t.Run(style, func(t *testing.T) {
			t.Parallel()
			s := open(t, "gitops-"+style, framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed()})
			manifests := s.manifests("v2", !withoutMutatingPolicies)
			if style == "replace" && withoutMutatingPolicies {
				// Nothing can put the pause back into the write, so it is refused.
				err := s.apply(t.Context(), style, manifests)
				if err == nil || !strings.Contains(err.Error(), "spec.paused must stay true") {
					t.Errorf("a write that drops the pause is not refused as it should be: %v", err)
				}
				return
			}
			stop := s.applyEachSecond(style, manifests)
			r := s.await("the promotion", framework.Promoted(1))
			stop()
			s.atRest()
			s.noneFailed()
			if r.Status.Release.Number != 1 {
				t.Errorf("the robot made %d releases of one change", r.Status.Release.Number)
			}
		})
	}
	if withoutMutatingPolicies {
		t.Run("weights", testTugOfWar)
	}
}

// testTugOfWar: a robot that writes the weights of Git back again and again ends
// the release, and is named.
func testTugOfWar(t *testing.T) {
	t.Parallel()
	s := open(t, "gitops-weights", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	stop := s.applyEachSecond("server-side", s.manifests("v2", true))
	r := s.await("the rollback", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Stage == v1alpha1.StageAborted })
	stop()
	if _, message := readiness(r); !strings.Contains(message, "HTTPRoute/shop") || !strings.Contains(message, "gitops") {
		t.Errorf("the rollback names neither the route nor its writer: %s", message)
	}
	s.noneFailed()
}

// manifests are what is in Git.
func (s *scene) manifests(version string, withRoute bool) string {
	s.t.Helper()
	text, err := s.Manifests(version, withRoute)
	must(s.t, err)
	return text
}

// applyEachSecond is a robot. It ends with the function that it gives.
func (s *scene) applyEachSecond(style, manifests string) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			if err := s.apply(ctx, style, manifests); err != nil && ctx.Err() == nil {
				s.t.Errorf("the robot cannot %s: %v", style, err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (s *scene) apply(ctx context.Context, style, manifests string) error {
	args := map[string][]string{
		"apply":       {"apply", "-f", "-"},
		"server-side": {"apply", "--server-side", "--force-conflicts", "--field-manager=gitops", "-f", "-"},
		"replace":     {"replace", "-f", "-"},
	}[style]
	_, _, err := s.Kubectl(ctx, framework.Admin, manifests, args...)
	if err != nil && strings.Contains(err.Error(), "object has been modified") {
		return nil // the robot is told to try again, and will, in a second
	}
	return err
}

// TestIntegerPDBAndDrain: a PodDisruptionBudget with an integer counts the
// canary, so a drain may take stable pods. Users come first: none is failed.
func TestIntegerPDBAndDrain(t *testing.T) {
	t.Parallel()
	s := open(t, "drain", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	must(t, s.Admin.Create(t.Context(), &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: framework.Name},
		Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable: ptr.To(intstr.FromInt32(3)),
			Selector:     &metav1.LabelSelector{MatchLabels: framework.Labels()},
		},
	}))
	s.release("v2", nil)
	r := s.await("the first step", framework.AtStep(0))
	for _, pod := range s.pods(r.Status.Stable.Revision) {
		framework.Eventually(t, timeout, "an eviction to be allowed", func(ctx context.Context) error {
			return s.Admin.SubResource("eviction").Create(ctx, &pod, &policyv1.Eviction{
				ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
			})
		})
	}
	s.await("stable to be whole again", func(r *v1alpha1.Rollout) bool {
		ready := 0
		for _, p := range s.pods(r.Status.Stable.Revision) {
			for _, c := range p.Status.Conditions {
				if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
					ready++
				}
			}
		}
		return ready == 4
	})
	s.cli(0, framework.Admin, "promote", framework.Name)
	s.await("the promotion", framework.Promoted(1))
	s.atRest()
	s.noneFailed()
}

// TestQuota: a quota that cannot hold the canary is said, and holds the release;
// the stable version loses nothing.
func TestQuota(t *testing.T) {
	t.Parallel()
	s := open(t, "quota", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed(), ProgressDeadline: "10m"})
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "pods"},
		Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("4")}},
	}
	must(t, s.Admin.Create(t.Context(), quota))
	framework.Eventually(t, timeout, "the quota to be counted", func(ctx context.Context) error {
		if err := s.Admin.Get(ctx, s.key("pods"), quota); err != nil {
			return err
		}
		used := quota.Status.Used[corev1.ResourcePods]
		return errorUnless(used.Value() == 4, "%d pods are counted", used.Value())
	})
	s.release("v2", nil)
	r := s.await("the quota to be named", func(r *v1alpha1.Rollout) bool {
		_, message := readiness(r)
		return strings.Contains(message, "quota")
	})
	s.stateIs(r, kstatus.CurrentStatus)
	if got := len(s.pods(r.Status.Stable.Revision)); got != 4 {
		t.Errorf("stable has %d pods, not 4", got)
	}
	must(t, framework.Edit(t.Context(), s.Admin, quota, func(q *corev1.ResourceQuota) { q.Spec.Hard[corev1.ResourcePods] = resource.MustParse("20") }))
	s.await("the promotion", framework.Promoted(1))
	s.atRest()
	s.noneFailed()
}

func TestRecreateIsRefused(t *testing.T) {
	t.Parallel()
	s := openWithoutRollout(t, "recreate", framework.ShopOptions{Native: true, Deployment: func(d *appsv1.Deployment) {
		d.Spec.Strategy = appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}
	}})
	must(t, s.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Steps: timed()}))
	r := s.await("the refusal", framework.InState(v1alpha1.ReasonUnsupported))
	s.stateIs(r, kstatus.InProgressStatus)
	if _, message := readiness(r); !strings.Contains(message, "Recreate") || !strings.Contains(message, "RollingUpdate") {
		t.Errorf("the message does not name the value and the remedy: %q", message)
	}
	s.noneFailed()
}

func TestNative(t *testing.T) {
	t.Parallel()
	if !environment.KubeProxy {
		t.Log("kube-proxy cannot run here: the load goes straight over the endpoints")
	}
	s := open(t, "native", framework.ShopOptions{Native: true, Replicas: 3}, v1alpha1.RolloutSpec{
		Steps: []v1alpha1.Step{{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Hold: "1h"}}, {Replicas: ptr.To(intstr.FromString("100%")), Gates: &v1alpha1.Gates{Hold: "2s"}}},
	})
	s.release("v2", nil)
	r := s.await("one pod of four", framework.AtStep(0))
	if r.Status.Exposure.Configured != "25%" {
		t.Errorf("one pod of four is shown as %q", r.Status.Exposure.Configured)
	}
	framework.Eventually(t, timeout, "the share behind the Service", func(context.Context) error {
		out := s.cli(0, framework.Admin, "why", framework.Name)
		return errorUnless(strings.Contains(out, "Behind Service shop the canary has 25% of the ready pods.\n"), "why says:\n%s", out)
	})
	// The step has waited for these checks, and may end now.
	must(t, s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Steps[0].Gates.Hold = "5s" }))
	canary := r.Status.Canary.Revision
	r = s.await("the promotion", framework.Promoted(1))
	s.survived(s.pods(canary), r.Status.Stable.Revision)
	s.atRest()
	if _, beside := s.counts(); beside.Of("v2").Total() == 0 {
		t.Error("nobody was served by v2")
	}
	s.noneFailed()
}

// TestTwoRollouts: of two Rollouts of one workload the older counts, and the
// other says so and does nothing.
func TestTwoRollouts(t *testing.T) {
	t.Parallel()
	s := open(t, "two", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed()})
	second := &v1alpha1.Rollout{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "second"},
		Spec:       v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: "Deployment", Name: framework.Name}},
	}
	must(t, s.Admin.Create(t.Context(), second))
	framework.Eventually(t, timeout, "the second to be refused", func(ctx context.Context) error {
		if err := s.Admin.Get(ctx, s.key("second"), second); err != nil {
			return err
		}
		_, message := readiness(second)
		return errorUnless(framework.State(second) == v1alpha1.ReasonInvalidSpec && strings.Contains(message, `"`+framework.Name+`"`), "%s: %s", framework.State(second), message)
	})
	s.release("v2", nil)
	s.await("the promotion by the first", framework.Promoted(1))
	s.atRest()
	s.noneFailed()
}
