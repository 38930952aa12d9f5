package framework

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// RolledOut reports whether all pods that a Deployment asks for are available, and it has no others.
func RolledOut(d *appsv1.Deployment) bool {
	want, status := *d.Spec.Replicas, &d.Status
	return status.ObservedGeneration == d.Generation && status.Replicas == want && status.UpdatedReplicas == want && status.AvailableReplicas == want
}

// AtRest checks that a release has left nothing behind in the Deployment, the Rollout, the
// Services and the HTTPRoute.
func (f *Fixture) AtRest() {
	f.T.Helper()
	paused := f.Hold == v1alpha1.HoldPaused
	var d appsv1.Deployment
	f.Get(Name, &d)
	if d.Spec.Paused != paused {
		f.T.Errorf("spec.paused of the Deployment is %t at rest", d.Spec.Paused)
	}
	// Weir reads the ReplicaSets. The Deployment's status follows them later.
	f.Must(f.AwaitDeployment(f.T.Context(), "the Deployment to have only pods of its template", RolledOut))
	if !paused {
		f.Await("the finalizer to be removed", func(r *v1alpha1.Rollout) bool { return len(r.Finalizers) == 0 })
	}
	f.TrafficRestored()
}

// TrafficRestored checks that the shop's Service is the only one, and that the Service and the
// HTTPRoute, if any, are as Deploy wrote them.
func (f *Fixture) TrafficRestored() {
	f.T.Helper()
	var services corev1.ServiceList
	f.Must(f.Admin.List(f.T.Context(), &services, client.InNamespace(f.Namespace)))
	if len(services.Items) == 0 {
		f.T.Error("the Service is gone")
	}
	for i := range services.Items {
		if s := &services.Items[i]; s.Name != Name || !maps.Equal(s.Spec.Selector, Labels()) {
			f.T.Errorf("Service %s is left with the selector %v", s.Name, s.Spec.Selector)
		}
	}
	var route gatewayv1.HTTPRoute
	if err := f.Admin.Get(f.T.Context(), f.Key(Name), &route); err != nil {
		f.Must(client.IgnoreNotFound(err))
		return
	}
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(route.Labels)), maps.Keys(route.Annotations)) {
		if strings.Contains(key, "weir.dev") {
			f.T.Errorf("the HTTPRoute still has the label or annotation %s", key)
		}
	}
	rules := route.Spec.Rules
	if len(rules) != 1 || len(rules[0].BackendRefs) != 1 || rules[0].BackendRefs[0].Name != Name || ptr.Deref(rules[0].BackendRefs[0].Weight, 1) != 1 {
		f.T.Errorf("the HTTPRoute is left with the rules %+v", rules)
	}
}

// Survived checks that pods which were listed earlier still belong to a revision, and have not restarted.
func (f *Fixture) Survived(before []corev1.Pod, revision string) {
	f.T.Helper()
	if len(before) == 0 {
		f.T.Error("there are no pods to compare")
	}
	now := f.PodsOf(revision)
	for i := range before {
		was := &before[i]
		switch j := slices.IndexFunc(now, func(p corev1.Pod) bool { return p.UID == was.UID }); {
		case j < 0:
			f.T.Errorf("pod %s did not survive", was.Name)
		case restarts(&now[j]) != restarts(was):
			f.T.Errorf("pod %s was restarted", was.Name)
		}
	}
}

func restarts(p *corev1.Pod) (n int32) {
	for i := range p.Status.ContainerStatuses {
		n += p.Status.ContainerStatuses[i].RestartCount
	}
	return n
}
