// Package workload tests Weir's effects on a Deployment, its ReplicaSets and its Services on a real
// control plane, with concurrent writes by controllers, users, GitOps tools and autoscalers.
//
// It applies effects one at a time, without the decision core, to check that each changes the cluster as
// the core assumes.
package workload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// waitTimeout bounds every wait for the control plane.
const waitTimeout = 60 * time.Second

// bulk holds the flags for a sandbox with simulated pods and no traffic.
var bulk = []string{"--no-prometheus", "--no-gateway", "--nodes=1", "--bulk-nodes=2"}

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "workload", bulk, func(ctx context.Context, s *framework.Sandbox) (err error) {
		if environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutController: true}); err != nil {
			return err
		}
		return autoscalingv1.AddToScheme(environment.Admin.Scheme()) // for the Scale kind
	}))
}

// web is a fixture with a Deployment, a Service and a Rollout of that name.
type web struct {
	*framework.Fixture
	// weir is a client with the controller's identity.
	weir client.WithWatch
	// workload is the client under test. It writes through weir.
	workload *workload.Client
	// rollout is the Rollout after the last status update.
	rollout *v1alpha1.Rollout
	// routes is a fake route observation, so the tests need no gateway.
	routes *providers.Observation
	// pods records the history of all pods in the namespace.
	pods *podRecorder
}

// newWeb creates a fixture with size replicas of version v1, which is stable.
func newWeb(t *testing.T, e *framework.Environment, size int32) *web {
	t.Helper()
	w := &web{Fixture: e.NewFixture(t, "test-"+rand.String(8)), routes: &providers.Observation{Accepted: true, Processed: true}}
	config, err := e.Config(framework.Weir)
	framework.Must(t, err)
	w.weir, err = client.NewWithWatch(config, client.Options{Scheme: framework.Scheme()})
	framework.Must(t, err)
	w.workload = w.newWorkload()
	w.pods = recordPods(t, w.Admin, w.Namespace)
	framework.Must(t, w.Admin.Create(t.Context(), w.newDeployment("v1", size)))
	framework.Must(t, w.Admin.Create(t.Context(), w.newService()))
	w.rollout = &v1alpha1.Rollout{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "web"},
		Spec: v1alpha1.RolloutSpec{
			WorkloadRef: v1alpha1.WorkloadReference{Kind: "Deployment", Name: "web"},
			Traffic:     &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}},
		},
	}
	framework.Must(t, w.Admin.Create(t.Context(), w.rollout))
	w.awaitComplete(t, size)
	sets := w.observe(t).Sets
	if len(sets) != 1 {
		t.Fatalf("sets %v, want one", sets)
	}
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) {
		status.Stable.Revision = sets[0].Hash
		status.Traffic.Services = []string{"web"}
	})
	w.apply(t, decide.Effect{Kind: decide.EffectLabel})
	return w
}

// newWorkload returns a fresh Client, as in a controller that has just started.
func (w *web) newWorkload() *workload.Client { return workload.New(w.weir, w.weir, w.weir) }

// newDeployment returns the Deployment web at a version, scheduled on simulated nodes.
func (w *web) newDeployment(version string, size int32) *appsv1.Deployment {
	labels := map[string]string{"app": "web"}
	return &appsv1.Deployment{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"},
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "web"},
		Spec: appsv1.DeploymentSpec{
			Replicas: &size,
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec: corev1.PodSpec{
					NodeSelector: map[string]string{"weir.dev/bulk": "true"},
					Tolerations:  []corev1.Toleration{{Key: "weir.dev/bulk", Operator: corev1.TolerationOpExists}},
					Containers:   []corev1.Container{{Name: "web", Image: "weir.dev/shop:" + version}},
				},
			},
		},
	}
}

// newService returns the Service web as its user wrote it.
func (w *web) newService() *corev1.Service {
	return &corev1.Service{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "web"},
		Spec: corev1.ServiceSpec{
			Selector: map[string]string{"app": "web"},
			Ports:    []corev1.ServicePort{{Name: "http", Port: 80}},
		},
	}
}

// updateStatus updates the Rollout's status, as the reconciler does before it applies effects.
func (w *web) updateStatus(t *testing.T, edit func(*v1alpha1.RolloutStatus)) {
	t.Helper()
	framework.Must(t, w.weir.Get(t.Context(), client.ObjectKeyFromObject(w.rollout), w.rollout))
	edit(&w.rollout.Status)
	w.rollout.Status.Record.Seq++
	framework.Must(t, w.weir.Status().Update(t.Context(), w.rollout))
}

// basis returns the state that effects are checked against.
func (w *web) basis() workload.Basis {
	return workload.Basis{
		Rollout:  w.rollout,
		Services: []string{"web"},
		Routes:   func(context.Context) (providers.Observation, error) { return *w.routes, nil },
	}
}

// observe reads the facts live.
func (w *web) observe(t *testing.T) workload.Facts {
	t.Helper()
	var facts workload.Facts
	framework.Eventually(t, waitTimeout, "facts", func(ctx context.Context) (err error) {
		facts, err = w.workload.Observe(ctx, w.rollout, []string{"web"}, true)
		return err
	})
	return facts
}

// apply applies an effect, retrying on transient errors.
func (w *web) apply(t *testing.T, effect decide.Effect) {
	t.Helper()
	framework.Eventually(t, waitTimeout, string(effect.Kind), func(ctx context.Context) error {
		return w.workload.Apply(ctx, w.basis(), effect)
	})
}

// refused checks that an effect fails its precondition.
func (w *web) refused(t *testing.T, effect decide.Effect, reason string) {
	t.Helper()
	if err := w.workload.Apply(t.Context(), w.basis(), effect); !errors.Is(err, workload.ErrPrecondition) {
		t.Fatalf("%s: error %v, want %v: %s", effect.Kind, err, workload.ErrPrecondition, reason)
	}
}

// push updates the Deployment's template to a version, as a GitOps tool would.
func (w *web) push(t *testing.T, version string) {
	t.Helper()
	framework.Must(t, framework.Edit(t.Context(), w.GitOps, &appsv1.Deployment{ObjectMeta: w.Meta("web")}, func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].Image = "weir.dev/shop:" + version
	}))
}

// scale sets the replicas through the scale subresource, as an autoscaler does.
func (w *web) scale(ctx context.Context, size int32) error {
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "web"}}
	patch := client.RawPatch("application/merge-patch+json", fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, size))
	return w.Admin.SubResource("scale").Patch(ctx, d, patch)
}

// deployment reads Deployment web.
func (w *web) deployment(t *testing.T) *appsv1.Deployment {
	t.Helper()
	d := &appsv1.Deployment{}
	framework.Must(t, w.Admin.Get(t.Context(), w.Key("web"), d))
	return d
}

// awaitComplete waits until the Deployment has size pods, all with its current template.
func (w *web) awaitComplete(t *testing.T, size int32) {
	t.Helper()
	d, err := framework.Await(t.Context(), w.Admin, &appsv1.DeploymentList{}, w.Key("web"), waitTimeout, func(d *appsv1.Deployment) bool {
		return *d.Spec.Replicas == size && framework.RolledOut(d)
	})
	if err != nil {
		framework.Must(t, fmt.Errorf("cannot wait for %d replicas of one version: %w; the Deployment is %+v", size, err, d))
	}
}
