package sets

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestChangedFields(t *testing.T) {
	with := func(settings ...string) *corev1.PodTemplateSpec {
		db := corev1.Container{Name: "db", Image: "cassandra:5.0.5"}
		for _, setting := range settings {
			name, value, _ := strings.Cut(setting, "=")
			db.Env = append(db.Env, corev1.EnvVar{Name: name, Value: value})
		}
		return &corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{db}}}
	}

	const path = "spec.containers[db].env[HEAP].value"
	heap := changedFields(with("RACK=r1"), with("RACK=r1", "HEAP=1g"))
	if len(heap) != 1 || heap[0].Path != path || heap[0].Value == "" {
		t.Fatalf("got %v, want a value for %s", heap, path)
	}

	if got := changedFields(with("RACK=r2"), with("LOG=info", "HEAP=1g", "RACK=r2")); len(got) != 2 || !slices.Contains(got, heap[0]) {
		t.Errorf("with another field, got %v, want it to include %v", got, heap[0])
	}
	if got := changedFields(with(), with("HEAP=2g")); slices.Contains(got, heap[0]) {
		t.Errorf("another value has the same hash: %v", got)
	}
	if got := changedFields(with("RACK=r1", "HEAP=1g"), with("RACK=r1")); !slices.Equal(got, []v1alpha1.ChangedField{{Path: path}}) {
		t.Errorf("got %v, want a removal", got)
	}

	relabeled := with()
	relabeled.Labels = map[string]string{"helm.sh/chart": "cassandra-2"}
	if got := changedFields(with(), relabeled); len(got) > 0 {
		t.Errorf("a chart's label counts as %v", got)
	}

	from := func(registry string) []v1alpha1.ChangedField {
		to := with()
		to.Spec.Containers[0].Image = registry + "/cassandra:5.0.6"
		return changedFields(with(), to)
	}
	if eu, us := from("eu.gcr.io/shop"), from("us.gcr.io/shop"); len(eu) != 1 || !slices.Equal(eu, us) {
		t.Errorf("one image from two registries gives %v and %v", eu, us)
	}

	var many []string
	for letter := 'A'; letter <= 'z'; letter++ {
		many = append(many, string(letter)+"=1")
	}
	upgraded := with(many...)
	upgraded.Spec.Containers[0].Image = "cassandra:5.0.6"
	if got := changedFields(with(), upgraded); len(got) != maxChangedFields || got[0].Path != "spec.containers[db].image" {
		t.Errorf("got %v, want %d fields, with the image", got, maxChangedFields)
	}
}
