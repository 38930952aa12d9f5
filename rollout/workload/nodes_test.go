package workload

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestNodeConflict checks which templates keep canary and stable pods from sharing a node.
func TestNodeConflict(t *testing.T) {
	alone := func(app string, keys ...string) func(*corev1.PodTemplateSpec) {
		return func(t *corev1.PodTemplateSpec) {
			t.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}, MatchLabelKeys: keys,
			}}}}
		}
	}
	cases := map[string]struct {
		change func(*corev1.PodTemplateSpec)
		want   string
	}{
		"plain":            {func(*corev1.PodTemplateSpec) {}, ""},
		"host port":        {func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 80}} }, "hostPort"},
		"from each other":  {alone("web"), "podAntiAffinity"},
		"from others":      {alone("cart"), ""},
		"by their version": {alone("web", HashLabel), ""},
	}
	for name, tc := range cases {
		template := podTemplate("v1")
		tc.change(&template)
		if got := nodeConflict(&template); got != tc.want {
			t.Errorf("%s: nodeConflict = %q, want %q", name, got, tc.want)
		}
	}
}
