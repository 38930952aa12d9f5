package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// revertsWithin is the value of spec.expedite.revertsWithin if Config.Reverts is set.
const revertsWithin = 10 * time.Minute

// templateHistory is the release history of a template under the current Rollout.
type templateHistory struct {
	// replacedAt is when the template last stopped being stable. byRevert is true if a revert replaced it.
	replacedAt time.Time
	byRevert   bool
	// wasReverted is like byRevert, but also true for a revert that revertsWithin does not cover.
	wasReverted bool
	// byExpedited is true if an expedited release replaced it.
	byExpedited bool
	// previousIn is the release that has made it the previous version, or 0 if it is not.
	previousIn int64
	// excusedIn is the template's latest release whose failure was attributed to an outage.
	excusedIn int64
}

// declining returns the metrics of a version that fails while it has all traffic.
func declining() []evidence.Decline {
	return []evidence.Decline{{Metric: "errors", Message: "5 of 100 requests failed", Excess: 0.05, IsProven: true, IsFailure: true}}
}

// evaluateStable evaluates the stable version after a release, and reports whether the verdict changed. In
// the fault phase, outages start and end at random.
func (p *process) evaluateStable(ro *v1alpha1.Rollout) bool {
	env, release := p.env, &ro.Status.Release
	since := release.Recheck.StartTime
	if since == nil {
		since = release.Watch.StartTime
	}
	if since == nil || !env.cfg.Outages && env.cfg.Incidents == 0 {
		return false
	}
	v := gate.Verdict{Release: release.Number, Revision: ro.Status.Stable.Revision, StepStart: since.Time, Value: v1alpha1.VerdictNoFailure}
	v.IsFailing = env.isFailing(v.Revision)
	if v.IsFailing || env.hasOutage || env.cfg.Outages && !env.Calm && env.chance(2, 3) {
		v.Value, v.Declines = v1alpha1.VerdictFail, declining()
		env.incident.hasFailed[env.versionOf(v.Revision)] = true
	}
	if p.evaluated && p.evaluatedUID == ro.UID && p.verdict.Release == v.Release && p.verdict.StepStart.Equal(v.StepStart) && p.verdict.Value == v.Value {
		return false
	}
	p.verdict, p.evaluated, p.evaluatedUID = v, true, ro.UID
	p.Wake()
	env.log("%s: analysis of the stable version says %s", p.Term, v.Value)
	return true
}

// noteHistory tracks which template was replaced, and checks H33 if a failure is attributed to an outage.
func (env *environment) noteHistory(p *process, old, now *v1alpha1.RolloutStatus) {
	if from, to := env.coreOf(old.Stable.Revision), env.coreOf(now.Stable.Revision); old.Stable.Revision != "" && from != to {
		byRevert := old.Release.Revert && old.Release.Number == now.Release.Number
		until := int64(0)
		if now.Stable.Revision != "" && now.Workload.UID == old.Workload.UID {
			urgent := byRevert || p.policy.noStart && !env.ledger.histories[to].byExpedited && stageOf(old).UnderWay() && old.Release.Number == now.History[0].Number && env.isWayBack(to, old)
			if !urgent {
				until = now.History[0].Number
			}
			env.notePrevious(from, to, until, now.History[0].ExpeditedBy != "")
		}
		for _, h := range env.replacedHistories(from, to) {
			h.replacedAt, h.byRevert = env.Now, byRevert
			h.wasReverted = old.Release.IsRevert() && stageOf(old).UnderWay() && old.Release.Number == now.Release.Number
		}
	}
	if h := now.History; stageOf(old) == v1alpha1.StageAdopting && len(h) > 1 && h[1].Number == old.Release.Number && h[1].Result == v1alpha1.ResultPromoted {
		// One status update has promoted the canary and found it replaced.
		from, to := env.coreOf(old.Canary.Revision), env.coreOf(now.Stable.Revision)
		env.notePrevious(from, to, h[0].Number, false)
		for _, h := range env.replacedHistories(from, to) {
			h.replacedAt, h.byRevert, h.wasReverted = env.Now, false, false
		}
	}
	env.checkExcuse(p, old, now)
}

// replacedHistories returns the histories of the templates that stop being stable with from.
func (env *environment) replacedHistories(from, to template) (all []*templateHistory) {
	for i := range env.ledger.histories {
		if t := template(i); t == from || env.version(t) == env.version(from) && env.version(t) != env.version(to) {
			all = append(all, &env.ledger.histories[i])
		}
	}
	return all
}

// notePrevious records that from is the previous version. A change of labels leaves the one before it that right.
func (env *environment) notePrevious(from, to template, release int64, isExpedited bool) {
	for i := range env.ledger.histories {
		if template(i) == to || env.version(from) != env.version(to) {
			env.ledger.histories[i].previousIn = 0
		}
	}
	for _, h := range env.replacedHistories(from, to) {
		h.previousIn, h.byExpedited = release, isExpedited
	}
}

// checkExcuse checks H33 for a status update that attributes a failure to an outage. The same update may begin the next release.
func (env *environment) checkExcuse(p *process, old, now *v1alpha1.RolloutStatus) {
	r := &old.Release
	excuses := func(h v1alpha1.HistoryEntry) bool { return h.Number == r.Number && h.Outage }
	inHistory := slices.ContainsFunc(now.History, excuses) && !slices.ContainsFunc(old.History, excuses)
	if r.Recheck.Outage != "" || now.Release.Recheck.Outage == "" && !inHistory {
		return
	}
	if v := &p.decidedBy; v.Revision != old.Stable.Revision || !v.IsDeclining() {
		env.violate("H33", "release %d is excused, and the stable version was not shown to fail", r.Number)
	}
	template := env.versionOf(r.FailedRevision)
	if template == env.versionOf(old.Stable.Revision) { // Each restart or relabeling of stable is released like a new version.
		template = hashNamed(r.FailedRevision).template
	}
	const remembered = 10 // the length of status.history
	if in := env.ledger.histories[template].excusedIn; in > 0 && r.Number-in <= remembered {
		env.violate("H33", "release %d is excused, and so was release %d of the same version", r.Number, in)
	}
	env.ledger.histories[template].excusedIn = r.Number
}

// isExcused reports whether the template's last failure was attributed to an outage.
func (env *environment) isExcused(template template) bool {
	return env.ledger.histories[template].excusedIn == env.ledger.failed[template]
}

// checkRevert checks H32 for a release that starts as a revert.
func (env *environment) checkRevert(now *v1alpha1.RolloutStatus) {
	template := env.coreOf(now.Canary.Revision)
	switch was := env.ledger.histories[template]; {
	case !env.cfg.Reverts, was.replacedAt.IsZero(), env.Now.Sub(was.replacedAt) > revertsWithin+time.Minute:
		env.violate("H32", "release %d skips its steps, and %s was not stable lately", now.Release.Number, now.Canary.Revision)
	case was.wasReverted, env.ledger.failed[template] > 0:
		env.violate("H32", "release %d skips its steps, and %s was rolled back or reverted away", now.Release.Number, now.Canary.Revision)
	}
}
