package outages

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// internal is a Service that selects the shop's pods and is behind no route.
	internal = "shop-internal"
	// callerRate is the rate of each load, in requests per second.
	callerRate = 20
	// propagation is how long callers may take to follow an EndpointSlice. No event reports that.
	propagation = 3 * time.Second
)

// openToCallers deploys a shop with a Rollout, and with loads on its Service, on a Service behind no
// route, and through the gateway if the spec names a route.
func openToCallers(t *testing.T, namespace string, spec v1alpha1.RolloutSpec, template func(*corev1.PodTemplateSpec)) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Replicas: 3, Template: template, Native: spec.Traffic == nil})
	service := getService(f, framework.Name)
	f.Create(&corev1.Service{ObjectMeta: f.Meta(internal), Spec: corev1.ServiceSpec{Selector: service.Spec.Selector, Ports: service.Spec.Ports}})
	if spec.Traffic != nil {
		f.LoadGateway(callerRate)
	}
	f.LoadService(callerRate)
	l, err := f.LoadOfService(t.Context(), internal, callerRate)
	f.AddLoad(internal, l, err)
	for name := range f.Loads {
		f.AwaitAnswer(name, "v1", time.Time{})
	}
	// Weir records the Services' current ports as the stable version's.
	f.Manage(spec)
	return f
}

func getService(f *framework.Fixture, name string) *corev1.Service {
	f.T.Helper()
	service := &corev1.Service{}
	f.Get(name, service)
	return service
}

// awaitPinned waits until both Services are pinned, and returns the time after which no request may fail. If
// the push retargeted the Services, it also waits until they point at stable again.
func awaitPinned(f *framework.Fixture, retargeted bool) time.Time {
	f.T.Helper()
	for _, name := range []string{framework.Name, internal} {
		f.Eventually("Service "+name+" to be pinned", func(ctx context.Context) error {
			got := getService(f, name)
			if got.Labels[v1alpha1.PinLabel] == "" || got.Spec.Selector[appsv1.DefaultDeploymentUniqueLabelKey] == "" {
				return fmt.Errorf("it selects %v", got.Spec.Selector)
			}
			if retargeted && got.Annotations[v1alpha1.HeldAnnotation] == "" {
				return errors.New("it is as the push has turned it")
			}
			return slicesFollow(ctx, f, got)
		})
	}
	return time.Now().Add(propagation)
}

// slicesFollow returns an error until the EndpointSlices of a Service have its pin and its port.
func slicesFollow(ctx context.Context, f *framework.Fixture, service *corev1.Service) error {
	list, err := f.EndpointSlices(ctx, service.Name)
	if err != nil {
		return err
	}
	own := false // The slices of a deleted Service with the same name may still exist.
	for i := range list {
		slice := &list[i]
		if slice.Labels[v1alpha1.PinLabel] != service.Labels[v1alpha1.PinLabel] {
			return fmt.Errorf("EndpointSlice %s has the labels %v", slice.Name, slice.Labels)
		}
		leads := len(slice.Ports) > 0 && ptr.Deref(slice.Ports[0].Port, 0) == service.Spec.Ports[0].TargetPort.IntVal
		own = own || leads && metav1.IsControlledBy(slice, service)
	}
	if !own {
		return errors.New("no EndpointSlice of its own has its port")
	}
	return nil
}

// pushWithServices writes a version and, in either order, the Services that go with it.
func pushWithServices(f *framework.Fixture, servicesFirst bool, template func(*corev1.PodTemplateSpec), service func(*corev1.Service)) {
	f.T.Helper()
	retarget := func() {
		for _, name := range []string{framework.Name, internal} {
			o := &corev1.Service{ObjectMeta: f.Meta(name)}
			f.Must(framework.Edit(f.T.Context(), f.GitOps, o, service))
		}
	}
	if servicesFirst {
		retarget()
	}
	f.Must(f.EditDeployment(f.T.Context(), func(d *appsv1.Deployment) {
		container := &d.Spec.Template.Spec.Containers[0]
		container.Image, container.Env = "weir.dev/shop:v2", []corev1.EnvVar{{Name: "VERSION", Value: "v2"}}
		template(&d.Spec.Template)
	}))
	if !servicesFirst {
		retarget()
	}
}

// listenAt makes a template's pods listen on a port and declare it.
func listenAt(template *corev1.PodTemplateSpec, port int32) {
	container := &template.Spec.Containers[0]
	container.Env = append(container.Env, corev1.EnvVar{Name: "PORT", Value: fmt.Sprint(port)})
	container.Ports, container.ReadinessProbe.HTTPGet.Port = nil, intstr.FromInt32(port)
}

