package words

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestComparison(t *testing.T) {
	tags := v1alpha1.Images{Stable: "web:v1", Canary: "web:v2"}
	both := &v1alpha1.MetricStatus{Name: "errors", CanaryValue: "6.4%", StableValue: "0.1%"}
	for _, tc := range []struct {
		metric *v1alpha1.MetricStatus
		images v1alpha1.Images
		want   string
	}{
		{both, tags, "Errors: 6.4% on v2, 0.1% on v1"},
		{both, v1alpha1.Images{}, "Errors: 6.4% on the canary, 0.1% on stable"},
		{&v1alpha1.MetricStatus{Name: "lag", CanaryValue: "120", Note: "must be below 50"}, tags, "Lag: 120 with v2 (must be below 50)"},
		{&v1alpha1.MetricStatus{Name: "errors", Canary: "0/0", Stable: "1/900"}, tags, ""},
		{nil, tags, ""},
	} {
		if got := Comparison(tc.metric, tc.images); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}
