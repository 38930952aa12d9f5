package decide

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// syncSpan is how long a tool's sync may take. Its writes to several routes count as one rewrite.
const syncSpan = 5 * time.Second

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

// countRewrite restarts the step. The third rewrite fails the release, to end the fight with the tool.
func (d *decider) countRewrite() {
	r := d.in.Route
	writer, routes := cmp.Or(r.ForeignWriter, "another writer"), cmp.Or(strings.Join(r.Routes, " and "), "the route")
	st := d.edit()
	st.Record.Lowerings++
	st.Record.ExposureSeq = st.Record.Seq // Count it once, however long the next increase takes.
	st.Release.Deadline = d.deadline
	if st.Record.Lowerings < maxExposureLosses {
		d.event(EventWarning, "RouteRewritten", "RestoreExposure", fmt.Sprintf(
			"%s has rewritten the split of %s, so the step restarts", writer, routes))
		return
	}
	d.rollBack(ending{cause: v1alpha1.CauseFailed, message: fmt.Sprintf(
		"the split of %s was rewritten %d times, the last time by %s: configure that tool to ignore weights and rules named weir-*",
		routes, maxExposureLosses, writer)})
}
