package linkerd

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestGoldenSignals checks that the proxies' metrics roll back a bad version, and that a good version is
// promoted and then watched.
func TestGoldenSignals(t *testing.T) {
	t.Parallel()
	m := open(t, "signals", oneRoute)
	m.Manage(v1alpha1.RolloutSpec{
		Traffic:  m.byProfile(),
		Steps:    []v1alpha1.Step{framework.Weight(20), framework.Weight(100)},
		Analysis: framework.GoldenSignals(),
	})
	m.Push("v2", map[string]string{"ERROR_RATE": "0.05"})
	m.AwaitRollbackBySignal(1)
	m.PromoteAndBreak("v3", 2)
}
