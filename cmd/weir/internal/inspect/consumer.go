package inspect

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// isCrashedConsumer reports whether a workload without traffic was rolled back after its canary crashed.
func isCrashedConsumer(r *v1alpha1.Rollout) bool {
	stage, failures := r.Status.Release.Stage, r.Status.Release.PodFailures
	rolledBack := stage == v1alpha1.StageRollingBack || stage == v1alpha1.StageAborted
	return rolledBack && r.Spec.Traffic == nil && failures.Count > 0 && failures.LastTime != nil
}

// stableCrashes reports stable pods that have crashed since the canary last did. A queue hands the message
// that crashed one consumer to the next, so the version may not be at fault.
func stableCrashes(pods []corev1.Pod, since time.Time) []string {
	var crashes []podstatus.Trouble
	for i := range pods {
		ends := podstatus.Ends(&pods[i], nil)
		if j := slices.IndexFunc(ends, func(end podstatus.Trouble) bool {
			return end.Container != "" && end.Blame == podstatus.Version && !end.Ended.Before(since)
		}); j >= 0 {
			crashes = append(crashes, ends[j])
		}
	}
	if len(crashes) > 0 {
		last := slices.MaxFunc(crashes, func(a, b podstatus.Trouble) int { return a.Ended.Compare(b.Ended) })
		return []string{fmt.Sprintf("%s crashed after the canary did, so the cause may be a message or a dependency, and not the new version. Most recently, %s.",
			words.Count(int32(len(crashes)), "stable pod"), last.Text)}
	}
	return nil
}
