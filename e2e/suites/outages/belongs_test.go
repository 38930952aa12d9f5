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
	eventsv1 "k8s.io/api/events/v1"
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
	// callerRate of each load, in requests a second.
	callerRate = 20
	// blink is how long it takes from the write of an EndpointSlice until callers are where it
	// leads, on a machine that has much to do.
	blink = 3 * time.Second
)

// callers are a shop with a Rollout, and with callers by its route, by its Service and by one
// that no route knows.
type callers struct {
	*framework.Shop
	t     *testing.T
	loads map[string]*framework.Load
}

// openToCallers opens a shop of three pods, without a route where the spec names none.
func openToCallers(t *testing.T, namespace string, spec v1alpha1.RolloutSpec, template func(*corev1.PodTemplateSpec)) *callers {
	t.Helper()
	native := spec.Traffic == nil
	shop, err := environment.NewShop(t.Context(), namespace, framework.ShopOptions{Replicas: 3, Template: template, Native: native})
	must(t, err)
	s := &callers{Shop: shop, t: t, loads: map[string]*framework.Load{}}
	s.EndWith(t)
	service := s.service(framework.Name)
	must(t, s.Admin.Create(t.Context(), &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: internal},
		Spec:       corev1.ServiceSpec{Selector: service.Spec.Selector, Ports: service.Spec.Ports},
	}))
	if !native {
		s.loads["the route"], err = shop.LoadThroughGateway(t.Context(), callerRate)
		must(t, err)
	}
	s.loads["the Service"], err = shop.LoadBesideRoute(t.Context(), callerRate)
	must(t, err)
	s.loads["the other Service"], err = shop.LoadOfService(t.Context(), internal, callerRate)
	must(t, err)
	t.Cleanup(func() {
		for _, l := range s.loads {
			ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
			if _, err := l.Stop(ctx); err != nil {
				t.Log(err)
			}
			cancel()
		}
	})
	must(t, s.CreateRollout(t.Context(), spec))
	must(t, awaitRecorded(t.Context(), shop))
	return s
}

// awaitRecorded waits until the Rollout has the Deployment's generation on record. That may come
// after Stable, and Weir takes the ports that Services have then for those of the stable version.
func awaitRecorded(ctx context.Context, s *framework.Shop) error {
	d, err := s.Deployment(ctx)
	if err != nil {
		return err
	}
	_, err = s.AwaitRollout(ctx, "the Deployment's generation to be on record", reached, func(r *v1alpha1.Rollout) bool {
		return r.Status.Workload.ObservedGeneration >= d.Generation
	})
	return err
}

func (s *callers) service(name string) *corev1.Service {
	s.t.Helper()
	service := &corev1.Service{}
	must(s.t, s.Admin.Get(s.t.Context(), client.ObjectKey{Namespace: s.Namespace, Name: name}, service))
	return service
}

// reach waits for a state of the Rollout.
func (s *callers) reach(what string, ok framework.Condition) *v1alpha1.Rollout {
	s.t.Helper()
	r, err := s.AwaitRollout(s.t.Context(), what, 90*time.Second, ok)
	must(s.t, err)
	return r
}

// held waits until both Services are narrowed, and gives the time from which their callers
// must not notice anything. Services that a push has turned must also be turned back.
func (s *callers) held(since time.Time, turned bool) time.Time {
	s.t.Helper()
	for _, name := range []string{framework.Name, internal} {
		framework.Eventually(s.t, 30*time.Second, "Service "+name+" to be narrowed", func(ctx context.Context) error {
			got := s.service(name)
			if got.Labels[v1alpha1.PinLabel] == "" || got.Spec.Selector[appsv1.DefaultDeploymentUniqueLabelKey] == "" {
				return fmt.Errorf("it selects %v", got.Spec.Selector)
			}
			if turned && got.Annotations[v1alpha1.HeldAnnotation] == "" {
				return errors.New("it is as the push has turned it")
			}
			return s.slicesFollow(ctx, got)
		})
		s.t.Logf("Service %s is narrowed after %s", name, time.Since(since).Round(10*time.Millisecond))
	}
	return time.Now().Add(blink)
}