// TestServiceRetargetedByPush pushes a version together with Services that match only that version. Callers
// must reach stable until the promotion and the new version afterward. After a rollback, they must still
// reach the running version.
func TestServiceRetargetedByPush(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		servicesFirst, abort, native bool
		before, template             func(*corev1.PodTemplateSpec)
		service                      func(*corev1.Service)
	}{
		"port": {
			before:   func(t *corev1.PodTemplateSpec) { listenAt(t, 8080) },
			template: func(t *corev1.PodTemplateSpec) { listenAt(t, 9090) },
			service:  func(s *corev1.Service) { s.Spec.Ports[0].TargetPort = intstr.FromInt32(9090) },
		},
		"port-aborted": {
			servicesFirst: true, abort: true,
			before:   func(t *corev1.PodTemplateSpec) { listenAt(t, 8080) },
			template: func(t *corev1.PodTemplateSpec) { listenAt(t, 9090) },
			service:  func(s *corev1.Service) { s.Spec.Ports[0].TargetPort = intstr.FromInt32(9090) },
		},
		"port-native": {
			native:   true,
			before:   func(t *corev1.PodTemplateSpec) { listenAt(t, 8080) },
			template: func(t *corev1.PodTemplateSpec) { listenAt(t, 9090) },
			service:  func(s *corev1.Service) { s.Spec.Ports[0].TargetPort = intstr.FromInt32(9090) },
		},
		"label": {
			servicesFirst: true,
			template:      func(t *corev1.PodTemplateSpec) { t.Labels["track"] = "new" },
			service:       func(s *corev1.Service) { s.Spec.Selector["track"] = "new" },
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: append(framework.HeldSteps(34), framework.Hold(100, "2s"))}
			if tc.native {
				spec = v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Hold: framework.UntilEnded}}}}
			}
			f := openToCallers(t, "turned-"+name, spec, tc.before)
			pushWithServices(f, tc.servicesFirst, tc.template, tc.service)
			since := awaitPinned(f, true)
			f.During(0, propagation)
			if tc.abort {
				f.Abort()
			} else {
				f.EndStep(0)
				f.Await("the promotion", framework.Promoted(1))
			}
			f.Sample(propagation)
			f.NoneFailedSince(since)
			if tc.abort {
				return
			}
			want := getService(f, framework.Name).DeepCopy()
			tc.service(want)
			got := getService(f, framework.Name)
			if got.Spec.Ports[0].TargetPort != want.Spec.Ports[0].TargetPort || len(got.Spec.Selector) != len(want.Spec.Selector) ||
				got.Spec.Selector[appsv1.DefaultDeploymentUniqueLabelKey] != "" || got.Annotations[v1alpha1.HeldAnnotation] != "" {
				t.Errorf("after the release the Service is not as it was pushed: %+v, %+v", got.Spec, got.Annotations)
			}
		})
	}
}

// TestServiceRecreated checks that a Service that is recreated during a step is pinned again immediately,
// even if it is unrouted.
func TestServiceRecreated(t *testing.T) {
	t.Parallel()
	f := openToCallers(t, "anew", v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(1, "1h")}}, nil)
	f.Push("v2", nil)
	verified := f.Await("the first step", framework.AtStep(0)).Status.Release.VerifiedAt
	for _, name := range []string{framework.Name, internal} {
		old := getService(f, name)
		f.Delete(old)
		f.Create(&corev1.Service{
			ObjectMeta: f.Meta(name),
			Spec:       corev1.ServiceSpec{Selector: framework.Labels(), Ports: old.Spec.Ports, ClusterIP: old.Spec.ClusterIP},
		})
	}
	since := awaitPinned(f, false)
	_, to := f.Sample(propagation + time.Second)
	f.ShareIs(framework.ViaService, "v2", 0, since, to)
	f.ShareIs(internal, "v2", 0, since, to)
	f.NoneFailedSince(since)
	if now := f.Await("the step to go on", framework.AtStep(0)).Status.Release.VerifiedAt; !verified.Equal(now) {
		t.Errorf("the step began at %s, and anew at %s", verified, now)
	}
}

// TestServicePruned checks that a release continues if the push deletes an unrouted Service, and that
// Weir cleans up its objects for that Service.
func TestServicePruned(t *testing.T) {
	t.Parallel()
	f := openToCallers(t, "pruned", v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: append(framework.HeldSteps(34), framework.Hold(100, "1s"))}, nil)
	f.Push("v2", nil)
	awaitPinned(f, false)
	f.Await("the first step", framework.AtStep(0))
	f.Delete(getService(f, internal))
	f.EndStep(0)
	f.Await("the promotion", framework.Promoted(1))
	err := f.Admin.Get(t.Context(), f.Key(internal+"-canary"), &corev1.Service{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("the Service that Weir has made is left: %v", err)
	}
}

