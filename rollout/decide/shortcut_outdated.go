package decide

import "github.com/weir-dev/weir/rollout/words"

// After 'undo', a sync from Git brings the failing version back. If Weir knows that it fails, the revert goes on and
// keeps all traffic. Without such proof, the push may just as well correct a bad revert, and counts at once.

// wouldResumeIncident reports whether the template names the failing stable version again, during its revert.
func (o *observation) wouldResumeIncident() bool {
	switch {
	case !o.st.Release.IsRevert(), !o.stage.GoesUp(), o.stableFailure() == "":
		return false
	case !o.shielded, o.rolls, o.stateful: // The revert could not take the requests from the stable pods.
		return false
	case !o.canary.wantsPods(), o.failsToo():
		return false
	default:
		return o.templateKind() == versionStable
	}
}

// awaitOwnTemplate keeps such a revert from its adoption, because the Deployment would remove its pods at once.
func (d *decider) awaitOwnTemplate() {
	d.stopDeadline()
	d.awaitAs(Waiting{
		Reason: WaitTemplate, Message: "its template to be pushed again, because the Deployment has that of the failing stable version",
		Summary: "The version that fails was pushed again", Cause: d.stableFailure(),
		Remedy: "Push " + d.name(d.st.Canary.Revision) + " again, in Git too. To return to the stable version anyway, run " +
			words.Command("abort", d.reference()),
	})
}
