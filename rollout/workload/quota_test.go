package workload

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestQuotaWarnings(t *testing.T) {
	list := func(name corev1.ResourceName, amount string) corev1.ResourceList {
		return corev1.ResourceList{name: resource.MustParse(amount)}
	}
	target := deployment(func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: list("cpu", "250m"), Limits: list("memory", "1Gi")}
	})
	for _, tc := range []struct {
		name             corev1.ResourceName
		hard, used, want string
	}{
		{"pods", "8", "4", ""}, {"pods", "7", "4", "raise it to 8"}, {"count/pods", "7", "4", "raise it to 8"},
		{"requests.cpu", "2", "1500m", "raise it to 2500m"}, {"cpu", "2", "1", ""}, {"memory", "7Gi", "4Gi", "raise it to 8Gi"},
		{"limits.memory", "7Gi", "4Gi", "raise it to 8Gi"}, {"services", "1", "2", ""},
	} {
		c, _ := newTestClient(t, &corev1.ResourceQuota{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "team"},
			Spec:       corev1.ResourceQuotaSpec{Hard: list(tc.name, tc.hard)}, Status: corev1.ResourceQuotaStatus{Used: list(tc.name, tc.used)},
		})
		warnings, err := c.quotaWarnings(t.Context(), &rollout().Spec, target)
		if got := strings.Join(warnings, ""); err != nil || (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
}