// readConfig makes a template's container read a ConfigMap and a Secret at startup.
func readConfig(template *corev1.PodTemplateSpec, version string) {
	template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "config-" + version}}},
		{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "secret-" + version}}},
	}
}

// TestConfigOfStable pushes a version and deletes stable's ConfigMap and Secret. Weir must report each at
// once, and again when a stable pod lacks them. The pods recover once both are restored.
func TestConfigOfStable(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "config")
	for _, version := range []string{"v1", "v2"} {
		f.Create(&corev1.ConfigMap{ObjectMeta: f.Meta("config-" + version), Data: map[string]string{"LATENCY": "1ms"}})
		f.Create(&corev1.Secret{ObjectMeta: f.Meta("secret-" + version), StringData: map[string]string{"KEY": "x"}})
	}
	f.Deploy(framework.ShopOptions{Replicas: 3, Template: func(t *corev1.PodTemplateSpec) { readConfig(t, "v1") }})
	// By default, the release would fall back to the canary when stable has no pods.
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(34, "1h")}, OnStableDown: v1alpha1.StableDownHold,
	})
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].Env[0].Value = "v2"
		readConfig(&d.Spec.Template, "v2")
	}))
	r := f.Await("the first step", framework.AtStep(0))

	for _, gone := range []struct {
		kind   string
		object client.Object
		again  client.Object
	}{
		{"configmap", &corev1.ConfigMap{ObjectMeta: f.Meta("config-v1")}, &corev1.ConfigMap{ObjectMeta: f.Meta("config-v1")}},
		{"secret", &corev1.Secret{ObjectMeta: f.Meta("secret-v1")}, &corev1.Secret{ObjectMeta: f.Meta("secret-v1")}},
	} {
		f.Delete(gone.object)
		f.AwaitEvent("Degraded", gone.object.GetName()+", which is gone")
		f.Delete(&f.PodsOf(r.Status.Stable.Revision)[0])
		f.Await("the "+gone.kind+" to be named", func(r *v1alpha1.Rollout) bool {
			return strings.Contains(framework.Message(r), fmt.Sprintf("%q not found", gone.object.GetName()))
		})
		f.Create(gone.again)
		f.Must(f.AwaitDeployment(t.Context(), "stable to have its pods again", func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == 3 }))
		f.Await("no more trouble", func(r *v1alpha1.Rollout) bool { return r.Status.Stable.Trouble == "" })
	}
}

// TestRollbackToNothing aborts a version that has all of the traffic, after stable has lost its pods
// and cannot start new ones. The aborted version serves on, and no request is lost.
func TestRollbackToNothing(t *testing.T) {
	t.Parallel()
	f := loseStablePods(t, "rollback-to-nothing", framework.HeldSteps(100)[0], 0)
	f.Weir(0, framework.Admin, "abort", framework.Name)
	f.Await("the rollback to wait for stable", func(r *v1alpha1.Rollout) bool {
		return framework.InStage(v1alpha1.StageRollingBack)(r) && framework.State(r) == v1alpha1.ReasonHeld && r.Status.Record.StandIn != ""
	})
	from, to := f.Sample(propagation)
	f.ShareIs(framework.ViaGateway, "v2", 1, from, to)
	f.NoneFailed()
}

// TestOverlappingSelectors checks that two Deployments keep their own pods if one's selector also
// matches the pods being released.
func TestOverlappingSelectors(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "overlapping")
	tier := func(d *appsv1.Deployment) {
		d.Spec.Selector.MatchLabels["tier"], d.Spec.Template.Labels["tier"] = "worker", "worker"
	}
	f.Deploy(framework.ShopOptions{Replicas: 3, Native: true, Deployment: tier})
	worker, err := f.Deployment(t.Context())
	f.Must(err)
	front := &appsv1.Deployment{ObjectMeta: f.Meta("front"), Spec: *worker.Spec.DeepCopy()}
	delete(front.Spec.Selector.MatchLabels, "tier")
	delete(front.Spec.Template.Labels, "tier")
	f.Create(front)
	f.Manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{
		{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Hold: "2s"}},
	}})
	f.Push("v2", nil)
	canary := f.Await("the promotion", framework.Promoted(1)).Status.History[0].Revision
	f.Must(f.Admin.Get(t.Context(), client.ObjectKeyFromObject(front), front))
	pods := f.PodsOf(canary)
	if len(pods) != 3 || front.Status.AvailableReplicas != 3 || front.Status.UpdatedReplicas != 3 {
		t.Errorf("the released Deployment has %d pods of its new version, and the other Deployment %+v", len(pods), front.Status)
	}
}
