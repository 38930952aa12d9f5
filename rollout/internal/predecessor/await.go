package predecessor

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const (
	// QuietTime is how long a version waits for the other writes of its push, if nothing identifies them.
	QuietTime = 30 * time.Second
	// overdueAfter is how long a predecessor may lack a change before a person has to look. It allows for sync waves.
	overdueAfter = 30 * time.Minute
)

// Version is a version that may have to wait for its predecessors.
type Version struct {
	// Rollout is the UID of its Rollout.
	Rollout types.UID
	// Push has brought the version. Earlier are the pushes before it, newest first.
	Push    v1alpha1.Push
	Earlier []v1alpha1.Push
	// HasBegun is true if its release is in progress.
	HasBegun bool
	// ObservedSince is when this process began to observe the Rollout. Pushes from before then may not be in
	// a predecessor's status yet.
	ObservedSince time.Time
}

// Wait is why a version may not go on.
type Wait struct {
	v1alpha1.PredecessorStatus
	// Until is when time alone changes the state, or zero.
	Until time.Time
	// IsUnderWay is true if the predecessor is releasing this very change, or has promoted it.
	IsUnderWay bool
	// cause is Status.Cause.
	cause string
	match match
}

// Await returns what the version waits for, or nil. Of several waits, it returns the one that matters most to users.
func (v *Version) Await(entries []Entry, now time.Time) *Wait {
	if v.Push.Revert || isPromoted(v.Push) { // A restart has the push of the stable version.
		return nil
	}
	if v.FollowsRevert(entries) {
		return nil
	}
	var worst *Wait
	for i := range entries {
		if w := v.await(&entries[i], now); w.State != "" && (worst == nil || w.severity() > worst.severity()) {
			worst = &w
		}
	}
	return worst
}

func (w *Wait) severity() int {
	return slices.Index([]v1alpha1.PredecessorState{
		v1alpha1.PredecessorSettling, v1alpha1.PredecessorSoaking, v1alpha1.PredecessorConnecting, v1alpha1.PredecessorReleasing,
		v1alpha1.PredecessorNotPushed, v1alpha1.PredecessorWaiting, v1alpha1.PredecessorDegraded, v1alpha1.PredecessorRolledBack,
		v1alpha1.PredecessorOverdue, v1alpha1.PredecessorAbandoned, v1alpha1.PredecessorUnreachable, v1alpha1.PredecessorNotFound,
		v1alpha1.PredecessorCycle,
	}, w.State)
}

// await returns the wait for one entry. Its State is empty if there is none. A version belongs to the commit that
// has changed its template. If the predecessor does not promote that one, any later one with this version will do.
func (v *Version) await(e *Entry, now time.Time) Wait {
	w := v.awaitPush(e, now)
	if len(v.Earlier) == 0 || v.Earlier[0].VersionHash != v.Push.VersionHash || w.match.isWayBack {
		return w
	}
	previous := *v
	previous.Push, previous.Earlier = v.Earlier[0], v.Earlier[1:]
	switch earlier := previous.await(e, now); {
	case w.match.push == nil && (v.HasBegun || earlier.match.isNewRef),
		earlier.match.push != nil && earlier.match.isNewRef && earlier.severity() <= w.severity():
		return earlier
	default:
		return w
	}
}

// awaitPush is like await, but considers only v.Push.
func (v *Version) awaitPush(e *Entry, now time.Time) Wait {
	m := v.match(e)
	if m.isWayBack {
		return Wait{match: m}
	}
	w := Wait{cause: e.Cause, match: m}
	w.PredecessorReference, w.State, w.Chain = e.PredecessorReference, e.State, e.Chain
	if i := slices.Index(e.Chain, v.Rollout); i >= 0 && e.State != v1alpha1.PredecessorCycle {
		w.State, w.Chain, w.cause = v1alpha1.PredecessorCycle, e.Chain[:i+1], ""
	} else if e.State == "" || v.hasMovedOn(e, &m) {
		w.State, w.Until = v.awaitPromotion(e, &m, now)
	}
	isRunning := w.State == v1alpha1.PredecessorReleasing || w.State == v1alpha1.PredecessorWaiting
	w.IsUnderWay = m.isExact && m.push != nil && (!w.Until.IsZero() || isRunning && m.push.VersionHash == e.Released)
	return w
}

