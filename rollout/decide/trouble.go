package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// lookAtStable finds out why the stable version lacks pods, which takes live reads: the
// cause shows a moment after a pod was created, and no event tells. Large workloads always
// have pods starting somewhere, so it does not read at every event.
func (d *decider) lookAtStable() {
	s, interval := d.stable, lookInterval
	if s.Size == 0 || d.stage == v1alpha1.StageAdopting || d.takenOut || d.st.Stable.Revision == "" || d.in.Target.Revision == d.st.Stable.Revision {
		return // Stable is Weir's concern only while it serves and another version is held.
	}
	if s.Available < s.Size {
		d.trouble = s.Stuck
	}
	if s.Starting && fewOf*(s.Size-s.Available) >= s.Size {
		interval = startInterval
	}
	if d.in.Fresh {
		if s.Starting {
			d.wake(d.in.Now.Add(interval))
		}
		return
	}
	if next := s.LookedAt.Add(interval); s.Available < s.Size && d.in.Now.Before(next) {
		d.wake(next)
		return
	}
	d.readLiveIfIdle()
}

const (
	// lookInterval is how often pods of the stable version are looked at while it lacks some, and
	// startInterval while it lacks more than one in fewOf and they may be starting.
	lookInterval  = time.Minute
	startInterval = 5 * time.Second
	fewOf         = 10
)
