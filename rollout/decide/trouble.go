package decide

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// checkStablePods finds out why stable lacks pods. The cause triggers no watch event, so it polls with live
// reads. It limits their rate, because large workloads always have some pods starting.
func (d *decider) checkStablePods() {
	s, interval := d.stable, checkInterval
	isAwaited := d.hasOtherTemplate() || d.isStableTooSmall(cmp.Or(d.fallbackGroup(), d.lastServer()))
	if s.Size == 0 || d.stage == v1alpha1.StageAdopting && !d.held || d.unmanaged || !isAwaited {
		if s.Size == 0 && d.st.Stable.Trouble != "" && !d.in.Fresh {
			d.prefersLive = true // Only live reads clear it.
		}
		return // Weir watches stable only while another revision is held, or serves for it.
	}
	if s.Available < s.Size && !d.awaitRoomForStable() {
		d.trouble = cmp.Or(d.in.Config.StableTrouble, s.Stuck)
	}
	if s.Starting && fewOf*(s.Size-s.Available) >= s.Size {
		interval = startInterval
	}
	if d.in.Fresh && s.Starting {
		d.wake(d.in.Now.Add(interval))
	}
	if !d.in.Fresh && (!s.lacksPods() || d.awaitTime(s.LookedAt.Add(interval))) {
		d.prefersLive = true
	}
}

const (
	// Missing stable pods are polled at checkInterval, or at startInterval if 1 in fewOf or more are starting.
	checkInterval = time.Minute
	startInterval = 5 * time.Second
	fewOf         = 10
)
