package fleet

import (
	"context"
	"fmt"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// Versions of a service. The pods of broken never become ready.
const original, bumped, broken = "v1", "v2", "broken"

// limited returns a class with a limit, whose only step lasts until the test ends it.
func limited(limit int32) v1alpha1.RolloutClassSpec {
	return v1alpha1.RolloutClassSpec{
		Defaults: v1alpha1.RolloutDefaults{
			Steps: framework.HeldPods("100%"), Capacity: &v1alpha1.Capacity{ScaleDownDelay: "1s"}, Expedite: &v1alpha1.Expedite{RevertsWithin: "1h"},
		},
		Policy: v1alpha1.RolloutPolicy{MaxConcurrentReleases: limit},
	}
}

// createServices creates Deployments of one simulated pod, with Rollouts that name only their workload.
// It returns their names once they are stable.
func (f team) createServices(n int) []string {
	f.T.Helper()
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("app-%02d", i)
		pod := template(names[i], original)
		f.Create(&appsv1.Deployment{
			ObjectMeta: f.Meta(names[i]), Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}, Template: pod},
		})
	}
	for _, name := range names {
		f.AwaitDeploymentNamed(name)
		f.Create(&v1alpha1.Rollout{ObjectMeta: f.Meta(name), Spec: v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: "Deployment", Name: name}}})
	}
	f.awaitStates(states{v1alpha1.ReasonStable: n})
	return names
}

func template(name, version string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{
			Labels: map[string]string{"app": name}, Annotations: map[string]string{"weir.dev/ready": fmt.Sprint(version != broken)},
		},
		Spec: corev1.PodSpec{
			NodeSelector: map[string]string{"weir.dev/bulk": "true"},
			Tolerations:  []corev1.Toleration{{Key: "weir.dev/bulk", Operator: corev1.TolerationOpExists}},
			Containers:   []corev1.Container{{Name: "app", Image: "example.com/app:" + version}},
		},
	}
}

// pushTo writes a version into Deployments, as a GitOps tool would.
func (f team) pushTo(version string, names ...string) {
	f.T.Helper()
	for _, name := range names {
		f.Must(framework.Edit(f.T.Context(), f.GitOps, &appsv1.Deployment{ObjectMeta: f.Meta(name)}, func(d *appsv1.Deployment) {
			d.Spec.Template = template(name, version)
		}))
	}
}

// failFast shortens the progress deadline of Rollouts.
func (f team) failFast(names ...string) {
	f.T.Helper()
	for _, name := range names {
		f.Must(framework.Edit(f.T.Context(), f.GitOps, &v1alpha1.Rollout{ObjectMeta: f.Meta(name)}, func(r *v1alpha1.Rollout) {
			r.Spec.ProgressDeadline = "2s"
		}))
	}
}

func (f team) watchRollouts() *framework.Watcher[*v1alpha1.Rollout] {
	f.T.Helper()
	w, err := framework.Watch[*v1alpha1.Rollout](f.T.Context(), f.Admin, &v1alpha1.RolloutList{}, client.InNamespace(f.Namespace))
	f.Must(err)
	return w
}

// states counts Rollouts by state.
type states map[string]int

// awaitStates waits until the Rollouts of the namespace have these states.
func (f team) awaitStates(want states) {
	f.T.Helper()
	w := f.watchRollouts()
	defer w.Stop()
	ctx, cancel := context.WithTimeout(f.T.Context(), 2*f.Timeout)
	defer cancel()
	latest, got := map[string]string{}, states{}
	_, err := w.Next(ctx, func(r *v1alpha1.Rollout) bool {
		latest[r.Name] = framework.State(r)
		clear(got)
		for _, state := range latest {
			got[state]++
		}
		return maps.Equal(got, want)
	})
	if err != nil {
		f.Must(fmt.Errorf("the states are %v, want %v: %w", got, want, err))
	}
}

// expectConcurrency stops a watch, and checks the largest number of releases that it saw in progress.
func (f team) expectConcurrency(w *framework.Watcher[*v1alpha1.Rollout], want int) {
	f.T.Helper()
	f.Must(w.Gap())
	active, most := map[string]bool{}, 0
	for _, r := range w.Stop() {
		delete(active, r.Name)
		if r.Status.Release.Stage.UnderWay() {
			active[r.Name] = true
		}
		most = max(most, len(active))
	}
	if most != want {
		framework.Unsafe(f.T, "up to %d releases were in progress at once, want %d", most, want)
	}
}
