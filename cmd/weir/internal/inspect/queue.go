package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/queue"
)

// A Waiter waits for a person, a Freeze, a window or a slot.
type Waiter struct {
	*explain.View
	// Position counts from 1 in a queue, and is 0 if unknown.
	Position int
}

// WaitingSince returns when the wait began, or zero if that is unknown.
func (w Waiter) WaitingSince() time.Time {
	switch {
	case w.HasWaitingVersion(), len(w.PendingApprovals()) > 0:
		return w.Since()
	case w.Health != explain.Healthy:
		return w.Age.At
	}
	return ptr.Deref(w.Wait.Since, metav1.Time{}).Time
}

// rank orders waiters: those that need a person, then frozen and paused ones, queued reverts, and the queue.
func (w Waiter) rank() int {
	switch {
	case w.Group == explain.GroupNeedsPerson:
		return 0
	case w.State != v1alpha1.ReasonQueued:
		return 1
	case w.Next.Revert:
		return 2
	}
	return 3
}

// ReadWaiters returns the subjects that wait, most urgent first. After an error, only the positions are missing.
func ReadWaiters(ctx context.Context, c client.Reader, subjects []*explain.Subject, now time.Time) (waiters []Waiter, err error) {
	var all v1alpha1.RolloutList // A queue spans all namespaces.
	if slices.ContainsFunc(subjects, func(s *explain.Subject) bool { return s.State == v1alpha1.ReasonQueued }) {
		err = c.List(ctx, &all)
	}
	positions := map[client.ObjectKey]int{}
	for _, rollouts := range byClass(all.Items) {
		summary := queue.Summarize(rollouts, 0, now) // The order does not depend on the limit.
		maps.Copy(positions, explain.Positions(&summary))
	}
	for _, s := range subjects {
		if group := s.Standing(now).Group; group == explain.GroupNeedsPerson || group == explain.GroupWaiting || s.HasWaitingVersion() {
			waiters = append(waiters, Waiter{s.View(now), positions[client.ObjectKeyFromObject(s.Object)]})
		}
	}
	slices.SortStableFunc(waiters, func(a, b Waiter) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.Position, b.Position), a.WaitingSince().Compare(b.WaitingSince()))
	})
	return waiters, err
}

// observeQueue adds the position in the queue, and the releases that have the slots.
func observeQueue(ctx context.Context, c client.Reader, s *explain.Subject, e *explain.Explanation) {
	var all v1alpha1.RolloutList
	err := c.List(ctx, &all)
	if err != nil {
		e.Unseen = append(e.Unseen, "cannot tell the position in the queue, or the releases of other namespaces: "+err.Error())
		if c.List(ctx, &all, client.InNamespace(s.Namespace)) != nil {
			return
		}
	}
	summary := queue.Summarize(byClass(all.Items)[s.Class.Name], s.Class.Spec.Policy.MaxConcurrentReleases, time.Now())
	key := client.ObjectKeyFromObject(s.Object)
	holders := summary.Holders
	if slices.Contains(summary.RevertOrder, key) {
		holders = summary.RevertHolders
	}
	if e.Waiting = append(e.Waiting, slotLines(holders, all.Items)...); err != nil {
		return
	}
	if i := slices.Index(summary.RevertOrder, key); i >= 0 {
		e.Waiting = append(e.Waiting, fmt.Sprintf("It is number %d of %d in the queue of reverts, which have slots of their own.", i+1, len(summary.RevertOrder)))
	}
	if i := slices.Index(summary.Order, key); i >= 0 {
		e.Waiting = append(e.Waiting, fmt.Sprintf("It is about number %d of %d in the queue. Slots in use: %d of %d. Free slots go in turn to the oldest and the newest version.",
			i+1, len(summary.Order), summary.Used, summary.Slots))
		if summary.Throttled {
			e.Waiting = append(e.Waiting, "The class releases "+explain.ThrottledText(summary.Usage)+". Reverting or fixing them ends this.")
		}
	}
}

// slotLines describes the releases that have a slot.
func slotLines(holders []client.ObjectKey, all []v1alpha1.Rollout) []string {
	const shown = 10
	var lines []string
	for i := range all {
		key := client.ObjectKeyFromObject(&all[i])
		if !slices.Contains(holders, key) {
			continue
		}
		if len(lines) == shown {
			return append(lines, fmt.Sprintf("Releases with a slot that are not shown: %d.", len(holders)-shown))
		}
		summary, _ := explain.SubjectOf(&all[i]).Summary(time.Now())
		lines = append(lines, fmt.Sprintf("%s has a slot. It is at step %s, and %s.", key, all[i].Status.Release.Position, summary))
	}
	return lines
}

// byClass groups Rollouts by the class in their status. Those without one have the key "".
func byClass(rollouts []v1alpha1.Rollout) map[string][]*v1alpha1.Rollout {
	groups := map[string][]*v1alpha1.Rollout{}
	for i := range rollouts {
		name := rollouts[i].Status.Class.Name
		groups[name] = append(groups[name], &rollouts[i])
	}
	return groups
}
