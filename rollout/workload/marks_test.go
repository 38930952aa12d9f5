package workload

import (
	"cmp"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestCore checks that a change that only restarts pods keeps the core hash.
func TestCore(t *testing.T) {
	core := func(change func(*corev1.PodTemplateSpec)) string {
		d := deployment()
		change(&d.Spec.Template)
		core, _ := coreHash(&d.Spec.Template)
		return core
	}
	plain := core(func(*corev1.PodTemplateSpec) {})
	cases := map[string]struct {
		change func(*corev1.PodTemplateSpec)
		same   bool
	}{
		"Annotation": {func(p *corev1.PodTemplateSpec) {
			p.Annotations = map[string]string{"kubectl.kubernetes.io/restartedAt": "now"}
		}, true},
		"Vault": {func(p *corev1.PodTemplateSpec) {
			p.Annotations = map[string]string{"vso.secrets.hashicorp.com/restartedAt": "now"}
		}, true},
		"Sidecar": {func(p *corev1.PodTemplateSpec) {
			p.Annotations = map[string]string{"sidecar.istio.io/proxyMemoryLimit": "256Mi"}
		}, false},
		"Reloader": {func(p *corev1.PodTemplateSpec) {
			p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "STAKATER_DB_SECRET", Value: "5d41402a"}}
		}, true},
		"Checksum": {func(p *corev1.PodTemplateSpec) {
			p.Annotations = map[string]string{"checksum/config": "9f86d081884c7d65"}
		}, false},
		"Variable": {func(p *corev1.PodTemplateSpec) {
			p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "VERSION", Value: "v3"}}
		}, false},
		"Image": {func(p *corev1.PodTemplateSpec) { p.Spec.Containers[0].Image = "web:v3" }, false},
	}
	for name, tc := range cases {
		if same := core(tc.change) == plain; same != tc.same || plain == "" {
			t.Errorf("%s: the same version %t, want %t", name, same, tc.same)
		}
	}
}

func TestManagedBy(t *testing.T) {
	helm := map[string]string{"meta.helm.sh/release-name": "web"}
	for want, meta := range map[v1alpha1.Tool]metav1.ObjectMeta{
		"":                  {Labels: map[string]string{"app.kubernetes.io/instance": "web"}},
		v1alpha1.ToolHelm:   {Annotations: helm},
		v1alpha1.ToolFlux:   {Annotations: helm, Labels: map[string]string{"helm.toolkit.fluxcd.io/name": "web"}},
		v1alpha1.ToolArgoCD: {ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "argocd-controller"}}},
	} {
		if got := managedBy(&appsv1.Deployment{ObjectMeta: meta}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestVersion checks which changes of labels and annotations make another version. Each of them changes the core hash,
// as it always has.
func TestVersion(t *testing.T) {
	hashes := func(key, value string, isRead bool) (core, version string) {
		p := &deployment().Spec.Template
		metav1.SetMetaDataLabel(&p.ObjectMeta, key, value)
		metav1.SetMetaDataAnnotation(&p.ObjectMeta, key, value)
		if isRead {
			from := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.labels['" + key + "']"}}
			p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "VERSION", ValueFrom: from}}
		}
		core, _ = coreHash(p)
		version, _ = versionOf(p)
		return core, cmp.Or(version, core)
	}
	plain, _ := coreHash(&deployment().Spec.Template)
	for _, tc := range []struct {
		key          string
		isRead, same bool
	}{
		{key: "helm.sh/chart", same: true},
		{key: "app.kubernetes.io/version", same: true},
		{key: "app.kubernetes.io/version", isRead: true},
		{key: "version"},
		{key: "checksum/config"},
		{key: "sidecar.istio.io/inject"},
		{key: v1alpha1.ConfigLabel},
	} {
		core, version := hashes(tc.key, "1", tc.isRead)
		nextCore, nextVersion := hashes(tc.key, "2", tc.isRead)
		if core == nextCore || (version == nextVersion) != tc.same || (version == plain) != tc.same {
			t.Errorf("%+v: the cores are %s and %s, and the versions %s and %s; without it, both are %s", tc, core, nextCore, version, nextVersion, plain)
		}
	}
}

func TestRestartMarks(t *testing.T) {
	p := &deployment().Spec.Template
	seen := map[string]bool{}
	for i, change := range []func(){
		func() {},
		func() { p.Annotations = map[string]string{"kubectl.kubernetes.io/restartedAt": "1"} },
		func() { p.Annotations["kubectl.kubernetes.io/restartedAt"] = "2" },
		func() { p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "STAKATER_DB_SECRET", Value: "1"}} },
		func() { p.Spec.Containers[0].Env[0].Value = "2" },
	} {
		change()
		_, marks := versionOf(p)
		if seen[marks] || (marks == "") != (i == 0) {
			t.Errorf("after change %d, the marks are %q", i, marks)
		}
		seen[marks] = true
	}
}
