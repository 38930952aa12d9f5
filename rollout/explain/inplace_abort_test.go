package explain

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestAbortOfRevertWarns checks that nobody is told to abort a revert without learning what serves afterward.
func TestAbortOfRevertWarns(t *testing.T) {
	for want, release := range map[string]v1alpha1.ReleaseStatus{
		"The version that was reverted": {GoesBack: true},
		"The failing stable version":    {GoesBack: true, Watch: v1alpha1.WatchStatus{Degraded: "errors: 50% fail"}},
	} {
		r := &v1alpha1.Rollout{Status: v1alpha1.RolloutStatus{Release: release}}
		if got := abortEffect(r); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want it to begin with %q", got, want)
		}
	}
}
