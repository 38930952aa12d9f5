package evaluate

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestAlone checks that a metric gets the same verdict alone as in the full request.
func TestAlone(t *testing.T) {
	f := &fixture{scrape: 5, pods: []pod{steady("canary-1", 0, 20, 0.03), steady("stable-1", -3600, 20, 0.01), steady("stable-2", -3600, 20, 0.01)}}
	other := errorRate("1%")
	other.Name = "other"
	together := f.request(30, template(errorRate("1%"), other))
	for _, seconds := range []float64{30, 60, 120, 240} {
		together.Now = after(seconds)
		want, err := f.evaluator().Evaluate(t.Context(), together)
		if err != nil {
			t.Fatal(err)
		}
		got, err := f.evaluator().Evaluate(t.Context(), Alone(together, 0, 1))
		if err != nil {
			t.Fatal(err)
		}
		want.Metrics[1].Decisive = want.Metrics[0].Decisive // Of two equal metrics, the first one decides.
		if diff := cmp.Diff(want.Metrics[1:2], got.Metrics); diff != "" {
			t.Errorf("after %v seconds: -together, +alone:\n%s", seconds, diff)
		}
	}
	if len(together.Templates[0].Spec.Metrics) != 2 {
		t.Error("the request itself is changed")
	}
}
