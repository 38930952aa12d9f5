package decide

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// syncSpan is how long one sync of a tool may take. It writes the routes one after the other,
// and Weir may repair each before the next.
const syncSpan = 5 * time.Second

// isRewritten reports whether somebody has taken from the routes what they had. They need
// not have been verified, because a tool may be faster than the data plane every time.
func (d *decider) isRewritten() bool {
	if d.st.Release.VerifiedAt == nil {
		raised := d.in.RaisedExposureSeq == d.st.Record.ExposureSeq
		if !raised || d.in.Now.Before(d.waitsSince().Add(syncSpan)) {
			return false
		}
	}
	return d.in.Route.lacks(d.allowed())
}

// lacks reports whether a rule has less than a weight, or a route nothing of the extras. Extras
// that only lag behind a user's edit are not whole either, but nobody has undone them.
func (r *Route) lacks(weight int32, extras string) bool {
	if r == nil {
		return false
	}
	undone := r.Extras != extras || !r.Whole && r.ForeignWriter != ""
	return r.LowestWeight < weight || extras != "" && undone
}

// countRewrite restarts the step after a rewrite. The third one fails the release, so that
// Weir and the tool do not fight for ever.
func (d *decider) countRewrite() {
	r := d.in.Route
	writer, routes := cmp.Or(r.ForeignWriter, "another writer"), cmp.Or(strings.Join(r.Routes, " and "), "the route")
	st := d.edit()
	st.Record.Lowerings++
	st.Record.ExposureSeq = st.Record.Seq // So that it counts once, however long the next raise takes.
	st.Release.Deadline = d.deadline
	if st.Record.Lowerings < maxLowerings {
		d.event(EventWarning, "RouteRewritten", "RestoreExposure", fmt.Sprintf(
			"%s has rewritten the split of %s, so the step restarts", writer, routes))
		return
	}
	d.rollBack(ending{cause: v1alpha1.CauseFailed, message: fmt.Sprintf(
		"the split of %s was rewritten %d times, the last time by %s: configure that tool to ignore weights and rules named weir-*",
		routes, maxLowerings, writer)})
}
