package decide

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// undoRejected undoes an increase that the data plane has rejected, because a gateway may drop the whole
// route. It sets the weight to 0 and, if that does not help, restores the routes. A spec change retries.
func (d *decider) undoRejected() {
	r, x := d.in.Route, &d.st.Exposure
	switch {
	case r == nil:
	case x.Rejection == "" && r.Rejected && !r.exposes() && d.available == 0 && d.propagation.Backends == v1alpha1.ObservedState{Value: backendsAdded}:
		d.ensure(goal{routes: routesCleared, why: "the data plane may accept the canary once it has pods"})
	case x.Rejection == "" && d.isIncreaseRejected():
		if !d.ensureLive() {
			return
		}
		st := d.edit()
		st.Exposure.Rejection, st.Exposure.RejectedGeneration = words.Clip(cmp.Or(r.Message, "no reason given"), maxMessage), d.in.Rollout.Generation
		d.interrupt(&interruption{event: Event{Type: EventWarning, Reason: "RouteRejected", Action: "LowerExposure", Message: sentences(d.rejectionText())}})
		d.ensure(goal{routes: routesClosed, routeToken: st.Record.Seq, why: "the data plane has rejected the change"})
	case x.Rejection == "":
	case r.Split && r.Rejected && !r.exposes():
		d.ensure(goal{routes: routesCleared, why: "the data plane still rejects the routes"})
	case x.RejectedGeneration != d.in.Rollout.Generation && (!r.Split || r.Accepted):
		st := d.edit()
		st.Exposure.Rejection, st.Exposure.RejectedGeneration, st.Record.ServiceDeletions = "", 0, 0
		st.Record.Rewrites = v1alpha1.Rewrites{}
	}
}

// countServiceDeletion records that someone has deleted a Service that had traffic. Requests fail each time, so
// the third deletion blocks the release as a rejected route does.
func (d *draft) countServiceDeletion() {
	st := d.edit()
	if st.Record.ServiceDeletions++; d.keepsLosingService() {
		st.Exposure.Rejection = fmt.Sprintf("the canary's Service was deleted %d times", maxExposureLosses)
		st.Exposure.RejectedGeneration = d.in.Rollout.Generation
	}
}

func (o *observation) keepsLosingService() bool {
	return o.st.Record.ServiceDeletions >= maxExposureLosses
}

// isIncreaseRejected reports whether the data plane has rejected Weir's increase. Weir increases only
// accepted routes, and a rejection of a weight that was once accepted has another cause. A data plane
// without confirmations may answer at any time, so all its rejections count.
func (o *observation) isIncreaseRejected() bool {
	r := o.in.Route
	switch backends := o.propagation.Backends; {
	case o.st.Record.AcceptedSeq > 0 && o.st.Record.AcceptedSeq == o.st.Record.ExposureSeq:
		return false
	case backends.Value == backendsAdded && !r.exposes():
		return r.Rejected && (backends.Since == nil || r.Unconfirmed != "")
	case r.Unconfirmed != "":
		return r.Rejected && r.exposes()
	}
	weight, rules := o.allowed()
	increased := r.exposes() && r.Weight == weight && r.Extras == rules && r.HighestStamp >= o.st.Record.ExposureSeq
	return r.Rejected && increased && o.st.Release.VerifiedAt == nil
}

// recordAccepted notes that the data plane has accepted the allowed exposure, now or when a step was
// verified. It needs no status update of its own.
func (d *draft) recordAccepted() {
	r := d.in.Route
	if !d.stage.GoesUp() || !r.exposes() || r.Unconfirmed != "" || !r.carries(d.allowed()) {
		return
	}
	wasVerified := d.old.Release.VerifiedAt != nil && d.old.Record.DesiredWeight == r.Weight && d.old.Record.DesiredExtras == r.Extras
	if r.Accepted && d.in.Fresh || wasVerified {
		d.st.Record.AcceptedSeq = d.st.Record.ExposureSeq
	}
}

// isRejected reports whether a rejected route blocks the release.
func (o *observation) isRejected() bool {
	return o.st.Exposure.Rejection != "" || o.in.Route != nil && o.in.Route.Rejected
}

func (d *decider) awaitRejection() bool {
	if d.in.Route != nil && d.in.Route.Unannounced {
		d.wake(d.in.Now.Add(acceptInterval))
	}
	if d.keepsLosingService() || d.keepsLosingSplit() {
		return d.await(WaitRejected, "a user, because "+d.st.Exposure.Rejection)
	}
	if d.st.Exposure.Rejection != "" {
		return d.await(WaitRejected, "the step to be corrected, because the data plane has rejected it")
	}
	return d.await(WaitRejected, "the routes to be corrected, because the data plane rejects them")
}

// rejectionText returns what has become of a rejected change, and how to try again.
func (o *observation) rejectionText() (what, remedy string) {
	retry := fmt.Sprintf("run %s and %s to try again", words.Command("pause", o.reference()), words.Command("resume", o.reference()))
	if o.keepsLosingService() {
		return "The version is not at fault", "Keep your tools from pruning the Service, and " + retry
	}
	if o.keepsLosingSplit() {
		return "The version is not at fault", "Configure that tool to ignore weights and rules named weir-*, and " + retry
	}
	said := words.Clip(strings.TrimSuffix(o.st.Exposure.Rejection, "."), maxFailure)
	return "Weir has undone its change, and the version is not at fault. The data plane said: " + said, "Edit the step, or " + retry
}

// describeRoutes adds what is unusual about the data plane.
func (d *description) describeRoutes(out *report) {
	switch r := d.in.Route; {
	case d.stage.GoesUp() && d.st.Exposure.Rejection != "":
		what, remedy := d.rejectionText()
		out.add(what)
		out.advise(remedy)
	case r == nil, !r.Accepted && d.isWaitShown() && (r.Message == "" || r.Message == d.waiting.Cause):
	case !r.Accepted && (r.Rejected || r.Unannounced || d.stage == v1alpha1.StageRollingBack && !r.Processed && !d.decreased):
		out.note("the data plane has not confirmed the routes" + words.Because(r.Message))
	case r.Unconfirmed != "":
		out.note("the weights are not confirmed: " + r.Unconfirmed)
	}
}
