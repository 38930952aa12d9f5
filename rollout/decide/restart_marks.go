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

// lastTemplate returns the record of the template before the current one.
func (o *observation) lastTemplate() v1alpha1.TemplateRecord {
	last := o.st.Record.Template
	if last.Revision == "" {
		last.VersionHash, last.RestartMarks = o.stableVersion(), o.stable.orEmpty().RestartMarks
	}
	return last
}

// hasNewMark reports whether the template asks for a restart that the one before it did not.
func (o *observation) hasNewMark() bool {
	t, last := &o.in.Target, o.lastTemplate()
	wasStable := func(h v1alpha1.HistoryEntry) bool {
		return h.Result == v1alpha1.ResultPromoted && (h.Revision == t.Revision || h.Replaced == t.Revision)
	}
	switch {
	case t.Revision == o.st.Stable.Revision:
		return false
	case t.version() == last.VersionHash:
		return addsMark(t.RestartMarks, last.RestartMarks)
	case t.Change.SharedConfig != "": // The push has edited the configuration for its own version.
		return false
	default: // An earlier version returns with the marks that it had.
		return addsMark(t.RestartMarks, last.RestartMarks, o.stable.orEmpty().RestartMarks) && !slices.ContainsFunc(o.st.History, wasStable)
	}
}

// reloadLag is how long after a push Reloader may react to its ConfigMaps.
const reloadLag = 10 * time.Second

// addsOnlyReloads reports whether the template is of a new version that shares configuration with stable, and all of
// its marks that known lacks are Reloader's, for a ConfigMap.
func (o *observation) addsOnlyReloads(known string) bool {
	t := &o.in.Target
	isShared := !t.ConfigSharedSince.IsZero() && t.version() != o.stableVersion()
	return isShared && addsMark(t.RestartMarks, known) && !addsMark(t.RestartMarks, known, t.ConfigMapMarks)
}

// isReloadOfPush reports whether the template's new marks are Reloader's reaction to the push of its version. The
// content is then meant for that version, and not for the stable pods.
func (o *observation) isReloadOfPush() bool {
	last := o.lastTemplate()
	isJustPushed := o.in.Target.version() != last.VersionHash || o.in.Now.Before(o.lastPushAt().Add(reloadLag))
	return isJustPushed && o.addsOnlyReloads(last.RestartMarks)
}

// lastPushAt returns the time of the latest push that the status shows, or zero.
func (o *observation) lastPushAt() (at time.Time) {
	if start := o.st.Release.StartTime; start != nil {
		at = start.Time
	}
	for _, since := range []*metav1.Time{o.st.Record.ConfigSharedSince, o.st.Release.QueuedConfigSince} {
		if since != nil {
			at = latest(at, since.Add(configLead))
		}
	}
	return at
}

// isReloadBeforePush is like isReloadOfPush for the recorded restart, whose mark has overtaken the template.
func (o *observation) isReloadBeforePush() bool {
	return o.addsOnlyReloads(o.stable.orEmpty().RestartMarks) && o.in.Target.ConfigSharedSince.Sub(o.st.Release.RestartAt.Time) < configLead
}

// isHandledBefore reports whether a template without a record was left by an older version of Weir, or by an earlier
// Rollout, or has lost its record to an outdated CRD.
func (o *observation) isHandledBefore() bool {
	t, st := &o.in.Target, o.st
	isReleased := t.Revision == st.Canary.Revision || t.Revision == st.Release.FailedRevision
	isObserved := (st.Release.Number == 0 || o.in.IsPruned) && t.Generation <= o.old.Workload.ObservedGeneration
	return st.Record.Template.Revision == "" && (isReleased || isObserved)
}

// isPlainRestart reports whether the template is of the stable version, and its release would wait for no other.
func (o *observation) isPlainRestart() bool {
	stable := o.stableVersion()
	isBehindOther := o.queued() != "" && releaseVersion(&o.st.Record) != stable
	return o.in.Target.version() == stable && !isBehindOther && !o.hasFailed()
}
