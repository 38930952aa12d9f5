package template

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// configured returns a template with every kind of reference. One name and the annotation depend on the version.
func configured(t *testing.T, annotation, version string) *corev1.PodTemplateSpec {
	t.Helper()
	out := &corev1.PodTemplateSpec{}
	if err := yaml.UnmarshalStrict([]byte(`
metadata: {annotations: {checksum/same: a, `+annotation+`: `+version+`}}
spec:
  imagePullSecrets: [{name: registry}]
  volumes:
    - {configMap: {name: a}}
    - {configMap: {name: only-`+version+`}}
    - {secret: {secretName: a}}
    - {projected: {sources: [{configMap: {name: b}}, {secret: {name: b}}, {secret: {name: z-7h9fk2mb5t}}]}}
  initContainers:
    - envFrom: [{configMapRef: {name: c, optional: true}}, {secretRef: {name: c}}, {secretRef: {name: a}}]
  containers:
    - env: [{value: x}, {valueFrom: {configMapKeyRef: {name: d}}}, {valueFrom: {secretKeyRef: {name: d}}}]
`), out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestSharedConfig(t *testing.T) {
	shared := []string{"ConfigMap a", "ConfigMap b", "ConfigMap c", "ConfigMap d", "Secret a", "Secret b", "Secret c", "Secret d"}
	for annotation, isChecksum := range map[string]bool{
		"checksum/config": true, "configChecksum": true, "example.com/secret-hash": true, "sha256/config": true, "config-sha": true,
		"commit-hash": false, "git-sha": false, "config.example.com/shard": false, "kubectl.kubernetes.io/restartedAt": false,
	} {
		a, b := configured(t, annotation, "v1"), configured(t, annotation, "v2")
		if got := SharedConfig(a, b); !slices.Equal(got, shared) {
			t.Errorf("%s: shared %q, want %q", annotation, got, shared)
		}
		var edited []string
		if isChecksum {
			edited = shared
		}
		if got := EditedConfig(a, b); !slices.Equal(got, edited) {
			t.Errorf("%s: edited %q, want %q", annotation, got, edited)
		}
		if got := slices.Concat(SharedConfig(nil, b), EditedConfig(a, nil)); len(got) > 0 {
			t.Errorf("an unknown template shares %q", got)
		}
	}
}
