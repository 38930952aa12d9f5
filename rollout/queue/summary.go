package queue

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// RecentReleases is the number of Rollouts whose results can throttle a class: those that ended a release last.
const RecentReleases = 10

// Usage counts the slots of a class and the versions that wait for one.
type Usage struct {
	// Slots is the current limit, or 0 for none. Used may exceed it, for example with expedited releases.
	Slots, Used, Waiting int
	// RevertsUsed and RevertsWaiting count the reverts, which the other fields leave out.
	RevertsUsed, RevertsWaiting int
	// RolledBack is how many of the RecentReleases are still rolled back. Throttled is true if that
	// reduces Slots to 1.
	RolledBack int
	Throttled  bool
}

// Summary describes the queue of one class.
type Summary struct {
	Usage
	// Order and RevertOrder list the waiting Rollouts as they would begin if nothing changed. Only the
	// leader knows whose turn it is, so a position in Order may be off by one.
	Order, RevertOrder []types.NamespacedName
	// Holders and RevertHolders list the Rollouts that use the slots.
	Holders, RevertHolders []types.NamespacedName
}

// Summarize describes the queue of a class from all its Rollouts. limit is its maxConcurrentReleases.
func Summarize(rollouts []*v1alpha1.Rollout, limit int32, _ time.Time) Summary {
	c := class{limit: int(limit)}
	for _, r := range rollouts {
		c.entries = append(c.entries, &entry{name: nameOf(r), state: stateOf(&r.Status)})
	}
	s := Summary{Usage: c.usage()}
	slices.SortFunc(c.entries, byAge)
	var holders, waiters [revertSlot + 1][]types.NamespacedName
	for _, e := range c.entries {
		holders[e.uses] = append(holders[e.uses], e.name)
		waiters[e.waits] = append(waiters[e.waits], e.name)
	}
	s.Holders, s.RevertHolders, s.RevertOrder = holders[ordinarySlot], holders[revertSlot], waiters[revertSlot]
	waiting := waiters[ordinarySlot]
	for i := range waiting {
		if i%2 == 0 {
			s.Order = append(s.Order, waiting[i/2])
		} else {
			s.Order = append(s.Order, waiting[len(waiting)-1-i/2])
		}
	}
	return s
}

// slotKind tells the slots of reverts from the others.
type slotKind uint8

const (
	noSlot slotKind = iota
	ordinarySlot
	revertSlot
)

func kindOf(revert bool) slotKind {
	if revert {
		return revertSlot
	}
	return ordinarySlot
}

// state is the part of a Rollout's status that the queue depends on. Times are in Unix microseconds.
type state struct {
	class        string
	since, ended int64
	uses, waits  slotKind
	rolledBack   bool
}

func stateOf(status *v1alpha1.RolloutStatus) state {
	s := state{class: status.Class.Name}
	if r := &status.Release; r.Stage.UnderWay() && !status.Record.SlotReleased {
		s.uses = kindOf(r.IsRevert())
	}
	if at := status.Record.SlotRequestTime; at != nil {
		s.waits, s.since = kindOf(status.Release.IsRevert()), at.UnixMicro()
	}
	if n := &status.Next; n.Reason == v1alpha1.ReasonQueued && n.Since != nil {
		s.waits, s.since = kindOf(n.Revert), n.Since.UnixMicro()
	}
	if h := status.History; len(h) > 0 && h[0].EndTime != nil {
		ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
		s.ended, s.rolledBack = h[0].EndTime.UnixMicro(), ready != nil && ready.Reason == v1alpha1.ReasonRolledBack
	}
	return s
}

// usage scans the entries once.
func (c *class) usage() Usage {
	var used, waiting [revertSlot + 1]int
	recent := make([]*entry, 0, RecentReleases+1)
	for _, e := range c.entries {
		waiting[e.waits]++
		used[e.uses]++
		if e.ended != 0 && (len(recent) < RecentReleases || lastEndedFirst(e, recent[RecentReleases-1]) < 0) {
			at, _ := slices.BinarySearchFunc(recent, e, lastEndedFirst)
			recent = slices.Insert(recent, at, e)[:min(len(recent)+1, RecentReleases)]
		}
	}
	u := Usage{
		Slots: c.limit, Used: used[ordinarySlot], Waiting: waiting[ordinarySlot],
		RevertsUsed: used[revertSlot], RevertsWaiting: waiting[revertSlot],
	}
	for _, e := range recent {
		if e.rolledBack {
			u.RolledBack++
		}
	}
	if c.limit > 1 && 2*u.RolledBack >= RecentReleases {
		u.Slots, u.Throttled = 1, true
	}
	return u
}

func byAge(a, b *entry) int {
	if a.since != b.since {
		return cmp.Compare(a.since, b.since)
	}
	return byName(a, b)
}

func lastEndedFirst(a, b *entry) int {
	if a.ended != b.ended {
		return cmp.Compare(b.ended, a.ended)
	}
	return byName(a, b)
}

func byName(a, b *entry) int {
	return cmp.Or(cmp.Compare(a.name.Namespace, b.name.Namespace), cmp.Compare(a.name.Name, b.name.Name))
}

func nameOf(r *v1alpha1.Rollout) types.NamespacedName {
	return types.NamespacedName{Namespace: r.Namespace, Name: r.Name}
}
