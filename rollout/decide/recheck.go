package decide

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// At full weight, no stable traffic is left to reveal a shared outage. So the rollback is the test: if
// stable then fails just as much, the rolled-back revision is released once more. So is one whose failure was
// brief, because an outage may end before stable is back.

// recheckInterval is how often to poll stable's metrics. Only a changed verdict triggers a reconcile.
const recheckInterval = 5 * time.Second

// briefFailureHold is added to the soak time at full weight after a brief failure, so that a fault can show again.
const briefFailureHold = 10 * time.Minute

func (o *observation) verdictOnStable(since *metav1.MicroTime) *gate.Verdict {
	return verdictSince(o.verdictOn(o.st.Stable.Revision), since)
}

// excusedReleases counts the releases of the canary's version that an outage has ended, and reports whether
// one of those failures was brief.
func excusedReleases(st *v1alpha1.RolloutStatus) (n int, wasBrief bool) {
	for i := range st.History { // The workload may have a newer template by now.
		if h := &st.History[i]; h.Outage && (h.Revision == st.Canary.Revision || versionOf(h).is(recordedVersion(st))) {
			n, wasBrief = n+1, wasBrief || h.Brief
		}
	}
	return n, wasBrief
}

// recheckOf returns the test of the stable revision that a failure requires, if any.
func (o *observation) recheckOf(failure *gate.Verdict) v1alpha1.RecheckStatus {
	if o.holdsFailedPods() {
		return v1alpha1.RecheckStatus{} // The stable version does not return.
	}
	if o.stableFailure() != "" {
		return v1alpha1.RecheckStatus{} // It would fail without an outage, too.
	}
	outages, _ := excusedReleases(o.st)
	return gate.RecheckAfter(outages, failure, o.in.Now)
}

// RollbackStartsPods reports whether the latest release replaces stable pods, so that its rollback takes time.
func RollbackStartsPods(spec *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) bool {
	return spec.IsStatefulSet() || st.Record.Capacity == v1alpha1.CapacityReplace
}

// RecheckStart returns when the test of the stable revision began, or nil. If the rollback starts pods,
// the test begins after it, because until then the failed revision shares names or Services with stable.
func RecheckStart(spec *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) *metav1.MicroTime {
	start := st.Release.Recheck.StartTime
	switch h := st.History; {
	case start == nil || !RollbackStartsPods(spec, st):
	case st.Release.Stage == v1alpha1.StageRollingBack:
		return nil
	case len(h) > 0 && h[0].Number == st.Release.Number && h[0].EndTime != nil:
		return micro(h[0].EndTime.Truncate(time.Second))
	}
	return start
}

// recheck records whether the stable version fails as the new one did.
func (d *draft) recheck() {
	r := d.st.Release.Recheck
	if r.StartTime = RecheckStart(&d.in.Rollout.Spec, d.st); r.StartTime == nil {
		return
	}
	until := d.in.Verdict.Delayed(r.StartTime.Add(gate.RecheckTime))
	if r.Outage != "" {
		until = r.StartTime.Add(gate.LongestOutage)
	}
	d.wake(until)
	stable := d.verdictOnStable(r.StartTime)
	switch outage, ended := gate.Outage(r, stable), gate.EndedOutage(r, stable, d.in.Now); {
	case !d.in.Now.Before(until), r.Outage != "" && d.stage == v1alpha1.StageIdle:
		d.edit().Release.Recheck = v1alpha1.RecheckStatus{}
	case r.Outage != "":
	case outage != "":
		d.recordOutage(outage, false)
		d.event(EventWarning, "SharedOutage", "Observe", fmt.Sprintf("Release %d is not to blame: the stable version fails as much (%s)", d.st.Release.Number, outage))
	case ended != "":
		d.recordOutage(ended, true)
		d.event(EventWarning, "SharedOutage", "Observe", fmt.Sprintf("Release %d may have met a short outage, and is repeated once: %s", d.st.Release.Number, ended))
	default:
		d.wake(d.in.Now.Add(recheckInterval))
	}
}

// recordOutage attributes the latest failure to an outage. isBrief is true if stable has not shown it.
func (d *draft) recordOutage(outage string, isBrief bool) {
	st := d.edit()
	st.Release.Recheck.Outage, st.Release.Recheck.Brief = words.Clip(outage, maxFinding), isBrief
	if h := st.History; len(h) > 0 && h[0].Number == st.Release.Number {
		st.History = slices.Clone(h)
		d.noteOutage(&st.History[0])
	}
}

// noteOutage marks a history entry if a shared outage ended its release.
func (o *observation) noteOutage(h *v1alpha1.HistoryEntry) {
	switch r := &o.st.Release.Recheck; {
	case r.Outage == "":
	case r.Brief:
		h.Outage, h.Brief, h.Message = true, true, words.Clip("this may have been a short outage: "+h.Message, maxMessage)
	default:
		h.Outage, h.Message = true, words.Clip("an outage hit both versions. The stable version had "+r.Outage, maxMessage)
	}
}

// isOutageOver reports whether the stable version has recovered from the outage that ended the release.
func (o *observation) isOutageOver() bool {
	return o.st.Release.Recheck.Outage != "" && gate.HasRecovered(o.verdictOnStable(RecheckStart(&o.in.Rollout.Spec, o.st)))
}

func (o *observation) describeSharedOutage() (r report) {
	summary := fmt.Sprintf("%s was rolled back, but stable %s fails as much", o.title(o.st.Canary.Revision), o.name(o.st.Stable.Revision))
	if o.st.Release.Recheck.Brief {
		summary = o.title(o.st.Canary.Revision) + " was rolled back, but may have met a short outage"
	}
	outage := strings.TrimSuffix(o.st.Release.Recheck.Outage, ".")
	r.Message = summary + ": " + outage
	r.leadWithCause(summary, outage)
	r.add("Weir releases the version once more when this outage is over")
	r.offer("To do that now, run " + words.Command("retry", o.reference()))
	return r
}
