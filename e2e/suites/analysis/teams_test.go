package analysis

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const ownTemplate = `
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata: {name: own}
spec:
  metricSourceName: teams
  metrics:
    - {name: own, type: Condition, condition: {query: %q, interval: 1s, failWhen: {operator: GreaterThan, value: "1"}}}
`

// TestTeams checks that a namespace can read another namespace's series only through an exempt template,
// and can read nothing unless the source selects it.
func TestTeams(t *testing.T) {
	t.Parallel()
	environment.NewFixture(t, "database").Deploy(framework.ShopOptions{Replicas: 1, Native: true})
	f := environment.NewFixture(t, "team")
	f.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
	f.MustKubectl(framework.Admin, example(f, "31-teams.yaml", "interval: 30s", "interval: 1s"), "apply", "--validate=warn", "-f", "-")
	query := func(text string) {
		f.ApplyYAML(fmt.Sprintf(ownTemplate, text))
	}
	says := func(text string) {
		t.Helper()
		f.Eventually("the Rollout to say "+text, func(ctx context.Context) error {
			out, _, err := f.CLI(ctx, framework.Admin, "why", framework.Name)
			if err == nil && !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
				err = fmt.Errorf("it says: %s", out)
			}
			return err
		})
	}

	query(`count(up{namespace="database"})`)
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Steps: framework.HeldSteps(50), Analysis: &v1alpha1.Analysis{
		TemplateRefs: []v1alpha1.TemplateReference{{Name: "own"}, {Kind: "ClusterAnalysisTemplate", Name: "database"}},
	}}))
	says(`does not allow namespace "team"`)
	awaitTemplate(f, "own", `does not allow namespace "team"`)

	f.MustKubectl(framework.Admin, "", "label", "namespace", f.Namespace, "tenant=true")
	says("selects series outside namespace team")
	awaitTemplate(f, "own", "selects series outside namespace team")

	// The query counts the namespaces that it can see, and fails if there are several.
	query(`count(count by (namespace) ({__name__=~"up|http_requests_total"}))`)
	f.Await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	n := release(f, nil)
	r := f.Await("a verdict", func(r *v1alpha1.Rollout) bool {
		return r.Status.Analysis.Verdict == v1alpha1.VerdictPass || framework.RolledBack(n)(r)
	})
	if r.Status.Analysis.Verdict != v1alpha1.VerdictPass {
		t.Fatalf("the query saw other namespaces: %s", framework.Describe(r))
	}

	f.MustKubectl(framework.Admin, "", "label", "namespace", f.Namespace, "tenant-")
	says(`does not allow namespace "team"`)
}
