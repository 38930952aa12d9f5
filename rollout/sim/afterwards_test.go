package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// revertsWithin is spec.expedite.revertsWithin of the Rollouts that have it.
const revertsWithin = 10 * time.Minute

// past is what has become of a template under the current Rollout.
type past struct {
	// replacedAt is when another template last took its place as stable, and byRevert says that a
	// revert did.
	replacedAt time.Time
	byRevert   bool
	// excusedIn is the latest of its releases that an outage has ended.
	excusedIn int64
}

// declining are the metrics of a version that fails with no other one beside it.
func declining() []evidence.Decline {
	return []evidence.Decline{{Metric: "errors", Message: "5 of 100 requests failed", Excess: 0.05, IsProven: true, IsFailure: true}}
}

// lookAtStable lets the evaluator of a process look at the stable version after a release. In the
// storm, outages come and go.
func (p *process) lookAtStable(ro *v1alpha1.Rollout) bool {
	w, release := p.w, &ro.Status.Release
	since := release.Recheck.StartTime
	if since == nil {
		since = release.Watch.StartTime
	}
	if since == nil || !w.cfg.Outages {
		return false
	}
	v := gate.Verdict{Release: release.Number, Revision: ro.Status.Stable.Revision, StepStart: since.Time, Value: v1alpha1.VerdictNoFailure}
	if w.hasOutage || !w.Calm && w.chance(2, 3) {
		v.Value, v.Declines = v1alpha1.VerdictFail, declining()
	}
	if p.looked && p.lookedAt == ro.UID && p.verdict.Release == v.Release && p.verdict.StepStart.Equal(v.StepStart) && p.verdict.Value == v.Value {
		return false
	}
	p.verdict, p.looked, p.lookedAt = v, true, ro.UID
	p.Wake()
	w.log("%s: analysis of the stable version says %s", p.Term, v.Value)
	return true
}

// notePast remembers which template was replaced, and checks H33 for one that is excused.
func (w *World) notePast(p *process, old, now *v1alpha1.RolloutStatus) {
	if old.Stable.Revision != "" && hashNamed(now.Stable.Revision).template != hashNamed(old.Stable.Revision).template {
		was := &w.ledger.pasts[hashNamed(old.Stable.Revision).template]
		was.replacedAt, was.byRevert = w.Now, old.Release.Revert && old.Release.Number == now.Release.Number
	}
	if old.Release.Recheck.Outage != "" || now.Release.Recheck.Outage == "" {
		return
	}
	if v := &p.decidedBy; v.Revision != old.Stable.Revision || !v.IsDeclining() {
		w.violate("H33", "release %d is excused, and the stable version was not shown to fail", now.Release.Number)
	}
	template := hashNamed(now.Release.FailedRevision).template
	const remembered = 10 // The history has no more.
	if in := w.ledger.pasts[template].excusedIn; in > 0 && now.Release.Number-in <= remembered {
		w.violate("H33", "release %d is excused, and so was release %d of the same version", now.Release.Number, in)
	}
	w.ledger.pasts[template].excusedIn = now.Release.Number
}

// isExcused reports whether an outage has ended the release in which a template last failed.
func (w *World) isExcused(template template) bool {
	return w.ledger.pasts[template].excusedIn == w.ledger.failed[template]
}

// checkRevert checks H32 for a release that starts as a revert.
func (w *World) checkRevert(now *v1alpha1.RolloutStatus) {
	template := hashNamed(now.Canary.Revision).template
	switch was := w.ledger.pasts[template]; {
	case !w.cfg.Reverts, was.replacedAt.IsZero(), w.Now.Sub(was.replacedAt) > revertsWithin+time.Minute:
		w.violate("H32", "release %d skips its steps, and %s was not stable lately", now.Release.Number, now.Canary.Revision)
	case was.byRevert, w.ledger.failed[template] > 0:
		w.violate("H32", "release %d skips its steps, and %s was rolled back or reverted away", now.Release.Number, now.Canary.Revision)
	}
}
