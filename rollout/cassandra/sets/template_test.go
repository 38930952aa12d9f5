package sets

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func parse[T any](t *testing.T, text string) (out T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestTaggedMajor(t *testing.T) {
	for image, want := range map[string]int32{
		"cassandra:5": 5, "cassandra:4.1.10-jammy": 4, "registry:5000/cass-management-api:v5.0.6-ubi@sha256:4a": 5,
		"cassandra": 0, "cassandra:latest": 0, "registry:5000/cassandra": 0, "cassandra@sha256:4a": 0, "db:2026.1": 0, "db:5f3a9c1": 0,
	} {
		pod := &corev1.PodSpec{Containers: []corev1.Container{{Name: "backup", Image: "backup:3.1"}, {Name: "cassandra", Image: image}}}
		if got := taggedMajor(cassandraOf(pod, "cassandra")); got != want {
			t.Errorf("%s: got %d, want %d", image, got, want)
		}
	}
}

func TestTasksThatDeletePods(t *testing.T) {
	for task, want := range map[string]bool{
		"spec: {jobs: [{command: restart}]}":                                                   false,
		"spec: {jobs: [{command: restart, args: {fast: true}}]}":                               true,
		"spec: {jobs: [{command: replacenode}]}":                                               true,
		"{spec: {jobs: [{command: replacenode}]}, status: {completionTime: t}}":                false,
		"spec: {scheduledTime: t, jobs: [{command: replacenode}]}":                             false,
		"{spec: {scheduledTime: t, jobs: [{command: replacenode}]}, status: {startTime: now}}": true,
	} {
		if got := isDeletingPods(parse[map[string]any](t, task)); got != want {
			t.Errorf("%s: got %t", task, got)
		}
	}
}
