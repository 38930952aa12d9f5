package analysis

import (
	"context"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestMistyped: an analysis that sees nothing lets no version pass. What is missing is said, with
// what to write instead.
func TestMistyped(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		bad, total v1alpha1.Selector
		message    string
	}{
		"name":  {`http_request_total{code=~"5.."}`, "http_request_total", "no series http_request_total: is it http_requests_total?"},
		"equal": {`http_requests_total{code="5.."}`, "http_requests_total", `write code=~"5.."`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mistyped := errorRate("")
			mistyped.Ratio.Bad, mistyped.Ratio.Total = tc.bad, tc.total
			s := open(t, "mistyped-"+name, service{rate: rate / 4, past: past / 3}, v1alpha1.RolloutSpec{
				Analysis: template(t, "mistyped-"+name, mistyped),
				Steps:    []v1alpha1.Step{framework.Weight(30)},
			})
			s.measure()
			// The template says so before there is a release.
			framework.Eventually(t, timeout, "the template says what it does not find", func(ctx context.Context) error {
				var found v1alpha1.ClusterAnalysisTemplate
				if err := s.Admin.Get(ctx, client.ObjectKey{Name: "mistyped-" + name}, &found); err != nil {
					return err
				}
				for _, c := range found.Status.Conditions {
					if c.Status == metav1.ConditionFalse && strings.Contains(c.Message, tc.message) {
						return nil
					}
				}
				return fmt.Errorf("conditions are %+v", found.Status.Conditions)
			})
			n := s.release(map[string]string{"ERROR_RATE": "0.3"})
			r := s.await("the release to hold for want of data", func(r *v1alpha1.Rollout) bool {
				return framework.InState(v1alpha1.ReasonHeld)(r) || framework.Promoted(n)(r)
			})
			if !atFirstStep(n)(r) || r.Status.Analysis.Verdict != v1alpha1.VerdictNoData || !strings.Contains(r.Status.Analysis.Message, tc.message) {
				t.Errorf("want the verdict NoData at the first step, with %q, got %s, %q: %s", tc.message, r.Status.Analysis.Verdict, r.Status.Analysis.Message, framework.Describe(r))
			}
		})
	}
}