// slicesFollow returns an error until the EndpointSlices of a Service have its pin and its port.
func (s *callers) slicesFollow(ctx context.Context, service *corev1.Service) error {
	list, err := s.EndpointSlices(ctx, service.Name)
	if err != nil {
		return err
	}
	own := false // Those of a deleted Service of the same name may still be there.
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

// noneFailed checks that no request of any caller has failed since a time.
func (s *callers) noneFailed(when string, since time.Time) {
	s.t.Helper()
	for by, l := range s.loads {
		log, err := l.Log(s.t.Context())
		must(s.t, err)
		if all := log.DueBetween(since, time.Now()); all.Bad().Total() > 0 || all.Total() == 0 {
			s.t.Errorf("%s: %d of %d requests by %s failed: %+v", when, all.Bad().Total(), all.Total(), by, all.Bad())
		}
	}
}

// push writes a version and, in either order, the Services that go with it.
func (s *callers) push(servicesFirst bool, template func(*corev1.PodTemplateSpec), service func(*corev1.Service)) {
	s.t.Helper()
	turn := func() {
		for _, name := range []string{framework.Name, internal} {
			o := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: name}}
			must(s.t, framework.Edit(s.t.Context(), s.GitOps, o, service))
		}
	}
	if servicesFirst {
		turn()
	}
	must(s.t, s.EditDeployment(s.t.Context(), func(d *appsv1.Deployment) {
		container := &d.Spec.Template.Spec.Containers[0]
		container.Image, container.Env = "weir.dev/shop:v2", []corev1.EnvVar{{Name: "VERSION", Value: "v2"}}
		template(&d.Spec.Template)
	}))
	if !servicesFirst {
		turn()
	}
}

// listenAt has the pods of a template listen at a port, and say so.
func listenAt(template *corev1.PodTemplateSpec, port int32) {
	container := &template.Spec.Containers[0]
	container.Env = append(container.Env, corev1.EnvVar{Name: "PORT", Value: fmt.Sprint(port)})
	container.Ports, container.ReadinessProbe.HTTPGet.Port = nil, intstr.FromInt32(port)
}

// TestServiceTurnedByPush: the push that brings a version turns the Services to what only that
// has. Callers of all of them go on to reach the stable version, and after the promotion the new
// one; after a rollback, too, they reach the version that runs.
func TestServiceTurnedByPush(t *testing.T) {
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
			spec := v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(34, "8s"), framework.Hold(100, "3s")}}
			if tc.native {
				spec = v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Hold: "8s"}}}}
			}
			if tc.abort {
				spec.Steps[0] = framework.Hold(34, "1h") // However late the abort comes, the release is still there.
			}
			s := openToCallers(t, "turned-"+name, spec, tc.before)
			pushed := time.Now()
			s.push(tc.servicesFirst, tc.template, tc.service)
			since := s.held(pushed, true)
			s.reach("the first step", framework.AtStep(0))
			if tc.abort {
				_, _, err := s.Kubectl(t.Context(), framework.Admin, approval(s.Namespace, s.reach("the step", framework.AtStep(0)), v1alpha1.ActionAbort), "create", "-f", "-")
				must(t, err)
				s.reach("the rollback", framework.InStage(v1alpha1.StageAborted))
				time.Sleep(blink)
				s.noneFailed("until the end of the rollback", since)
				return
			}
			s.reach("the promotion", framework.Promoted(1))
			time.Sleep(blink)
			s.noneFailed("until the end of the promotion", since)
			want := s.service(framework.Name).DeepCopy()
			tc.service(want)
			got := s.service(framework.Name)
			if got.Spec.Ports[0].TargetPort != want.Spec.Ports[0].TargetPort || len(got.Spec.Selector) != len(want.Spec.Selector) ||
				got.Spec.Selector[appsv1.DefaultDeploymentUniqueLabelKey] != "" || got.Annotations[v1alpha1.HeldAnnotation] != "" {
				t.Errorf("after the release the Service is not as it was pushed: %+v, %+v", got.Spec, got.Annotations)
			}
		})
	}
}

