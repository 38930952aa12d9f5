package linkerd

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// openByRoute manages a shop through an HTTPRoute, and also returns the original route. edit may change
// each status condition.
func openByRoute(t *testing.T, namespace string, edit func(*gatewayv1.HTTPRoute, *metav1.Condition)) (*mesh, *unstructured.Unstructured) {
	t.Helper()
	m := &mesh{Fixture: environment.NewFixture(t, namespace)}
	m.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
	route := m.meshRoute()
	m.Create(route)
	like := &unstructured.Unstructured{Object: map[string]any{"apiVersion": gatewayv1.GroupVersion.String(), "kind": "HTTPRoute"}}
	like.SetName(route.Name)
	written := m.Live(like)
	m.reportOn(route, edit)
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: route.Name}}},
		Steps:   framework.HeldSteps(30),
	})
	return m, written
}

// TestUnconfirmed checks that, if weights cannot be confirmed, the canary Service outlives a rollback or
// promotion and selects the stable pods.
func TestUnconfirmed(t *testing.T) {
	t.Parallel()
	m, written := openByRoute(t, "unconfirmed", func(_ *gatewayv1.HTTPRoute, c *metav1.Condition) { c.ObservedGeneration = 0 })
	isKept := func(r *v1alpha1.Rollout) {
		t.Helper()
		canaryService := &corev1.Service{}
		m.Get(framework.Name+"-canary", canaryService)
		if got := canaryService.Spec.Selector["pod-template-hash"]; got != r.Status.Stable.Revision {
			t.Errorf("the canary's Service selects revision %q, want %q", got, r.Status.Stable.Revision)
		}
		m.RouteRestored(written)
	}
	m.Push("v2", nil)
	if x := m.Await("the first step", framework.AtStep(0)).Status.Exposure; x.Accepted != "unknown" || x.Message == "" {
		t.Errorf("the exposure is %+v", x)
	}
	isKept(m.Abort())
	m.EndStep(0)
	m.Push("v3", nil)
	isKept(m.Await("the promotion", framework.Promoted(2)))
}

// TestRejected checks that Weir restores the route and blocks the release if the canary backend is rejected.
func TestRejected(t *testing.T) {
	t.Parallel()
	const message = "this gateway takes only one backend"
	m, written := openByRoute(t, "rejected", func(route *gatewayv1.HTTPRoute, c *metav1.Condition) {
		if len(route.Spec.Rules[0].BackendRefs) > 1 {
			c.Status, c.Reason, c.Message = metav1.ConditionFalse, "UnsupportedValue", message
		}
	})
	m.Push("v2", nil)
	r := m.Await("the blocked release with an accepted route", func(r *v1alpha1.Rollout) bool {
		return r.Status.Exposure.Rejection != "" && r.Status.Exposure.Accepted == "0%"
	})
	m.RouteRestored(written)
	ready := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady)
	if ready.Reason != v1alpha1.ReasonHeld || !strings.Contains(ready.Message, message) || r.Status.Release.Deadline != nil {
		t.Errorf("Ready is %+v, with the deadline %v", ready, r.Status.Release.Deadline)
	}
	m.Abort()
	m.RouteRestored(written)
}
