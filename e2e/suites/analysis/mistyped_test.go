package analysis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestMistyped checks that no version passes on a misspelled metric, and that the message suggests the
// right name.
func TestMistyped(t *testing.T) {
	t.Parallel()
	const advice = "no series http_request_total: is it http_requests_total?"
	mistyped := errorRate("")
	mistyped.Ratio.Bad, mistyped.Ratio.Total = `http_request_total{code=~"5.."}`, "http_request_total"
	f := open(t, "mistyped", rate/4, "", []v1alpha1.Step{framework.Weight(30)}, mistyped)

	// The template reports the problem before any release.
	template, err := framework.Await(t.Context(), f.Admin, &v1alpha1.ClusterAnalysisTemplateList{}, client.ObjectKey{Name: f.Namespace}, f.Timeout,
		func(template *v1alpha1.ClusterAnalysisTemplate) bool {
			return slices.ContainsFunc(template.Status.Conditions, func(c metav1.Condition) bool {
				return c.Status == metav1.ConditionFalse && strings.Contains(c.Message, advice)
			})
		})
	if err != nil {
		f.Must(fmt.Errorf("cannot wait for the template to say what it does not find: %w; it is %+v", err, template))
	}

	n := release(f, map[string]string{"ERROR_RATE": "0.3"})
	r := f.Await("the release to hold for want of data", func(r *v1alpha1.Rollout) bool {
		return r.Status.Wait.Reason == v1alpha1.WaitMissingData || framework.Promoted(n)(r)
	})
	if a := r.Status.Analysis; !framework.ReleaseAtStep(n, 0)(r) || a.Verdict != v1alpha1.VerdictNoData || !strings.Contains(a.Message, advice) {
		t.Errorf("want the verdict NoData at the first step, with %q, got %s, %q: %s", advice, a.Verdict, a.Message, framework.Describe(r))
	}
}
