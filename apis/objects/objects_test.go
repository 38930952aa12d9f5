package objects

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestSelects(t *testing.T) {
	pod := map[string]string{"app": "web", "tier": "front"}
	for name, tc := range map[string]struct {
		selector map[string]string
		want     bool
	}{
		"Subset":      {map[string]string{"app": "web"}, true},
		"OtherValue":  {map[string]string{"app": "web", "tier": "back"}, false},
		"EmptyValue":  {map[string]string{"app": "web", "zone": ""}, false},
		"Ignored":     {map[string]string{"app": "web", "hash": "a"}, true},
		"OnlyIgnored": {map[string]string{"hash": "a"}, false},
		"NoSelector":  {nil, false},
	} {
		if got := Selects(&corev1.Service{Spec: corev1.ServiceSpec{Selector: tc.selector}}, pod, "hash"); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
