package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// isFailure reports whether a rollback for the cause counts against the version.
func isFailure(cause v1alpha1.Cause) bool {
	return cause == v1alpha1.CauseFailed || cause == v1alpha1.CauseUserAbort || cause == v1alpha1.CauseDeadlineExceeded
}

// IsRolledBack reports whether a Rollout holds a revision because it has failed.
func IsRolledBack(status *v1alpha1.RolloutStatus, revision string) bool {
	r := &status.Release
	return r.Stage == v1alpha1.StageAborted || r.Stage == v1alpha1.StageRollingBack && isFailure(r.Cause) && revision == r.FailedRevision
}

// hasFailed reports whether the workload's template was rolled back, ignoring restart marks and informational labels.
func (o *observation) hasFailed() bool {
	failed, r := o.st.Release.FailedRevision, &o.st.Record
	return failed != "" && (o.isTarget(failed, r.Core, r.VersionHash) || o.isRelabeledFailure()) || o.pastFailure() != nil
}

// isTarget reports whether a revision or one of its hashes matches the workload's template. A hash that stable
// shares matches nothing.
func (o *observation) isTarget(revision, core, versionHash string) bool {
	t, version := &o.in.Target, cmp.Or(versionHash, core)
	sameCore := core != "" && core == t.Core && core != o.st.Record.StableCore
	sameVersion := version != "" && version == t.version() && version != o.stableVersion()
	return t.Revision == revision || sameCore || sameVersion
}

// isRelabeledFailure reports whether only informational labels have changed since the last release failed. That
// also holds a restart or a relabeling of stable.
func (o *observation) isRelabeledFailure() bool {
	t, last := &o.in.Target, &o.st.Record.Template
	if o.stage == v1alpha1.StageIdle || last.VersionHash != releaseVersion(&o.st.Record) || t.Revision == o.st.Stable.Revision {
		return false
	}
	return t.Core != "" && t.version() == last.VersionHash && t.RestartMarks == last.RestartMarks
}

// isFailedVariant reports whether the template that has just failed has changed, but is still the same version.
func (o *observation) isFailedVariant() bool {
	t, st := &o.in.Target, o.st
	isNew := !slices.Contains([]string{st.Release.FailedRevision, st.Stable.Revision, PendingRevision}, t.Revision)
	isKept := o.held && t.UID == st.Workload.UID
	isSame := t.Core == st.Record.Core || t.version() == releaseVersion(&st.Record)
	return isNew && isKept && isSame && o.hasFailed()
}

// onlyRelabeled says why a changed template counts as a failed version.
const onlyRelabeled = "labels or annotations that tools keep for their own records, such as helm.sh/chart"

// holdFailedVariant keeps such a template held.
func (d *draft) holdFailedVariant() {
	t, st := &d.in.Target, d.edit()
	st.Release.FailedRevision = t.Revision
	if d.recordGeneration(); t.Core != st.Record.Core {
		d.event(EventWarning, "StillFailed", "Hold", fmt.Sprintf("The template differs from that of failed release %d only in %s, so it stays held. %s releases it again",
			st.Release.Number, onlyRelabeled, words.Command("retry", d.reference())))
	}
}

// pastFailure returns the latest history entry of the workload's template if it is a rollback, or nil.
func (o *observation) pastFailure() *v1alpha1.HistoryEntry {
	if o.isTemplateRunning() {
		return nil // This release is a retry.
	}
	return lastFailure(o.st.History, func(h *v1alpha1.HistoryEntry) bool { return o.isTarget(h.Revision, h.Core, h.VersionHash) })
}

// HasFailed reports whether the latest release with the given core hash was rolled back.
func HasFailed(history []v1alpha1.HistoryEntry, core string) bool {
	return core != "" && lastFailure(history, func(h *v1alpha1.HistoryEntry) bool { return h.Core == core }) != nil
}

