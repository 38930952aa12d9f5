package services

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestPushesPage checks that the example Services in docs/workloads/pushes.md behave as documented.
func TestPushesPage(t *testing.T) {
	text, err := os.ReadFile("../../../docs/workloads/pushes.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Services\n")
	blocks := strings.Split(section, "```")
	// Each row has the target port before the push, for the stable version, and for the new version.
	for i, want := range [][3]string{{"8080", "8080", "9090"}, {"http", "http", "http"}} {
		push := strings.TrimPrefix(blocks[2*i+1], "yaml\n")
		before := push
		for line := range strings.Lines(push) {
			if changed, comment, ok := strings.Cut(line, "# was "); ok {
				before = strings.Replace(before, line, strings.Replace(changed, "9090", strings.TrimSpace(comment), 1)+"\n", 1)
			}
		}
		read := func(text string) (d appsv1.Deployment, s corev1.Service) {
			deployment, service, _ := strings.Cut(text, "---\n")
			for text, into := range map[string]any{deployment: &d, service: &s} {
				if err := yaml.Unmarshal([]byte(text), into); err != nil {
					t.Fatalf("%v in\n%s", err, text)
				}
			}
			return d, s
		}
		old, had := read(before)
		newest, pushed := read(push)
		r := rollout(func(r *v1alpha1.Rollout) {
			for _, line := range testWorkload.portLines(&had) {
				r.Status.Traffic.Ports = append(r.Status.Traffic.Ports, pushed.Name+":"+line)
			}
		})
		s := withTemplates(r, &newest.Spec.Template, stableHash, &old.Spec.Template)
		lead := func(f targeting) string { p := f.ports["80/TCP"]; return p.String() }
		got := [3]string{lead(testWorkload.targetingOf(&had)), lead(s.fit(&pushed, stableHash)), lead(s.fit(&pushed, ""))}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("example %d (-want +got):\n%s", i+1, diff)
		}
	}
}
