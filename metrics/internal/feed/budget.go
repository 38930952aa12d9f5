package feed

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// budgetShare is the inverse of the part of the memory limit that all releases together may keep. Those that read
	// only errors may keep that much even if small ones have used it up.
	budgetShare = 5
	// smallSize is the number of bytes up to which the budget lets a release be read in full.
	smallSize = 512 << 10
	// A release that has waited in vain for the allowance reads only errors for shedTime, and is then taken to need
	// at least leastNeeded bytes.
	shedTime, leastNeeded = 2 * time.Minute, 4 << 20
	// idleTime is how long unused entries are kept while memory is short, and those of a release that has ended.
	idleTime = 2 * time.Minute
)

// ErrNoRoom is the error of what is not read, or proves nothing, because memory is short.
var ErrNoRoom = &metrics.Error{
	Failure: metrics.AnswerTooLarge,
	Message: "the controller lacks memory or time for all series, so it judges only errors: set maxConcurrentReleases in a RolloutClass, select fewer series, or raise its limit",
}

// Extent says how much of a release is read.
type Extent int

// The extents, from the most to the least.
const (
	Full Extent = iota
	// FewerPods reads the histograms of fewer pods.
	FewerPods
	// ErrorsOnly reads only the errors of very few pods. They can fail a release, but not pass it.
	ErrorsOnly
)

// releaseKey identifies a release.
type releaseKey struct {
	namespace, workload, revision string
	release                       int64
	// isPromoted marks the watch after a release.
	isPromoted bool
}

func keyOfRelease(r *metrics.Request) releaseKey {
	return releaseKey{namespace: r.Namespace, workload: r.Workload, revision: r.CanaryRevision, release: r.Release, isPromoted: r.IsPromoted}
}

// account is the part of the budget that a release has. It is the state of an entry, guarded by the Feed's mutex.
type account struct {
	extent Extent
	// needed has the size at which the release has lost each extent.
	needed [ErrorsOnly + 1]int64
	// shedUntil is the earliest time at which it gets an extent back. Then what that needed is reserved until reservedUntil.
	shedUntil, reservedUntil time.Time
	// cancel ends the latest evaluation, which holds on to its counts.
	cancel context.CancelFunc
	pace
}

// usage is the memory of a release.
type usage struct {
	releaseKey
	*account
	size int64
}

// usages returns the memory of each release, and the bytes that are left. The caller holds the mutex.
func (f *Feed) usages() (all []usage, room int64) {
	sizes := map[releaseKey]int64{}
	for k, entry := range f.entries {
		sizes[k.releaseKey] += entry.size
	}
	room = f.MemoryLimit / budgetShare
	for k, size := range sizes {
		room -= size
		if entry := f.entries[cacheKey{releaseKey: k}]; entry != nil {
			all = append(all, usage{releaseKey: k, account: stateOf[account](entry), size: size})
		}
	}
	return all, room
}

// restore gives a release its next larger extent, if there is room for half again as much as that last took. The caller
// holds the mutex.
func (f *Feed) restore(a *account, now time.Time) {
	if a.extent == Full || now.Before(a.shedUntil) {
		return
	}
	f.evict(now, idleTime)
	all, room := f.usages()
	for _, u := range all {
		if u.account == a {
			room += u.size
		} else if now.Before(u.reservedUntil) { // One that has got an extent back is about to need more.
			room -= max(0, u.needed[u.extent]-u.size)
		}
	}
	if needed := a.needed[a.extent-1]; room > needed+needed/2 {
		a.extent, a.reservedUntil = a.extent-1, now.Add(idleTime)
	}
}

// charge records the size of an entry that is read down to the extent least. While the budget is exceeded, it reads
// less of the largest release of the largest namespace. It returns ErrNoRoom if the read must not go on.
func (e *Evidence) charge(entry *cacheEntry, size int64, least Extent) error {
	f := e.reader.feed
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.grown, entry.size, entry.least = f.grown+max(0, size-entry.size), size, max(least, e.reader.extent)
	if f.grown > max(0, f.room) { // Otherwise the sum need not be taken.
		f.reduce(e.request.Now.Add(e.request.Delay))
	}
	if entry.isDropped || e.reader.account.extent > entry.least {
		return ErrNoRoom
	}
	return nil
}

// reduce lowers the extents of releases until they keep to the budget. The caller holds the mutex.
func (f *Feed) reduce(now time.Time) {
	f.evict(now, idleTime)
	all, room := f.usages()
	f.grown, f.room = 0, room
	byNamespace, errorsRoom := map[string]int64{}, f.MemoryLimit/budgetShare
	for _, u := range all {
		if byNamespace[u.namespace] += u.size; u.extent == ErrorsOnly && u.size > smallSize {
			errorsRoom -= u.size
		}
	}
	slices.SortFunc(all, func(a, b usage) int {
		return cmp.Or(cmp.Compare(byNamespace[b.namespace], byNamespace[a.namespace]), cmp.Compare(b.size, a.size))
	})
	for _, u := range all {
		for u.size > smallSize && u.extent < ErrorsOnly && f.room < 0 {
			u.needed[u.extent] = max(u.size, 2*u.needed[u.extent]) // It may not have been read in full.
			u.extent++
			f.drop(&u, u.extent)
		}
		if u.size > smallSize && u.extent == ErrorsOnly && errorsRoom < 0 {
			errorsRoom += u.size
			f.drop(&u, ErrorsOnly+1)
		}
	}
}

// shed reads only the errors of a release that has waited in vain for the allowance to read those. Each time, it is
// taken to need more, so that fewer such releases get their extents back at once. One alone always does.
func (e *Evidence) shed() {
	f, a := e.reader.feed, e.reader.account
	f.mutex.Lock()
	defer f.mutex.Unlock()
	for ; a.extent < ErrorsOnly; a.extent++ {
		a.shedUntil = e.request.Now.Add(e.request.Delay + shedTime)
		a.needed[a.extent] = max(a.needed[a.extent], min(max(2*a.needed[a.extent], leastNeeded), f.MemoryLimit/budgetShare/4))
		f.drop(&usage{releaseKey: keyOfRelease(&e.request.Request), account: a}, a.extent+1)
	}
}

// drop ends the evaluation of a release, and frees what is not read at an extent. The caller holds the mutex.
func (f *Feed) drop(u *usage, extent Extent) {
	if u.cancel != nil {
		u.cancel()
	}
	for k, entry := range f.entries {
		if k.releaseKey == u.releaseKey && entry.size > 0 && entry.least < extent {
			u.size, f.room, entry.isDropped = u.size-entry.size, f.room+entry.size, true
			delete(f.entries, k)
		}
	}
}

// leastExtent returns the least extent at which the same counts are read.
func leastExtent(m tally.Measure, sel tally.VersionSelector) Extent {
	switch isErrors := len(m.Bounds) == 0; {
	case isErrors && sel.Shared() && len(m.Slicing.Labels) == 0:
		return ErrorsOnly
	case isErrors, sel.Shared():
		return FewerPods
	}
	return Full
}
