package rollout

import (
	"context"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// restoringProvider is a fakeProvider that is also a RouteRestorer.
type restoringProvider struct{ *fakeProvider }

func (p restoringProvider) RestoreAbandoned(ctx context.Context, _, _ string, confirm providers.Confirm) error {
	err := confirm(ctx)
	p.splits = err != nil
	return err
}

// TestSplitEndsWithItsCanary deletes a Rollout by force during a young release, and then its workload.
func TestSplitEndsWithItsCanary(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: web.Namespace, Name: web.Name, CreationTimestamp: metav1.NewTime(began)}
	canary := &appsv1.ReplicaSet{ObjectMeta: meta, Status: appsv1.ReplicaSetStatus{Replicas: 1}}
	service := &corev1.Service{ObjectMeta: meta}
	canary.Labels, service.Labels = map[string]string{v1alpha1.ManagedLabel: web.Name}, map[string]string{v1alpha1.RolloutLabel: web.Name}
	s := newFixture(t, canary, service)
	s.Routes, s.splits = restoringProvider{(*fakeProvider)(s)}, true
	s.seen.Store(web, true)
	if _, err := s.reconcile(); err != nil || !s.splits {
		t.Fatalf("the canary may still serve, so its split must stay: %v", err)
	}
	if err := s.Writer.Delete(t.Context(), canary); err != nil {
		t.Fatal(err)
	}
	if _, err := s.reconcile(); err != nil || s.splits || !slices.Contains(s.log, "remove what is left of shop/web") {
		t.Errorf("the route and the Service are not restored: %v, %q", err, s.log)
	}
}

// laggingProvider is a fakeProvider whose data plane has not processed the route to a Service.
type laggingProvider struct {
	*fakeProvider
	service string
}

func (p laggingProvider) LaggingRoute(_ context.Context, _ string, matches func(string) bool) (string, error) {
	if matches(p.service) {
		return "HTTPRoute/" + p.service, nil
	}
	return "", nil
}

// TestAbandonedCanaryAwaitsDataPlane loses a Rollout whose route has just been applied without the split.
func TestAbandonedCanaryAwaitsDataPlane(t *testing.T) {
	for name, tc := range map[string]struct {
		lagging       string
		replicas      int32
		paused, waits bool
	}{
		"Lagging":    {"web", 1, true, true},
		"OtherRoute": {"cart", 1, true, false},
		"NoPods":     {"web", 0, true, false},
		"Resumed":    {"web", 1, false, false},
	} {
		meta := metav1.ObjectMeta{Namespace: web.Namespace, Name: "web-canary", Labels: map[string]string{v1alpha1.ManagedLabel: web.Name, v1alpha1.RolloutLabel: web.Name}}
		canary := &appsv1.ReplicaSet{ObjectMeta: meta, Spec: appsv1.ReplicaSetSpec{Replicas: &tc.replicas}}
		canary.Spec.Template.Labels = map[string]string{"app": "web"}
		s := newFixture(t, canary, &corev1.Service{ObjectMeta: meta}, &appsv1.Deployment{
			ObjectMeta: metav1.ObjectMeta{Namespace: web.Namespace, Name: web.Name},
			Spec:       appsv1.DeploymentSpec{Paused: tc.paused, Selector: metav1.SetAsLabelSelector(canary.Spec.Template.Labels)},
		})
		s.Routes = laggingProvider{(*fakeProvider)(s), tc.lagging}
		result, err := s.reconcile()
		if err != nil || slices.Contains(s.log, "remove what is left of shop/web") == tc.waits || tc.waits && result.RequeueAfter == 0 {
			t.Errorf("%s: got %+v, %v after %q, want a wait: %t", name, result, err, s.log, tc.waits)
		}
	}
}
