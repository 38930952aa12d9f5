package words

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// StableBehind returns a warning with advice if the latest two or more releases in history were
// superseded, which leaves the stable version out of date. Otherwise it returns "".
func StableBehind(r *v1alpha1.Rollout, history []v1alpha1.HistoryEntry, now time.Time) string {
	n := 0
	for n < len(history) && history[n].Cause == v1alpha1.CauseSuperseded && history[n].StartTime != nil {
		n++
	}
	if n < 2 {
		return ""
	}
	first, least := &history[n-1], ""
	if n == len(history) && first.Number > 1 {
		least = "at least " // The history is full.
	}
	remedy := "Set spec.onNewVersion to Queue so that each release finishes, shorten the steps, or push less often"
	switch {
	case r.Spec.IsStatefulSet(), r.Spec.CapacityType() == v1alpha1.CapacityReplace: // These cannot queue a version.
		remedy = "Shorten the steps, or push less often"
	case r.Spec.OnNewVersion == v1alpha1.NewVersionQueue:
		remedy = "Run " + Command("history", Reference(r.Namespace, r.Name)) + " to see why newer versions were not queued, or push less often"
	}
	return fmt.Sprintf("Newer versions have superseded %s%d releases in a row, so stable revision %s has been behind for %s%s. %s",
		least, n, r.Status.Stable.Revision, least, Span(now.Sub(first.StartTime.Time).Round(time.Second)), remedy)
}