// IsBehind reports whether a predecessor has promoted a change whose version was replaced here while it waited.
func (v *Version) IsBehind(entries []Entry) bool {
	for i := 0; i < len(v.Earlier) && !isPromoted(v.Earlier[i]); i++ {
		skipped := Version{Push: v.Earlier[i], Earlier: v.Earlier[i+1:]}
		if skipped.Push.VersionHash != v.Push.VersionHash && slices.ContainsFunc(entries, func(e Entry) bool {
			m := skipped.match(&e)
			return m.isExact && m.push != nil && isPromoted(*m.push) && isReleased(*m.push) && !m.push.Withdrawn
		}) {
			return true
		}
	}
	return false
}

// hasMovedOn reports whether a predecessor has promoted the change, and is busy with a later one.
// One without a workload runs neither.
func (v *Version) hasMovedOn(e *Entry, m *match) bool {
	if !m.isExact || m.push == nil || !isPromoted(*m.push) || e.Cause == v1alpha1.ReasonWorkloadNotFound {
		return false
	}
	switch latest := e.Pushes[0]; e.State {
	case v1alpha1.PredecessorWaiting, v1alpha1.PredecessorReleasing:
		return v.HasBegun || !isPromoted(latest) || !m.fits(latest)
	case v1alpha1.PredecessorRolledBack:
		return v.HasBegun || !isPromoted(latest)
	default:
		return false
	}
}

// awaitPromotion returns the state of a predecessor whose current release, if any, does not matter.
func (v *Version) awaitPromotion(e *Entry, m *match, now time.Time) (v1alpha1.PredecessorState, time.Time) {
	switch p := m.push; {
	case p == nil && (v.HasBegun || m.changeRef == "" && m.images == ""):
	case p == nil:
		if overdue := v.Push.Time.Add(overdueAfter); now.Before(overdue) {
			return v1alpha1.PredecessorNotPushed, overdue
		}
		return v1alpha1.PredecessorOverdue, time.Time{}
	case !isPromoted(*p) && p.VersionHash == e.Pushes[0].VersionHash && !p.Withdrawn:
		return v1alpha1.PredecessorReleasing, time.Time{} // Its conditions have yet to show the push.
	case !isPromoted(*p), p.Withdrawn, m.isReverted, p.Degraded && v.cameWith(m, *p):
		return v1alpha1.PredecessorAbandoned, time.Time{}
	default:
		if soak := e.Hold.Or(0); soak > 0 && now.Before(p.PromotionTime.Add(soak)) {
			return v1alpha1.PredecessorSoaking, p.PromotionTime.Add(soak)
		}
	}
	if end := v.lastWrite(m).Add(QuietTime); !v.HasBegun && now.Before(end) {
		return v1alpha1.PredecessorSettling, end
	}
	return "", time.Time{}
}

// lastWrite returns the time from which the quiet time counts, or zero if the push is known to be complete.
func (v *Version) lastWrite(m *match) time.Time {
	if m.isNewRef && m.push != nil && isReleased(*m.push) {
		return time.Time{}
	}
	times := []time.Time{v.Push.Time.Time, v.ObservedSince}
	if m.push != nil && !isReleased(*m.push) { // Only its annotation has changed, and the template may follow.
		times = append(times, m.push.Time.Time)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// IsSameWait reports whether two values of status.wait.predecessor are equal. Either may be nil.
func IsSameWait(a, b *v1alpha1.PredecessorStatus) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.PredecessorReference == b.PredecessorReference && a.State == b.State && slices.Equal(a.Chain, b.Chain)
}
