package apps

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestNamespace sets up eleven services with two commands, and pushes to all at once. It is not parallel,
// because it starts up to 44 pods.
func TestNamespace(t *testing.T) {
	const bad, maxLines = "payment", 220
	names := strings.Fields("ads cart catalog checkout currency email frontend payment reviews search shipping")
	s := newService(t, environment)
	push := func(version, errorRate string) {
		env := map[string]map[string]string{}
		for _, name := range names {
			env[name] = map[string]string{"VERSION": version}
		}
		env[bad]["ERROR_RATE"] = errorRate
		s.applyTemplate("testdata/namespace.yaml", env)
	}
	push("v1", "0")
	for _, name := range names {
		s.AwaitDeploymentNamed(name)
		users, err := s.LoadOfService(t.Context(), name, usualRate)
		s.AddLoad(name, users, err)
	}
	s.Must(s.Loads[bad].Until(t.Context(), time.Now().Add(history)))

	manifests, _ := s.weirInside("init", "--all")
	lines := strings.Count(manifests, "\n")
	t.Logf("init has printed %d lines:\n%s", lines, manifests)
	if lines > maxLines || strings.Count(manifests, "\nkind: AnalysisTemplate\n") != 1 {
		t.Errorf("want one template, and at most %d lines", maxLines)
	}
	s.ApplyYAML(manifests)
	checks, _ := s.weirInside("check", "--all")
	t.Log(checks)

	again, _ := s.weirInside("init", "--all")
	s.ApplyYAML(again)
	generations := s.MustKubectl(framework.Admin, "", "get", "wro,wat", "-o", "jsonpath={.items[*].metadata.generation}")
	if strings.TrimSpace(generations) != strings.Repeat("1 ", len(names))+"1" {
		t.Errorf("got the generations %s, want a second run to change nothing:\n%s", generations, again)
	}

	push("v2", "0.3")
	s.Timeout = releaseTimeout
	promoted, rolledBack := framework.Promoted(1), framework.RolledBack(1)
	for _, name := range names {
		r := s.AwaitNamed(name, "the end of the release of "+name, func(r *v1alpha1.Rollout) bool {
			return promoted(r) || rolledBack(r) || framework.State(r) == v1alpha1.ReasonHeld
		})
		switch {
		case name != bad && !promoted(r):
			t.Errorf("the good version of %s was not promoted: %s", name, framework.Describe(r))
		case name == bad && (!rolledBack(r) || r.Status.Analysis.Verdict != v1alpha1.VerdictFail):
			framework.Unsafe(t, "the analysis has not rolled back the bad version of %s: %s", name, framework.Describe(r))
		}
	}
}