// approval is a command to a release, as YAML.
func approval(namespace string, r *v1alpha1.Rollout, action v1alpha1.ApprovalAction) string {
	return fmt.Sprintf(`apiVersion: weir.dev/v1alpha1
kind: Approval
metadata: {namespace: %s, generateName: say-}
spec:
  targetRef: {kind: Rollout, name: %s, uid: %s}
  release: %d
  revision: %s
  action: %s
  approver: {username: admin}
`, namespace, r.Name, r.UID, r.Status.Release.Number, r.Status.Canary.Revision, action)
}

// TestServiceMadeAnew: a Service that is deleted and made again during a step is narrowed again
// at once, and so is one that no route knows.
func TestServiceMadeAnew(t *testing.T) {
	t.Parallel()
	s := openToCallers(t, "anew", v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(1, "1h")}}, nil)
	must(t, s.Release(t.Context(), "v2", nil))
	verified := s.reach("the first step", framework.AtStep(0)).Status.Release.VerifiedAt
	made := time.Now()
	for _, name := range []string{framework.Name, internal} {
		old := s.service(name)
		must(t, s.Admin.Delete(t.Context(), old))
		must(t, s.Admin.Create(t.Context(), &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: name},
			Spec:       corev1.ServiceSpec{Selector: framework.Labels(), Ports: old.Spec.Ports, ClusterIP: old.Spec.ClusterIP},
		}))
	}
	since := s.held(made, false)
	time.Sleep(blink + 2*time.Second)
	for _, by := range []string{"the Service", "the other Service"} {
		log, err := s.loads[by].Log(t.Context())
		must(t, err)
		if n := log.DueBetween(since, time.Now()).Of("v2").Total(); n > 0 {
			t.Errorf("%d callers by %s met the canary after that was made anew", n, by)
		}
	}
	if now := s.reach("the step to go on", framework.AtStep(0)).Status.Release.VerifiedAt; !verified.Equal(now) {
		t.Errorf("the step began at %s, and anew at %s", verified, now)
	}
}

// TestServicePruned: the push takes away a Service that no route knows. The release goes on, and
// nothing is left of what Weir has made for that Service.
func TestServicePruned(t *testing.T) {
	t.Parallel()
	s := openToCallers(t, "pruned", v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(34, "5s"), framework.Hold(100, "1s")}}, nil)
	must(t, s.Release(t.Context(), "v2", nil))
	s.held(time.Now(), false)
	must(t, s.Admin.Delete(t.Context(), s.service(internal)))
	s.reach("the promotion", framework.Promoted(1))
	err := s.Admin.Get(t.Context(), client.ObjectKey{Namespace: s.Namespace, Name: internal + "-canary"}, &corev1.Service{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("the Service that Weir has made is left: %v", err)
	}
}

// reading has a template's container read a ConfigMap and a Secret at its start.
func reading(template *corev1.PodTemplateSpec, version string) {
	template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "config-" + version}}},
		{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "secret-" + version}}},
	}
}

