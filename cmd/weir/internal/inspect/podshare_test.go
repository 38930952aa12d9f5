package inspect

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
)

func pod(name, revision string, ready bool) *corev1.Pod {
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{"app": "web", "pod-template-hash": revision}},
		Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: status}}},
	}
}

// deployment returns a Deployment that selects all pods.
func deployment() *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}, Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{}}}
}

// terminating marks p as being deleted.
func terminating(p *corev1.Pod) *corev1.Pod {
	now := metav1.Now()
	p.DeletionTimestamp, p.Finalizers = &now, []string{"example.com/hold"}
	return p
}

// service returns a Service that selects the app label.
func service(name, app string) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name},
		Spec:       corev1.ServiceSpec{Selector: map[string]string{"app": app}},
	}
}

// slice returns an EndpointSlice with the given ready pods.
func slice(name, service string, pods ...string) *discoveryv1.EndpointSlice {
	s := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{discoveryv1.LabelServiceName: service}},
	}
	for _, p := range pods {
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: p}})
	}
	return s
}

// unready marks the last endpoint as not ready.
func unready(s *discoveryv1.EndpointSlice) *discoveryv1.EndpointSlice {
	no := false
	s.Endpoints[len(s.Endpoints)-1].Conditions.Ready = &no
	return s
}

func TestPodShare(t *testing.T) {
	managed := service("web-canary", "web")
	managed.Labels = map[string]string{v1alpha1.ManagedLabel: "web"}
	cases := map[string]struct {
		reason  string
		objects []client.Object
		want    podShare
	}{
		"ThreeAndOne": {
			reason: "the share is computed from the pods behind the Service",
			objects: []client.Object{
				pod("a", "old", true), pod("b", "old", true), pod("c", "old", true), pod("x", "wnew", true),
				service("web", "web"), slice("web-1", "web", "a", "b", "c", "x"),
			},
			want: podShare{services: []string{"web"}, weight: 2500},
		},
		"NoCanary": {
			reason:  "without canary pods nothing is split",
			objects: []client.Object{pod("a", "old", true), service("web", "web"), slice("web-1", "web", "a")},
			want:    podShare{services: []string{"web"}},
		},
		"DualStack": {
			reason: "a pod with two addresses counts once",
			objects: []client.Object{
				pod("a", "old", true), pod("x", "wnew", true), service("web", "web"),
				slice("web-4", "web", "a", "x"), slice("web-6", "web", "x"),
			},
			want: podShare{services: []string{"web"}, weight: 5000},
		},
		"NotListedYet": {
			reason: "a ready pod without an endpoint has no share, and is reported as lag",
			objects: []client.Object{
				pod("a", "old", true), pod("x", "wnew", true), service("web", "web"), slice("web-1", "web", "a"),
			},
			want: podShare{services: []string{"web"}, late: "Service web is still catching up with pods that have started or stopped"},
		},
		"StillListed": {
			reason: "a terminating pod with an endpoint is reported as lag",
			objects: []client.Object{
				pod("a", "old", true), terminating(pod("x", "wnew", true)), service("web", "web"), slice("web-1", "web", "a", "x"),
			},
			want: podShare{services: []string{"web"}, weight: 5000, late: "Service web is still catching up with pods that have started or stopped"},
		},
		"NotReady": {
			reason: "a pod that is not ready gets no traffic",
			objects: []client.Object{
				pod("a", "old", true), pod("x", "wnew", false), service("web", "web"), unready(slice("web-1", "web", "a", "x")),
			},
			want: podShare{services: []string{"web"}},
		},
		"TwoServices": {
			reason: "with two Services, both the highest and the lowest share are reported",
			objects: []client.Object{
				pod("a", "old", true), pod("x", "wnew", true),
				service("web", "web"), slice("web-1", "web", "a", "x"),
				service("admin", "web"), slice("admin-1", "admin", "x"),
			},
			want: podShare{services: []string{"admin", "web"}, weight: 10000, late: "Service admin is still catching up with pods that have started or stopped"},
		},
		"Others": {
			reason: "Services of other workloads, of Weir and without a selector do not count",
			objects: []client.Object{
				pod("a", "old", true), pod("x", "wnew", true), managed, service("pay", "pay"), service("web", "web"),
				&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "external"}},
				slice("web-1", "web", "a", "x"),
			},
			want: podShare{services: []string{"web"}, weight: 5000},
		},
		"NoService": {
			reason:  "without a Service, the share is computed from the workload's pods",
			objects: []client.Object{pod("a", "old", true), pod("b", "old", true), pod("x", "wnew", true), pod("y", "wnew", false)},
			want:    podShare{weight: 3333},
		},
		"Nothing": {reason: "no pods, no share", want: podShare{}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := fake.NewClientBuilder().WithObjects(tc.objects...).WithObjects(deployment()).Build()
			r := fixture.Rollout(v1alpha1.ReasonReleasing, "", nil)
			r.Status.Stable.Revision, r.Status.Canary.Revision = "old", "wnew"
			pods, err := ReadPods(t.Context(), c, r)
			if err != nil {
				t.Fatal(err)
			}
			got, err := readPodShare(t.Context(), c, "shop", pods.named("old", "wnew"), "wnew")
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, got, cmp.AllowUnexported(podShare{})); diff != "" {
				t.Errorf("\n%s\n-want +got:\n%s", tc.reason, diff)
			}
		})
	}
}

func TestSplitByALB(t *testing.T) {
	status := &v1alpha1.RolloutStatus{Traffic: v1alpha1.TrafficStatus{Provider: v1alpha1.ProviderIngress, Routes: []string{"Ingress/shop"}, LoadBalancer: "AWS ALB"}}
	status.Release.Stage, status.Exposure.Configured, status.Exposure.Accepted = v1alpha1.StageProgressing, "25%", "unknown"
	if got, want := splitByIngress(status), "Ingress/shop 25%, not confirmed by the load balancer"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSplitByIngress(t *testing.T) {
	for reason, want := range map[string]string{
		v1alpha1.ReasonStable:      "Ingress/shop 25%, applied",
		v1alpha1.ReasonUnsupported: "Ingress/shop 25%, not confirmed by the Ingress controller",
	} {
		status := &v1alpha1.RolloutStatus{Conditions: []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason}}}
		status.Traffic.Provider, status.Traffic.Routes = v1alpha1.ProviderIngress, []string{"Ingress/shop"}
		status.Release.Stage = v1alpha1.StageProgressing
		status.Exposure.Configured, status.Exposure.Accepted = "25%", "25%"
		if got := splitByIngress(status); got != want {
			t.Errorf("%s: got %q, want %q", reason, got, want)
		}
	}
}
