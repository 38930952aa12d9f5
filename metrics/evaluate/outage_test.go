package evaluate

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestLastSplitWaitsForTheEndOfAnOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		stable, canary, until float64
		next                  int32
		want                  bool
	}{
		"in both versions":    {0.05, 0.05, 900, v1alpha1.FullWeight, true},
		"over":                {0.05, 0.05, 420, v1alpha1.FullWeight, false},
		"in an earlier step":  {0.05, 0.05, 900, v1alpha1.FullWeight / 2, false},
		"fixed by the canary": {0.5, 0.02, 900, v1alpha1.FullWeight, false},
	} {
		f := fixture{scrape: 15, pods: []pod{
			failingOnly(steady("stable-1", -4000, 0.5, tc.stable), 200, tc.until), failingOnly(steady("canary", 0, 0.5, tc.canary), 200, tc.until),
		}}
		r := f.request(600, template(errorRate("")))
		r.NextWeight = tc.next
		if got := verdictOf(t, f.evaluator(), r).Wait; got.Until.After(r.Now) != tc.want {
			t.Errorf("%s: got the wait %+v, want one: %t", name, got, tc.want)
		}
	}
}