// TestConfigOfStable: the push that brings a version takes the ConfigMap and the Secret of the old
// one away. It is told at the start what only that needs, and as soon as a stable pod lacks it.
// When it is there again, so are the pods.
func TestConfigOfStable(t *testing.T) {
	t.Parallel()
	shop, err := environment.NewNamespace(t.Context(), "config")
	must(t, err)
	s := &callers{Shop: shop, t: t}
	s.EndWith(t)
	object := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: s.Namespace, Name: name} }
	for _, version := range []string{"v1", "v2"} {
		must(t, s.Admin.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: object("config-" + version), Data: map[string]string{"LATENCY": "1ms"}}))
		must(t, s.Admin.Create(t.Context(), &corev1.Secret{ObjectMeta: object("secret-" + version), StringData: map[string]string{"KEY": "x"}}))
	}
	must(t, s.CreateShop(t.Context(), framework.ShopOptions{Replicas: 3, Template: func(t *corev1.PodTemplateSpec) { reading(t, "v1") }}))
	// Without pods of the stable version, a release would hurry.
	must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(34, "1h")}, OnStableDown: v1alpha1.StableDownHold,
	}))
	must(t, s.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].Env[0].Value = "v2"
		reading(&d.Spec.Template, "v2")
	}))
	r := s.reach("the first step", framework.AtStep(0))

	framework.Eventually(t, 30*time.Second, "an event that names them", func(ctx context.Context) error {
		var events eventsv1.EventList
		if err := s.Admin.List(ctx, &events, client.InNamespace(s.Namespace)); err != nil {
			return err
		}
		for i := range events.Items {
			if e := &events.Items[i]; e.Reason == "LessSafe" && strings.Contains(e.Note, "needs ConfigMap config-v1, Secret secret-v1:") {
				return nil
			}
		}
		return errors.New("there is none")
	})

	for _, gone := range []struct {
		kind   string
		object client.Object
		again  client.Object
	}{
		{"configmap", &corev1.ConfigMap{ObjectMeta: object("config-v1")}, &corev1.ConfigMap{ObjectMeta: object("config-v1")}},
		{"secret", &corev1.Secret{ObjectMeta: object("secret-v1")}, &corev1.Secret{ObjectMeta: object("secret-v1")}},
	} {
		must(t, s.Admin.Delete(t.Context(), gone.object))
		pods, err := s.Pods(t.Context(), r.Status.Stable.Revision)
		must(t, err)
		must(t, s.Admin.Delete(t.Context(), &pods[0]))
		s.reach("the "+gone.kind+" to be named", func(r *v1alpha1.Rollout) bool {
			return strings.Contains(framework.Message(r), fmt.Sprintf("%q not found", gone.object.GetName()))
		})
		must(t, s.Admin.Create(t.Context(), gone.again))
		must(t, s.AwaitDeployment(t.Context(), "stable to have its pods again", func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == 3 }))
		s.reach("no more trouble", func(r *v1alpha1.Rollout) bool { return r.Status.Stable.Trouble == "" })
	}
}

// TestOverlappingSelectors: the selector of a Deployment beside also takes the pods of the one
// that is released. Each keeps its own.
func TestOverlappingSelectors(t *testing.T) {
	t.Parallel()
	shop, err := environment.NewNamespace(t.Context(), "overlapping")
	must(t, err)
	s := &callers{Shop: shop, t: t}
	s.EndWith(t)
	tier := func(d *appsv1.Deployment) {
		d.Spec.Selector.MatchLabels["tier"], d.Spec.Template.Labels["tier"] = "worker", "worker"
	}
	must(t, s.CreateShop(t.Context(), framework.ShopOptions{Replicas: 3, Native: true, Deployment: tier}))
	worker, err := s.Deployment(t.Context())
	must(t, err)
	front := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "front"}, Spec: *worker.Spec.DeepCopy()}
	delete(front.Spec.Selector.MatchLabels, "tier")
	delete(front.Spec.Template.Labels, "tier")
	must(t, s.Admin.Create(t.Context(), front))
	must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{
		{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Hold: "2s"}},
	}}))
	must(t, s.Release(t.Context(), "v2", nil))
	canary := s.reach("the promotion", framework.Promoted(1)).Status.History[0].Revision
	must(t, s.Admin.Get(t.Context(), client.ObjectKeyFromObject(front), front))
	pods, err := s.Pods(t.Context(), canary)
	must(t, err)
	if len(pods) != 3 || front.Status.AvailableReplicas != 3 || front.Status.UpdatedReplicas != 3 {
		t.Errorf("the released Deployment has %d pods of its new version, and the one beside %+v", len(pods), front.Status)
	}
}
