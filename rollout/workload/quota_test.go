package workload

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestQuotaWarnings(t *testing.T) {
	list := func(name corev1.ResourceName, amount string) corev1.ResourceList {
		return corev1.ResourceList{name: resource.MustParse(amount)}
	}
	target := deployment(func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: list("cpu", "250m"), Limits: list("memory", "1Gi")}
	})
	r := rollout()
	r.Status.Canary.Revision = "canary"
	var pods []client.Object
	for _, name := range []string{"a", "b", "c", "d", "canary", "terminating", "finished"} {
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{HashLabel: name}}, Spec: target.Spec.Template.Spec}
		switch name {
		case "terminating":
			p.DeletionTimestamp, p.Finalizers = new(metav1.Now()), []string{"example.com/wait"}
		case "finished":
			p.Status.Phase = corev1.PodSucceeded
		}
		pods = append(pods, p)
	}
	for _, tc := range []struct {
		name             corev1.ResourceName
		hard, used, want string
	}{
		{"pods", "8", "6", ""}, {"pods", "7", "6", "raise it to 8"}, {"count/pods", "8", "7", "raise it to 9"},
		{"requests.cpu", "1900m", "1500m", "raise it to 2,"}, {"cpu", "2", "1500m", ""}, {"memory", "7Gi", "6Gi", "raise it to 8Gi"},
		{"limits.memory", "7Gi", "6Gi", "raise it to 8Gi"}, {"services", "1", "2", ""},
	} {
		c, _ := newTestClient(t, append(pods, &corev1.ResourceQuota{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "team"},
			Spec:       corev1.ResourceQuotaSpec{Hard: list(tc.name, tc.hard)}, Status: corev1.ResourceQuotaStatus{Used: list(tc.name, tc.used)},
		})...)
		warnings, err := c.quotaWarnings(t.Context(), r, target)
		if got := strings.Join(warnings, ""); err != nil || (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
}
