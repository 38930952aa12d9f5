package monitoring

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestFollows: what somebody changes in the metadata of the Service during a release, the
// canary's takes over. The API server refuses one of the annotations on a Service like the
// canary's, which is there all the same.
func TestFollows(t *testing.T) {
	t.Parallel()
	shop, err := environment.NewShop(t.Context(), "follows", framework.ShopOptions{})
	must(t, err)
	edit := func(change func(*corev1.Service)) {
		t.Helper()
		service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: shop.Namespace, Name: framework.Name}}
		must(t, framework.Edit(t.Context(), shop.Admin, service, change))
	}
	edit(func(service *corev1.Service) {
		service.Spec.Type = corev1.ServiceTypeLoadBalancer
		service.Annotations = map[string]string{"prometheus.io/port": "8080", corev1.AnnotationLoadBalancerSourceRangesKey: "10.0.0.0/8"}
	})
	must(t, shop.CreateRollout(t.Context(), v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(50, "1h")}}))
	must(t, shop.Release(t.Context(), "v2", nil))
	_, err = shop.AwaitRollout(t.Context(), "the first step", timeout, framework.AtStep(0))
	must(t, err)
	edit(func(service *corev1.Service) {
		service.Labels["team"] = "checkout"
		service.Annotations["prometheus.io/port"] = "9090"
	})
	framework.Eventually(t, timeout, "the canary's Service to follow", func(ctx context.Context) error {
		var twin corev1.Service
		if err := shop.Admin.Get(ctx, client.ObjectKey{Namespace: shop.Namespace, Name: framework.Name + "-canary"}, &twin); err != nil {
			return err
		}
		if twin.Labels["team"] != "checkout" || twin.Annotations["prometheus.io/port"] != "9090" {
			return fmt.Errorf("it has the labels %v and the annotations %v", twin.Labels, twin.Annotations)
		}
		return nil
	})
}
