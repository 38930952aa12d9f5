package decide

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestIsExemptWithSlowClock checks a leader whose clock is behind that of the one that promoted.
func TestIsExemptWithSlowClock(t *testing.T) {
	promoted := metav1.Unix(1000, 0)
	for _, expedite := range []*v1alpha1.Expedite{nil, {RevertsWithin: "1h"}} {
		r := &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{Expedite: expedite}}
		r.Status.History = []v1alpha1.HistoryEntry{{Core: "new", ReplacedCore: "old", EndTime: &promoted}}
		if got := IsExempt(r, "old", promoted.Add(-time.Second)); got != (expedite != nil) {
			t.Errorf("with expedite %v, IsExempt = %t", expedite, got)
		}
	}
}
