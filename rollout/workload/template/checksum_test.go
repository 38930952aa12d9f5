package template

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestConfigChecksum(t *testing.T) {
	for _, tc := range []struct {
		key        string
		configMaps []string
		want       bool
	}{
		{"checksum/config", []string{"web"}, true},
		{"checksum/config", []string{"web", "env-2456789bcd"}, true},
		{"checksum/config", []string{"web", "flags"}, false},
		{"checksum/env", []string{"web-env", "flags"}, true},
		{"checksum/tls", []string{"web"}, false},
		{"checksum/secret-config", []string{"web"}, false},
		{"example.com/config", []string{"web"}, false},
	} {
		var pod corev1.PodTemplateSpec
		pod.Annotations = map[string]string{tc.key: "1"}
		for _, name := range tc.configMaps {
			source := &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: name}}
			pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{VolumeSource: corev1.VolumeSource{ConfigMap: source}})
		}
		if got := ConfigChecksum(&pod, tc.configMaps[0]); (got == tc.key) != tc.want {
			t.Errorf("%s with %v: got %q for the first", tc.key, tc.configMaps, got)
		}
	}
}