// lastFailure returns the latest history entry of a version if it is a rollback, or nil.
func lastFailure(history []v1alpha1.HistoryEntry, isOfVersion func(*v1alpha1.HistoryEntry) bool) *v1alpha1.HistoryEntry {
	for i := range history {
		h := &history[i]
		promotes := func(later v1alpha1.HistoryEntry) bool {
			return later.Result == v1alpha1.ResultPromoted && !later.Bypassed && versionOf(h).is(versionOf(&later))
		}
		switch {
		case !isOfVersion(h), h.Bypassed:
		case h.Result == v1alpha1.ResultPromoted, h.Result == v1alpha1.ResultSuperseded && !h.Held, h.Outage:
			return nil // Any earlier failure has been retried since.
		case slices.ContainsFunc(history[:i], promotes):
			return nil // It has passed with other informational labels.
		case isFailure(h.Cause), h.Cause == "", h.Held:
			return h
		}
	}
	return nil
}

// updateCores recomputes the core hashes of a release that an older version of Weir began.
func (d *draft) updateCores() {
	d.addVersionHashes()
	t, s := &d.in.Target, d.stable
	if d.st.Record.StableCore != "" || s == nil || t.Revision != cmp.Or(d.st.Release.FailedRevision, d.st.Canary.Revision) {
		return
	}
	if !d.in.Fresh {
		d.needLive = d.needLive || d.stage == v1alpha1.StageAborted // A restart may come before the next live read.
	} else if s.Core != "" {
		st := d.edit()
		st.Record.Core, st.Record.StableCore = t.Core, s.Core
	}
}

// holdFailed refuses to release a template that has failed before, and reports whether it did so.
func (d *decider) holdFailed() bool {
	const stillFailed = "it has failed before and was not started again"
	t, past := &d.in.Target, d.pastFailure()
	cause, message := v1alpha1.CauseFailed, ""
	switch {
	case past != nil && past.Refused:
		cause, message = past.Cause, past.Message
	case past != nil && past.Held:
		message = fmt.Sprintf("it looked harmful in release %d, and was not started again", past.Number)
	case past != nil:
		why := stillFailed
		if past.Revision != t.Revision && past.Core != t.Core {
			why += ", since it differs only in " + onlyRelabeled
		}
		cause, message = cmp.Or(past.Cause, cause), fmt.Sprintf("%s (release %d: %s)", why, past.Number, words.Clip(past.Message, maxMessage/2))
	case t.PausedBy == v1alpha1.PausedByRollback && d.st.Release.Number == 0:
		message = stillFailed + " (the workload is marked " + d.byKind(v1alpha1.PausedByAnnotation+"="+t.PausedBy, v1alpha1.RolledBackAnnotation+"="+t.Revision) + ")"
	default:
		return false
	}
	d.newRelease()
	r := &d.st.Release
	r.Cause, r.Message, r.FailedRevision = cause, message, t.Revision
	d.ensureFinalizer()
	d.recordEnd()
	d.st.History[0].Refused = true
	d.enterAborted()
	return true
}

// isDownAfterRollback reports whether the workload wants pods and no version has an available one.
func (o *observation) isDownAfterRollback() bool {
	return o.in.Target.Replicas > 0 && !slices.ContainsFunc(o.groups, (*podGroup).isUp)
}

// comparison returns the results of the metric that has failed the analysis, or "".
func (o *observation) comparison() string {
	metrics := o.st.Analysis.Metrics
	if o.verdict != nil && o.st != o.old { // The status is about to show it.
		metrics = o.verdict.Metrics
	}
	return words.Comparison(evidence.Decisive(metrics), o.st.Release.Images)
}

// analysisFailed precedes the statistics in status.release.message.
const analysisFailed = "the analysis failed: "

// withComparison returns a cause as the end of a sentence, after a comparison if there is one.
func withComparison(comparison, cause string) string {
	if comparison == "" {
		return ": " + cause
	}
	return ". " + comparison + "; " + cause
}

// describeEnd says why a release ends. The message begins with subject, and what is its predicate.
func (o *observation) describeEnd(subject, what string) (r report) {
	release, comparison := &o.st.Release, ""
	if release.Cause == v1alpha1.CauseFailed && !o.in.Rollout.Spec.Analysis.Reports() {
		comparison = o.comparison()
	}
	summary, cause := o.title(cmp.Or(o.st.Canary.Revision, release.FailedRevision))+" "+what, strings.TrimSuffix(release.Message, ".")
	r.Message = subject + " " + what + withComparison(comparison, release.Message)
	statistics, isAnalysis := strings.CutPrefix(release.Message, analysisFailed)
	if isAnalysis && comparison != "" {
		r.Message = subject + " " + what + ". " + comparison + ". Statistics for " + statistics
	}
	switch {
	case comparison != "":
		if summary += ". " + comparison; isAnalysis { // The views show the statistics with the evidence.
			if i := strings.LastIndex(cause, canaryHandled); i >= 0 {
				r.explain(cause[i:])
			}
			r.summary = summary
			return r
		}
	case release.Cause == v1alpha1.CauseDeadlineExceeded:
		summary += ": its pods were not ready in time"
	default:
		r.leadWithCause(summary, cause)
		return r
	}
	r.summary, r.details = summary, []string{"Cause: " + cause}
	return r
}

