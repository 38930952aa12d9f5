package inspect

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func parse[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestPodStatus(t *testing.T) {
	for want, status := range map[string]string{
		"Running ready 3":          `{conditions: [{type: Ready, status: "True"}], initContainerStatuses: [{restartCount: 1}], containerStatuses: [{restartCount: 2}]}`,
		"NotReady starting 0":      `{phase: Running, initContainerStatuses: [{state: {terminated: {reason: Completed}}}]}`,
		"Unschedulable starting 0": `{phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable}]}`,
		"Evicted failing 0":        `{phase: Failed, reason: Evicted}`,
		"ErrImagePull failing 0":   `{containerStatuses: [{state: {waiting: {reason: ContainerCreating}}}, {state: {waiting: {reason: ErrImagePull}}}]}`,
		"Init:OOMKilled failing 0": `{initContainerStatuses: [{state: {terminated: {reason: OOMKilled, exitCode: 137}}}]}`,
	} {
		p := podOf(&corev1.Pod{Status: parse[corev1.PodStatus](t, status)})
		if got := fmt.Sprintf("%s %s %d", p.Status, p.Health, p.Restarts); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestReadVersions(t *testing.T) {
	for kind, tc := range map[string]struct{ label, owner string }{
		v1alpha1.KindDeployment:  {appsv1.DefaultDeploymentUniqueLabelKey, "web-old"},
		v1alpha1.KindStatefulSet: {appsv1.ControllerRevisionHashLabelKey, "web"},
	} {
		pod := func(name, revision, owner, ready string) client.Object {
			return parse[*corev1.Pod](t, fmt.Sprintf(`{metadata: {name: %s, labels: {app: web, %s: %s}, ownerReferences: [{name: %s, controller: true}]},
status: {conditions: [{type: Ready, status: %q}]}}`, name, tc.label, revision, owner, ready))
		}
		c := fake.NewClientBuilder().WithObjects(
			parse[*unstructured.Unstructured](t, `{apiVersion: apps/v1, kind: `+kind+`, metadata: {name: web}, spec: {replicas: 5, selector: {matchLabels: {app: web}}}}`),
			pod("p-10", "a", "web", "True"), pod("p-2", "a", "web", "True"), pod("p-3", "a", "web", "False"),
			pod("p-4", "b", "web", "True"), pod("p-5", "old", tc.owner, "False"), pod("foreign", "c", "web-admin-c", "True"),
		).Build()
		r := parse[*v1alpha1.Rollout](t, `status: {stable: {revision: a, replicas: 3, availableReplicas: 3}, canary: {revision: b, replicas: 2}}`)
		for name, want := range map[string]string{"web": "stable 2/3 p-3 p-2 p-10 canary 1/2 p-4 other 0/1 p-5", "gone": "stable 3/3 canary 0/2"} {
			r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name = kind, name
			versions, err := ReadVersions(t.Context(), c, r)
			var got []string
			for _, v := range versions {
				got = append(got, fmt.Sprintf("%s %d/%d", v.Role, v.Ready, v.Desired))
				for _, p := range v.Pods {
					got = append(got, p.Name)
				}
			}
			if strings.Join(got, " ") != want || versions[0].Listed != (err == nil) {
				t.Errorf("%s %s: got %v and error %v, want %s", kind, name, got, err, want)
			}
		}
		r.Spec.WorkloadRef.Name, r.Status.Canary = "web", v1alpha1.RevisionStatus{}
		if versions, err := ReadVersions(t.Context(), c, r); err != nil || versions[0].Desired != 5 {
			t.Errorf("%s, scaled to 5 at rest: got %+v and error %v", kind, versions, err)
		}
	}
}

func TestDiff(t *testing.T) {
	from := parse[map[string]any](t, `spec: {initContainers: [{name: a}, {name: b}], containers: [{name: web, image: "web:1", args: [a], env: [{name: A, value: x}],
volumeMounts: [{name: v, mountPath: /a}, {name: v, mountPath: /b}]}]}`)
	to := parse[map[string]any](t, `{metadata: {labels: {team: ""}}, spec: {imagePullSecrets: [{name: s}], initContainers: [{name: b}, {name: a}],
containers: [{name: web, image: "web:2", args: [a, "&"], env: [{name: B, value: "1\n"}, {name: A, value: x}], volumeMounts: [{name: v, mountPath: /b}]}]}}`)
	want := []Change{
		{"containers[web].image", "web:1", "web:2", false},
		{"containers[web].args", `["a"]`, `["a","&"]`, false},
		{"containers[web].env[B].value", "", `"1\n"`, false},
		{"containers[web].volumeMounts", `[{"mountPath":"/a","name":"v"},{"mountPath":"/b","name":"v"}]`, `[{"mountPath":"/b","name":"v"}]`, false},
		{"imagePullSecrets[s]", "", "{}", false},
		{"initContainers (order)", "a, b", "b, a", false},
		{"metadata.labels.team", "", `""`, false},
	}
	if got := Diff(from, to); !slices.Equal(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}

// TestTemplateWithoutReplicaSet checks that the Deployment's template stands only for its own revision.
func TestTemplateWithoutReplicaSet(t *testing.T) {
	w := parse[*unstructured.Unstructured](t, `{apiVersion: apps/v1, kind: Deployment, spec: {template: {spec: {hostname: a}}}}`)
	own, digest, err := Current(w)
	if err != nil {
		t.Fatal(err)
	}
	c := fake.NewClientBuilder().Build()
	if got, err := Template(t.Context(), c, w, template.Revision(digest)); err != nil || len(Diff(own, got)) > 0 {
		t.Errorf("its own revision: got %v and error %v", got, err)
	}
	if _, err := Template(t.Context(), c, w, "other"); !errors.Is(err, ErrGone) {
		t.Errorf("another revision: got error %v", err)
	}
}
