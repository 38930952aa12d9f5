package decide

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// undoRejected undoes a raise that the data plane has rejected, since a gateway may drop the whole
// route for it. It first takes the canary's traffic away. If the routes are still rejected then, it
// restores them as the user wrote them. A change of the spec allows another attempt.
func (d *decider) undoRejected() {
	r, x := d.in.Route, &d.st.Exposure
	switch {
	case r == nil:
	case x.Rejection == "" && d.isRaiseRejected():
		if !d.in.Fresh {
			d.needLive = true
			return
		}
		d.stopClock()
		st := d.edit()
		st.Record.Lowered = true
		st.Exposure.Rejection, st.Exposure.RejectedGeneration = words.Clip(cmp.Or(r.Message, "no reason given"), maxMessage), d.in.Rollout.Generation
		d.do(Effect{Kind: EffectSetWeight, Weight: 0, Why: "the data plane has rejected the change"})
		d.event(EventWarning, "RouteRejected", "LowerExposure", d.rejectionText())
	case x.Rejection == "":
	case r.Split && r.Rejected && !r.exposes():
		d.do(Effect{Kind: EffectRestoreRoute, Why: "the data plane still rejects the routes"})
	case x.RejectedGeneration != d.in.Rollout.Generation && (!r.Split || r.Accepted):
		st := d.edit()
		st.Exposure.Rejection, st.Exposure.RejectedGeneration = "", 0
	}
}

// isRaiseRejected reports whether the data plane has answered the step's raise with a rejection.
// Only accepted routes are raised. What is rejected once the step is in force, others have changed.
// A data plane that does not say which write it reports on may answer at any later time.
func (d *decider) isRaiseRejected() bool {
	r := d.in.Route
	if r.Unconfirmed != "" {
		return r.Rejected && r.exposes()
	}
	weight, extras := d.allowed()
	raised := r.exposes() && r.Weight == weight && r.Extras == extras && r.HighestStamp >= d.st.Record.ExposureSeq
	return r.Rejected && raised && d.st.Release.VerifiedAt == nil
}

// isRejected reports whether a rejection holds the release.
func (d *decider) isRejected() bool {
	return d.st.Exposure.Rejection != "" || d.in.Route != nil && d.in.Route.Rejected
}

// awaitRejection holds the release for a rejection. It returns false.
func (d *decider) awaitRejection() bool {
	if d.in.Route != nil && d.in.Route.Unannounced {
		d.wake(d.in.Now.Add(acceptInterval))
	}
	if d.st.Exposure.Rejection != "" {
		return d.await(WaitRejected, "the step to be corrected, because the data plane has rejected it")
	}
	return d.await(WaitRejected, "the routes to be corrected, because the data plane rejects them")
}

// rejectionText explains a recorded rejection.
func (d *decider) rejectionText() string {
	return fmt.Sprintf("Weir has undone its change, and the version is not at fault. Edit the step, or run %s and %s to try again. The data plane said: %s",
		words.Command("pause", d.reference()), words.Command("resume", d.reference()), d.st.Exposure.Rejection)
}

// routeNote returns what the Ready condition adds about the data plane, or "".
func (d *decider) routeNote() string {
	switch r := d.in.Route; {
	case d.stage.GoesUp() && d.st.Exposure.Rejection != "":
		return ". " + d.rejectionText()
	case r == nil, d.stage.GoesUp() && !r.Accepted && strings.Contains(d.waitingFor(), r.Message):
		return ""
	case !r.Accepted && (r.Rejected || r.Unannounced || d.stage == v1alpha1.StageRollingBack && !r.Processed && !d.lowered):
		return "; the data plane has not confirmed the routes" + words.Because(r.Message)
	case r.Unconfirmed != "":
		return "; the weights are not confirmed: " + r.Unconfirmed
	default:
		return ""
	}
}