// describeRollback describes the state after a rollback and the user's options.
func (o *observation) describeRollback() report {
	if o.st.Release.Recheck.Outage != "" {
		return o.describeSharedOutage()
	}
	version, retry := o.title(cmp.Or(o.st.Canary.Revision, o.st.Release.FailedRevision)), words.Command("retry", o.reference())
	if o.keepsServing {
		r := o.describeEnd(version, "has failed")
		if o.in.Rollout.Spec.OnFailure == v1alpha1.FailureHold {
			r.add("The updated pods keep serving, because onFailure is Hold")
		} else {
			r.add("The pods of an earlier release keep serving")
		}
		r.Message += fmt.Sprintf("; push a fix, run %s to roll them back, or run %s", words.Command("abort", o.reference()), retry)
		return r
	}
	what, pods, serves := "was rolled back", "Its pods are gone, and stable ", " serves"
	switch h := o.st.History; {
	case o.lastServer() != nil:
		pods, serves = "Pods of "+o.name(o.lastServer().Hash)+" keep serving, because stable ", " has too few available pods"
	case len(h) > 0 && h[0].Refused:
		what, pods = "is held", "Stable "
	case o.keepsPods():
		pods = "Its pods are kept for debugging, without traffic, and stable "
	case o.stateful && o.canary.orEmpty().Pods > 0:
		pods = "It still has " + words.Count(o.canary.Pods, "pod") + ", and stable "
	}
	if !o.stable.isUp() {
		serves = " has no available pod"
	}
	r := o.describeEnd(version, what)
	r.add(pods + o.name(o.st.Stable.Revision) + serves)
	r.note(o.troubleText())
	if failed, tried := o.st.Release.FailedRevision, o.st.Canary.Revision; failed != "" && tried != "" && failed != tried {
		r.add("The template stays held, because it has changed only in restart marks, or in " + onlyRelabeled)
	}
	if o.st.Release.Recheck.Brief {
		r.add("The failure may have been a short outage, so Weir releases the version once more if stable does well")
	}
	if shared := o.st.Release.SharedConfig; shared != "" {
		r.add("The rollback has not restored " + shared + ": stable pods that start now get the new content")
	}
	revert, fix := "revert the template", "push a fix"
	switch tool := o.st.Workload.ManagedBy; {
	case tool.SyncsFromGit():
		revert = string(tool) + " manages the workload, so revert the change in Git"
	case tool == v1alpha1.ToolHelm:
		revert, fix = "run 'helm rollback'", "upgrade to a fix"
	default:
		retry = words.Command("abort", o.reference()+" --revert") + " or " + retry
	}
	r.Message += fmt.Sprintf("; %s, %s, or run %s", revert, fix, retry)
	return r
}

// canaryHandled begins the sentence that withHandled adds.
const canaryHandled = "The canary handled at least "

// withHandled adds to the reason for a rollback how much work the canary has done, because a queue does
// not deliver committed messages again. It adds nothing if Weir directs the traffic, or for a StatefulSet,
// whose analysis covers only one step.
func (o *observation) withHandled(reason string) string {
	if o.verdict == nil || o.verdict.Handled.Events == 0 || o.stateful || o.st.Traffic.Provider != v1alpha1.ProviderKubernetes {
		return reason
	}
	h := o.verdict.Handled
	events := "events"
	if h.Events == 1 {
		events = "event"
	}
	end := h.End.Add(time.Second - 1) // Formatting rounds down.
	return fmt.Sprintf("%s. "+canaryHandled+"%d %s between %s and %s, according to %s",
		strings.TrimSuffix(reason, "."), h.Events, events, h.Start.UTC().Format(time.RFC3339), end.UTC().Format(time.RFC3339), h.Series)
}
