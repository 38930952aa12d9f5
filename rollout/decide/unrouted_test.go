package decide

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestIsExplainedByBypass(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	early, late := start.Add(2*time.Minute), start.Add(6*time.Minute)
	o := observation{st: &v1alpha1.RolloutStatus{Release: v1alpha1.ReleaseStatus{VerifiedAt: new(metav1.NewMicroTime(start))}}}
	for name, tc := range map[string]struct {
		measured Measured
		want     bool
	}{
		"FewRouted":    {Measured{IncludesUnrouted: true, Total: 1000, End: late}, true},
		"TooEarly":     {Measured{IncludesUnrouted: true, Total: 1000, End: early}, false},
		"TooMany":      {Measured{IncludesUnrouted: true, Total: 50000, End: late}, false},
		"AtTheGateway": {Measured{Total: 1000, End: late}, false},
		"AllToCanary":  {Measured{IncludesUnrouted: true, Canary: 1000, Total: 1000, End: late}, false},
	} {
		if got := o.isExplainedByBypass(&tc.measured, 500); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
