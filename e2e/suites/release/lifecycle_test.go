package release

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

func TestAbort(t *testing.T) {
	t.Parallel()
	f := open(t, "abort", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	f.Push("v2", nil)
	r := f.Await("the first step", framework.AtStep(0))
	kstatusIs(f, r, kstatus.CurrentStatus)
	f.Weir(0, framework.Admin, "abort", framework.Name, "--reason", "looks odd")
	r = f.Await("the abort", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonRolledBack && r.Status.Release.Stage == v1alpha1.StageAborted
	})
	kstatusIs(f, r, kstatus.InProgressStatus)
	if r.Status.Release.Cause != v1alpha1.CauseUserAbort || !strings.Contains(r.Status.Release.Command.Username, "admin") {
		t.Errorf("the status does not say who aborted: cause %s, command %+v", r.Status.Release.Cause, r.Status.Release.Command)
	}
	f.NoneFailed()
	f.NeverServed(framework.ViaService, "v2")

	f.Weir(0, framework.Admin, "retry", framework.Name)
	f.Await("the retry at the first step", framework.ReleaseAtStep(2, 0))
	f.Weir(0, framework.Admin, "abort", framework.Name, "--revert")
	f.Await("the stable template again", framework.InState(v1alpha1.ReasonStable))
	f.AtRest()
	f.NoneFailed()
}

func TestPause(t *testing.T) {
	t.Parallel()
	f := open(t, "pause", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(20)})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	f.Weir(0, framework.Admin, "pause", framework.Name)
	kstatusIs(f, f.Await("the pause", framework.InState(v1alpha1.ReasonPaused)), kstatus.CurrentStatus)
	f.EndStep(0) // Now only the pause keeps the release at its step.
	f.Await("the shorter soak time to be seen", func(r *v1alpha1.Rollout) bool { return r.Status.ObservedGeneration == r.Generation })
	f.Consistently("the paused release to stay at its step", 3*time.Second, func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage == v1alpha1.StageProgressing && r.Status.Release.StepIndex == 0
	})
	f.Weir(0, framework.Admin, "resume", framework.Name)
	f.Await("the promotion", framework.Promoted(1))
	f.NoneFailed()
}

func TestNewTemplateMidRelease(t *testing.T) {
	t.Parallel()
	f := open(t, "supersede", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	f.Push("v2", nil)
	f.Await("v2 at the first step", framework.AtStep(0))
	f.Push("v3", nil)
	r := f.Await("v3 at the first step", framework.ReleaseAtStep(2, 0))
	if len(r.Status.History) == 0 || r.Status.History[0].Result != v1alpha1.ResultSuperseded {
		t.Errorf("the history does not say that v2 was superseded: %+v", r.Status.History)
	}
	f.Weir(0, framework.Admin, "promote", framework.Name, "--reason", "in a hurry")
	f.Await("the promotion of v3", framework.Promoted(2))
	f.AtRest()
	f.NoneFailed()
	f.NeverServed(framework.ViaService, "v2")
}

func TestRevertToStable(t *testing.T) {
	t.Parallel()
	f := open(t, "revert", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	stable := f.Await("stable", framework.InState(v1alpha1.ReasonStable)).Status.Stable.Revision
	pods := f.PodsOf(stable)
	f.Push("v2", nil)
	f.Await("v2 at the first step", framework.AtStep(0))
	f.Push("v1", nil)
	r := f.Await("the end of the release", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonStable && len(r.Status.History) > 0
	})
	if r.Status.Stable.Revision != stable {
		t.Errorf("stable was %s and is %s", stable, r.Status.Stable.Revision)
	}
	f.Survived(pods, stable)
	f.AtRest()
	f.NoneFailed()
}

// TestRollbackToHistory releases a version whose ReplicaSet is still in the Deployment's history.
func TestRollbackToHistory(t *testing.T) {
	t.Parallel()
	f := open(t, "history", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(100, "1s")}})
	f.Push("v2", nil)
	f.Await("the promotion of v2", framework.Promoted(1))
	f.HoldStep(0)
	f.Push("v1", nil)
	canary := f.PodsOf(f.Await("v1 at its step", framework.ReleaseAtStep(2, 0)).Status.Canary.Revision)
	f.EndStep(0)
	r := f.Await("the promotion of v1", framework.Promoted(2))
	f.Survived(canary, r.Status.Stable.Revision)
	f.AtRest()
	f.NoneFailed()
}

func TestFirstDeployment(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "first")
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: timed()}))
	r := f.Await("the missing workload", framework.InState(v1alpha1.ReasonWorkloadNotFound))
	kstatusIs(f, r, kstatus.InProgressStatus)
	f.Deploy(framework.ShopOptions{})
	r = f.Await("the first version to be stable", framework.InState(v1alpha1.ReasonStable))
	kstatusIs(f, r, kstatus.CurrentStatus)
	if r.Status.Release.Number != 0 {
		t.Errorf("the first version was released in steps, as release %d", r.Status.Release.Number)
	}
}

// TestFixForwardWhileStableIsBroken deletes all stable pods and a ConfigMap that they need to start. The
// fix must then serve all users, although its step has a weight of 20%.
func TestFixForwardWhileStableIsBroken(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "fix-forward")
	config := &corev1.ConfigMap{ObjectMeta: f.Meta("config")}
	f.Create(config)
	f.DeployUnderLoad(framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{
			LocalObjectReference: corev1.LocalObjectReference{Name: config.Name},
		}}}
	}})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: waiting(20)})
	f.Delete(config)
	f.Must(f.Admin.DeleteAllOf(t.Context(), &corev1.Pod{}, client.InNamespace(f.Namespace)))
	f.Must(f.AwaitDeployment(t.Context(), "stable to be down", func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == 0 }))

	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		container := &d.Spec.Template.Spec.Containers[0]
		container.EnvFrom, container.Env[0].Value = nil, "v2"
	}))
	f.Await("the fix at full size", func(r *v1alpha1.Rollout) bool {
		return framework.AtStep(0)(r) && r.Status.Canary.AvailableReplicas == 4 && r.Status.Stable.AvailableReplicas == 0
	})
	f.AwaitEvent("StableUnavailable", "has no available pod")
	f.AwaitAnswer(framework.ViaService, "v2", time.Time{})
	from, _ := f.During(0, 2*time.Second)
	f.EndStep(0)
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	f.NoneFailedSince(from)
}

func TestEqualTemplate(t *testing.T) {
	t.Parallel()
	f := open(t, "equal", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].Env = append(d.Spec.Template.Spec.Containers[0].Env, corev1.EnvVar{Name: "A", Value: "1"})
	}))
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		env := &d.Spec.Template.Spec.Containers[0].Env
		*env = (*env)[:len(*env)-1]
	}))
	f.AwaitObserved()
	f.Must(f.AwaitDeployment(t.Context(), "the hold to end", func(d *appsv1.Deployment) bool { return d.Spec.Paused == framework.PausedMode() }))
	f.Await("stable, as the template is stable's own", framework.InState(v1alpha1.ReasonStable))
	f.AtRest()
	f.NoneFailed()
}

func TestScaledToZero(t *testing.T) {
	t.Parallel()
	f := open(t, "zero", framework.ShopOptions{Native: true}, v1alpha1.RolloutSpec{Steps: timed()})
	f.Scale(0)
	f.AwaitObserved()
	f.Push("v2", nil)
	f.Await("the release to wait for pods", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage == v1alpha1.StageProgressing && strings.Contains(r.Status.WaitingFor, "scaled up from zero")
	})
	f.Scale(3)
	f.Await("the promotion, step by step", framework.Promoted(1))
}
