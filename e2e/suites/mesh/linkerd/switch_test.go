package linkerd

import (
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// meshRoute returns an HTTPRoute whose parent is the Service.
func (m *mesh) meshRoute() *gatewayv1.HTTPRoute {
	return &gatewayv1.HTTPRoute{
		ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: "shop-http"},
		Spec: gatewayv1.HTTPRouteSpec{
			CommonRouteSpec: gatewayv1.CommonRouteSpec{ParentRefs: []gatewayv1.ParentReference{{
				Group: ptr.To(gatewayv1.Group("")), Kind: ptr.To(gatewayv1.Kind("Service")), Name: framework.Name, Port: ptr.To[gatewayv1.PortNumber](80),
			}}},
			Rules: []gatewayv1.HTTPRouteRule{{BackendRefs: []gatewayv1.HTTPBackendRef{{BackendRef: gatewayv1.BackendRef{
				BackendObjectReference: gatewayv1.BackendObjectReference{Name: framework.Name, Port: ptr.To[gatewayv1.PortNumber](80)},
			}}}}},
		},
	}
}

// acceptRoute reports each generation of the route as accepted until the test ends. Linkerd's policy
// controller would do that, but does not run in the sandbox.
func (m *mesh) acceptRoute(route *gatewayv1.HTTPRoute) {
	m.T.Helper()
	m.reportOn(route, func(*gatewayv1.HTTPRoute, *metav1.Condition) {})
}

// reportOn is like acceptRoute, but lets edit change each condition.
func (m *mesh) reportOn(route *gatewayv1.HTTPRoute, edit func(*gatewayv1.HTTPRoute, *metav1.Condition)) {
	m.T.Helper()
	ctx := m.T.Context()
	versions, err := framework.Watch[*gatewayv1.HTTPRoute](ctx, m.Admin, &gatewayv1.HTTPRouteList{}, framework.Named(m.Key(route.Name))...)
	m.Must(err)
	isNew := func(r *gatewayv1.HTTPRoute) bool {
		if len(r.Status.Parents) == 0 {
			return true
		}
		observed := r.Status.Parents[0].Conditions[0].ObservedGeneration
		return observed != 0 && observed != r.Generation
	}
	var running sync.WaitGroup
	m.T.Cleanup(running.Wait)
	running.Go(func() {
		for {
			now, err := versions.Next(ctx, isNew)
			if err != nil {
				return
			}
			status := gatewayv1.RouteParentStatus{ParentRef: now.Spec.ParentRefs[0], ControllerName: "linkerd.io/policy-controller"}
			for _, kind := range []string{"Accepted", "ResolvedRefs"} {
				condition := metav1.Condition{
					Type: kind, Status: metav1.ConditionTrue, Reason: kind, ObservedGeneration: now.Generation, LastTransitionTime: metav1.Now(),
				}
				edit(now, &condition)
				status.Conditions = append(status.Conditions, condition)
			}
			now.Status.Parents = []gatewayv1.RouteParentStatus{status}
			// After a conflict, the watch delivers the newer version.
			if err := m.Admin.Status().Update(ctx, now); err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) {
				m.T.Error(err)
			}
		}
	})
}

// TestSwitchToHTTPRoute checks that a switch from a ServiceProfile to an HTTPRoute starts the release over.
// The switch must restore the profile, and deleting the Rollout the HTTPRoute.
func TestSwitchToHTTPRoute(t *testing.T) {
	t.Parallel()
	m := open(t, "switch", oneRoute)
	profile := m.Live(m.profile(oneRoute))
	byRoute := &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "shop-http"}}}
	m.Manage(v1alpha1.RolloutSpec{Traffic: m.byProfile(), Steps: framework.HeldSteps(30)})
	m.Push("v2", nil)
	m.Await("the first step", framework.AtStep(0))
	m.Must(m.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Traffic = byRoute }))
	m.Await("the end of the first attempt", func(r *v1alpha1.Rollout) bool {
		return len(r.Status.History) > 0 && r.Status.History[0].Result == v1alpha1.ResultSuperseded
	})
	m.RouteRestored(profile)

	route := m.meshRoute()
	m.Create(route)
	like := &unstructured.Unstructured{Object: map[string]any{"apiVersion": gatewayv1.GroupVersion.String(), "kind": "HTTPRoute"}}
	like.SetName(route.Name)
	written := m.Live(like)
	m.acceptRoute(route)
	m.Delete(profile)
	m.Await("the first step by the HTTPRoute", framework.ReleaseAtStep(2, 0))
	now := &gatewayv1.HTTPRoute{}
	m.Get(route.Name, now)
	weights := map[gatewayv1.ObjectName]int32{}
	for _, ref := range now.Spec.Rules[0].BackendRefs {
		weights[ref.Name] = ptr.Deref(ref.Weight, 1)
	}
	if stable, canary := weights[framework.Name], weights[framework.Name+"-canary"]; canary == 0 || 10*canary != 3*(stable+canary) {
		framework.Unsafe(t, "the HTTPRoute has the weights %v, not 30 percent for the canary", weights)
	}
	r := &v1alpha1.Rollout{ObjectMeta: m.Meta(framework.Name)}
	m.Delete(r)
	m.AwaitGone(r)
	m.RouteRestored(written)
	m.NoneFailed()
}
