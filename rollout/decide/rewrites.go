package decide

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Without the split policy, each apply of a route's manifest takes the canary's traffic. Weir restores it, and the
// step goes on. Only a tool that keeps the canary from its traffic blocks the release, and none fails it.

const (
	// syncSpan is how long a tool's sync may take. Its writes count as one rewrite.
	syncSpan = 5 * time.Second
	// leastGain is the soak time that a step must gain between two rewrites to be making progress.
	leastGain = 2 * time.Second
	// maxRewrites is how many rewrites without progress block a release. They take a minute or more.
	maxRewrites = 13
)

// isRewritten reports whether another writer has undone Weir's change to the routes. The step need not
// be verified yet, because a tool may always be faster than the data plane.
func (o *observation) isRewritten() bool {
	if o.hasLostBackends() && o.st.Record.ExposureSeq == o.old.Record.ExposureSeq {
		return true
	}
	if o.st.Release.VerifiedAt == nil {
		increased := o.in.RaisedExposureSeq == o.st.Record.ExposureSeq
		if !increased || o.delay == 0 && o.in.Now.Before(o.waitsSince().Add(syncSpan)) {
			return false
		}
	}
	return o.in.Route.lacks(o.allowed())
}

// lacks reports whether the routes have lost weight or routing rules. Lag after a user's edit is no loss.
func (r *Route) lacks(weight int32, rules string) bool {
	if r == nil {
		return false
	}
	undone := r.Extras != rules || !r.Whole && r.ForeignWriter != ""
	return r.LowestWeight < weight || rules != "" && undone
}

// soakBeforeRewrite returns the step's soak time up to a rewrite, which Weir may have been down for.
func (o *observation) soakBeforeRewrite() time.Duration {
	r, rewrittenAt := &o.st.Release, o.in.Route.ForeignWriteTime
	kept := time.Duration(r.ExposedSeconds) * time.Second
	if r.VerifiedAt == nil || rewrittenAt.IsZero() {
		return kept
	}

	return max(kept, min(rewrittenAt.Sub(r.VerifiedAt.Time), o.in.Now.Sub(r.VerifiedAt.Time)))
}

// recordRewrite stops the step's clock until the split is restored.
func (d *draft) recordRewrite() {
	soak := d.soakBeforeRewrite()
	gain := soak - time.Duration(d.st.Release.ExposedSeconds)*time.Second

	if d.st.Release.VerifiedAt != nil {
		d.resetClock()
	}
	st := d.edit()
	st.Release.ExposedSeconds = int64(soak.Seconds())
	st.Release.Deadline = d.deadline
	st.Record.ExposureSeq = st.Record.Seq // Count it once, however long the next increase takes.

	if gain >= leastGain {
		st.Record.Rewrites = v1alpha1.Rewrites{}
	}
	if !d.isSameSync() {
		d.countRewrite()
	}
}

// isSameSync reports whether a rewrite belongs to the sync that has made the last one, or has pushed the version.
func (o *observation) isSameSync() bool {
	if last := o.st.Record.Rewrites.LastTime; last != nil {
		return o.in.Now.Before(last.Add(syncSpan))
	}

	start := o.st.Release.StartTime
	return start != nil && o.in.Now.Before(start.Add(syncSpan))
}

// countRewrite tells users of a rewrite. To end a fight with the tool, it blocks the release as a rejected route does.
func (d *draft) countRewrite() {
	writer := cmp.Or(d.in.Route.ForeignWriter, "another writer")
	routes := cmp.Or(strings.Join(d.in.Route.Routes, " and "), "the route")

	st := d.edit()
	st.Record.Rewrites.LastTime = micro(d.in.Now)
	if !d.isOnlyServer() { // The canary of an outage needs all the requests that it can get.
		st.Record.Rewrites.Count++
	}
	if !d.keepsLosingSplit() {
		d.event(EventNormal, "RouteRewritten", "RestoreExposure", fmt.Sprintf("%s has rewritten the split of %s, so Weir restores it", writer, routes))
		return
	}

	st.Exposure.Rejection = fmt.Sprintf("%s keeps rewriting the split of %s", writer, routes)
	st.Exposure.RejectedGeneration = d.in.Rollout.Generation
	d.interrupt(&interruption{event: lowered(goesToStable + " because " + st.Exposure.Rejection)})
}

func (o *observation) keepsLosingSplit() bool {
	return o.st.Record.Rewrites.Count >= maxRewrites
}
