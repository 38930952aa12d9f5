// Package outage estimates how long proxies take to reconnect to a control plane after an outage.
//
// Weir reconnects quickly, but proxies back off exponentially and keep their old routes in the meantime.
// They may still send requests to pods that a release is about to remove. The control plane's answers
// therefore describe the proxies only after a delay.
package outage

import (
	"fmt"
	"time"
)

// Outage tracks the availability of one control plane, which it initially assumes to be up. It is not
// safe for concurrent use.
type Outage struct {
	// Name of the control plane, as users know it.
	Name string
	// Proxies are assumed to reconnect within Factor times the length of the outage, capped at Max.
	Factor int
	Max    time.Duration

	// since is when the current outage began, or zero. back is when the control plane recovered, and
	// until is when its proxies will have reconnected.
	since, back, until time.Time
}

// Failed records that the control plane did not answer.
func (o *Outage) Failed(now time.Time) {
	if o.since.IsZero() {
		o.since = now
	}
}

// Answered records that the control plane answered. If the reconnect periods of two outages overlap, the
// later end applies.
func (o *Outage) Answered(now time.Time) {
	if o.since.IsZero() {
		return
	}
	away := now.Sub(o.since)
	if until := now.Add(min(time.Duration(o.Factor)*away, o.Max)); until.After(o.until) {
		o.back, o.until = now, until
	}
	o.since = time.Time{}
}

// Settling returns a message while proxies may still be disconnected, and "" afterward. The message does
// not change during that period.
func (o *Outage) Settling(now time.Time) string {
	if !now.Before(o.until) {
		return ""
	}
	return fmt.Sprintf("%s was away and is back since %s: its proxies may take until %s to be back with it, and route as before until then",
		o.Name, clock(o.back), clock(o.until.Add(time.Second)))
}

// clock formats t as a time of day.
func clock(t time.Time) string { return t.UTC().Format("15:04:05 UTC") }
