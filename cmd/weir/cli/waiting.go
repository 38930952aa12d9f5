package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/queue"
)

// waiter is a row of 'get --waiting'.
type waiter struct {
	*explain.Subject
	// rank orders the rows: those that need a person, then frozen and paused ones, queued reverts, and the queue.
	rank int
	// position counts from 1 in a queue, and is 0 if unknown.
	position int
}

// printWaiting prints the items of list that wait for a person, a Freeze, a window or a slot.
func (l *listing) printWaiting(ctx context.Context, list explain.List) error {
	items, err := meta.ExtractList(list)
	if err != nil {
		return fmt.Errorf("cannot read the list: %w", err)
	}
	now := time.Now()
	waiters := waitersOf(items, now)
	if all, ok := list.(*v1alpha1.RolloutList); ok && slices.ContainsFunc(waiters, func(w waiter) bool { return w.State == v1alpha1.ReasonQueued }) {
		if !l.all || len(l.names) > 0 || l.selector.parsed != nil { // A queue spans all namespaces.
			all = &v1alpha1.RolloutList{}
			if err := l.api.List(ctx, all); err != nil {
				_ = l.warn("cannot tell the positions in the queue: " + err.Error()) // Warnings are best effort.
			}
		}
		setPositions(waiters, all.Items, now)
	}
	slices.SortStableFunc(waiters, func(a, b waiter) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.position, b.position), a.Since().Compare(b.Since()))
	})
	header, rows := []string{"NAMESPACE", "NAME", "STATUS", "WAITING FOR", "SINCE", "MESSAGE"}, make([][]string, len(waiters))
	first, end := 0, len(header)
	if l.namespace != "" {
		first++
	}
	if l.output.format != formatWide {
		end--
	}
	items = items[:0]
	for i, w := range waiters {
		items, rows[i] = append(items, w.Object), w.row(now)[first:end]
	}
	if err := meta.SetList(list, items); err != nil {
		return fmt.Errorf("cannot filter the list: %w", err)
	}
	return l.printResult(ctx, list, header[first:end], rows, "Nothing waits")
}

// waitersOf returns the items that wait.
func waitersOf(items []runtime.Object, now time.Time) []waiter {
	var waiters []waiter
	for _, item := range items {
		w := waiter{Subject: explain.SubjectOf(item)}
		switch _, attention := w.Summary(now); {
		case attention == explain.NeedsPerson:
		case w.State == v1alpha1.ReasonQueued && !w.Next.Revert:
			w.rank = 3
		case w.State == v1alpha1.ReasonQueued:
			w.rank = 2
		case w.State == v1alpha1.ReasonFrozen, w.State == v1alpha1.ReasonPaused, w.HasWaitingVersion():
			w.rank = 1
		default:
			continue
		}
		waiters = append(waiters, w)
	}
	return waiters
}

// setPositions sets the position of each queued waiter, given all Rollouts of the cluster.
func setPositions(waiters []waiter, all []v1alpha1.Rollout, now time.Time) {
	positions := map[client.ObjectKey]int{}
	for _, rollouts := range byClass(all) {
		summary := queue.Summarize(rollouts, 0, now) // The order does not depend on the limit.
		maps.Copy(positions, progress.Positions(&summary))
	}
	for i := range waiters {
		waiters[i].position = positions[client.ObjectKeyFromObject(waiters[i].Object)]
	}
}

func (w waiter) row(now time.Time) []string {
	what, since := w.WaitingFor(now), ""
	if w.position == 1 {
		what += " (next)"
	} else if w.position > 1 {
		what += fmt.Sprintf(" (%d ahead)", w.position-1)
	}
	if w.HasWaitingVersion() || len(w.PendingApprovals()) > 0 { // The status has no start time for other waits.
		since = age(now, w.Since())
	}
	return []string{w.Namespace, w.Name, w.State, what, since, w.Message}
}
