package decide

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A restart mark is an annotation or a variable that a tool sets in the template to have the pods replaced.

// addsMark reports whether marks has a restart mark that none of the others has.
func addsMark(marks string, others ...string) bool {
	known := strings.Split(strings.Join(others, ","), ",")
	return marks != "" && slices.ContainsFunc(strings.Split(marks, ","), func(mark string) bool { return !slices.Contains(known, mark) })
}

func (d *decider) stableMarks() string {
	if d.stable == nil {
		return ""
	}
	return d.stable.RestartMarks
}

// lastTemplate returns the record of the template before the current one.
func (d *decider) lastTemplate() v1alpha1.TemplateRecord {
	last := d.st.Record.Template
	if last.Revision == "" {
		last.VersionHash, last.RestartMarks = d.stableVersion(), d.stableMarks()
	}
	return last
}

// hasNewMark reports whether the template asks for a restart that the one before it did not.
func (d *decider) hasNewMark() bool {
	t, last := &d.in.Target, d.lastTemplate()
	wasStable := func(h v1alpha1.HistoryEntry) bool {
		return h.Result == v1alpha1.ResultPromoted && (h.Revision == t.Revision || h.Replaced == t.Revision)
	}
	switch {
	case t.Revision == d.st.Stable.Revision:
		return false
	case t.version() == last.VersionHash:
		return addsMark(t.RestartMarks, last.RestartMarks)
	case t.Change.SharedConfig != "": // The push has edited the configuration for its own version.
		return false
	default: // An earlier version returns with the marks that it had.
		return addsMark(t.RestartMarks, last.RestartMarks, d.stableMarks()) && !slices.ContainsFunc(d.st.History, wasStable)
	}
}

// reloadLag is how long after a push Reloader may react to its ConfigMaps.
const reloadLag = 10 * time.Second

// addsOnlyReloads reports whether the template is of a new version that shares configuration with stable, and all of
// its marks that known lacks are Reloader's, for a ConfigMap.
func (d *decider) addsOnlyReloads(known string) bool {
	t := &d.in.Target
	isShared := !t.ConfigSharedSince.IsZero() && t.version() != d.stableVersion()
	return isShared && addsMark(t.RestartMarks, known) && !addsMark(t.RestartMarks, known, t.ConfigMapMarks)
}

// isReloadOfPush reports whether the template's new marks are Reloader's reaction to the push of its version. The
// content is then meant for that version, and not for the stable pods.
func (d *decider) isReloadOfPush() bool {
	last := d.lastTemplate()
	isJustPushed := d.in.Target.version() != last.VersionHash || d.in.Now.Before(d.lastPushAt().Add(reloadLag))
	return isJustPushed && d.addsOnlyReloads(last.RestartMarks)
}

// lastPushAt returns the time of the latest push that the status shows, or zero.
func (d *decider) lastPushAt() (at time.Time) {
	if start := d.st.Release.StartTime; start != nil {
		at = start.Time
	}
	for _, since := range []*metav1.Time{d.st.Record.ConfigSharedSince, d.st.Release.QueuedConfigSince} {
		if since != nil {
			at = latest(at, since.Add(configLead))
		}
	}
	return at
}

// isReloadBeforePush is like isReloadOfPush for the recorded restart, whose mark has overtaken the template.
func (d *decider) isReloadBeforePush() bool {
	return d.addsOnlyReloads(d.stableMarks()) && d.in.Target.ConfigSharedSince.Sub(d.st.Release.RestartAt.Time) < configLead
}

// isHandledBefore reports whether a template without a record was left by an older version of Weir, or by an earlier
// Rollout, or has lost its record to an outdated CRD.
func (d *decider) isHandledBefore() bool {
	t, st := &d.in.Target, d.st
	isReleased := t.Revision == st.Canary.Revision || t.Revision == st.Release.FailedRevision
	isObserved := (st.Release.Number == 0 || d.in.IsPruned) && t.Generation <= d.old.Workload.ObservedGeneration
	return st.Record.Template.Revision == "" && (isReleased || isObserved)
}

// isPlainRestart reports whether the template is of the stable version, and its release would wait for no other.
func (d *decider) isPlainRestart() bool {
	stable := d.stableVersion()
	isBehindOther := d.queued() != "" && releaseVersion(&d.st.Record) != stable
	return d.in.Target.version() == stable && !isBehindOther && !d.hasFailed()
}
