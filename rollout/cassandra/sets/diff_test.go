package sets

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestDiffOf(t *testing.T) {
	type edit = func(*corev1.PodTemplateSpec)
	diff := func(rack string, change edit) v1alpha1.TemplateChange {
		old := corev1.PodSpec{
			Containers: []corev1.Container{{Name: "db", Image: "cassandra:5.0.5", Env: []corev1.EnvVar{{Name: "RACK", Value: rack}, {Name: rack}, {Name: "HEAP", Value: "4G"}}}},
			Volumes:    []corev1.Volume{{Name: "config", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: rack}}}},
		}
		to := &corev1.PodTemplateSpec{Spec: *old.DeepCopy()}
		change(to)
		return diffOf(&corev1.PodTemplateSpec{Spec: old}, to)
	}
	heap := func(size string) edit {
		return func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Env[2].Value = size }
	}
	image := func(name string) edit { return func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Image = name } }
	secret := func(name string) edit {
		return func(t *corev1.PodTemplateSpec) { t.Spec.Volumes[0].Secret.SecretName = name }
	}
	restart := func(at string) edit {
		return func(t *corev1.PodTemplateSpec) {
			t.Annotations = map[string]string{"control.k8ssandra.io/restartedAt": at}
		}
	}
	removal := func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Env = t.Spec.Containers[0].Env[:2] }
	for name, tc := range map[string]struct {
		first, second          edit
		sameFields, sameValues bool
	}{
		"SameValue":   {heap("8G"), heap("8G"), true, true},
		"OtherValue":  {heap("8G"), heap("9G"), true, false},
		"SameImage":   {image("cassandra:5.0.6"), image("cassandra:5.0.6"), true, true},
		"OtherImage":  {image("cassandra:5.0.6"), image("cassandra:5.0.7"), false, false},
		"SameVolume":  {secret("v2"), secret("v2"), true, true},
		"OtherVolume": {secret("v2"), secret("v3"), true, false},
		"Removals":    {removal, removal, true, true},
		"OneRemoval":  {removal, heap(""), false, false},
		"Restarts":    {restart("noon"), restart("later"), true, true},
		"OtherField":  {heap("8G"), secret("v2"), false, false},
		"OneRestart":  {restart("noon"), heap("8G"), false, false},
	} {
		a, b := diff("r1", tc.first), diff("r2", tc.second)
		if a.Values == "" || (a.Fields == b.Fields) != tc.sameFields || (a.Values == b.Values) != tc.sameValues {
			t.Errorf("%s: got %+v and %+v", name, a, b)
		}
	}
}

func TestChangedContainers(t *testing.T) {
	from := corev1.PodSpec{
		InitContainers: []corev1.Container{{Name: "proxy"}},
		Containers:     []corev1.Container{{Name: "db"}, {Name: "backup", VolumeMounts: []corev1.VolumeMount{{Name: "keys"}}}},
		Volumes:        []corev1.Volume{{Name: "keys"}},
	}
	for want, change := range map[string]func(*corev1.PodSpec){
		"":       func(p *corev1.PodSpec) { p.PriorityClassName = "high" },
		"db":     func(p *corev1.PodSpec) { p.Containers[0].Image = "cassandra:5.0.6" },
		"proxy":  func(p *corev1.PodSpec) { p.InitContainers[0].Args = []string{"-v"} },
		"backup": func(p *corev1.PodSpec) { p.Volumes[0].Secret = &corev1.SecretVolumeSource{SecretName: "v2"} },
		"added":  func(p *corev1.PodSpec) { p.Containers = append(p.Containers, corev1.Container{Name: "added"}) },
	} {
		to := from.DeepCopy()
		change(to)
		if got := strings.Join(changedContainers(&from, to), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
