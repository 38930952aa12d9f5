package cli

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// observeStableCrashes reports stable pods that have crashed since a rolled back canary last did. A queue
// hands the message that crashed one consumer to the next, so the version may not be at fault.
func (e *explanation) observeStableCrashes(ctx context.Context, c client.Client, r *v1alpha1.Rollout) error {
	stage, failures := r.Status.Release.Stage, r.Status.Release.PodFailures
	rolledBack := stage == v1alpha1.StageRollingBack || stage == v1alpha1.StageAborted
	if !rolledBack || r.Spec.Traffic != nil || failures.Count == 0 || failures.LastTime == nil {
		return nil
	}
	var pods corev1.PodList
	if err := c.List(ctx, &pods, client.InNamespace(r.Namespace), client.MatchingLabels{revisionLabel: r.Status.Stable.Revision}); err != nil {
		return fmt.Errorf("cannot list the stable pods: %w", err)
	}
	var crashes []podstatus.Trouble
	for i := range pods.Items {
		ends := podstatus.Ends(&pods.Items[i], nil)
		if j := slices.IndexFunc(ends, func(end podstatus.Trouble) bool {
			return end.Container != "" && end.Blame == podstatus.Version && !end.Ended.Before(failures.LastTime.Time)
		}); j >= 0 {
			crashes = append(crashes, ends[j])
		}
	}
	if len(crashes) > 0 {
		last := slices.MaxFunc(crashes, func(a, b podstatus.Trouble) int { return a.Ended.Compare(b.Ended) })
		e.Pods = append(e.Pods, fmt.Sprintf("%s crashed after the canary did, so the cause may be a message or a dependency, and not the new version. Most recently, %s.",
			words.Count(int32(len(crashes)), "stable pod"), last.Text))
	}
	return nil
}
