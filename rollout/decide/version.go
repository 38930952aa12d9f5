package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Templates are of the same version if they differ only in restart marks, and in informational labels and
// annotations. Without the latter, the core hash identifies the version.

// versionKind is what the version of the workload's template is to the Rollout.
type versionKind int

const (
	versionNew      versionKind = iota
	versionStable               // It serves between releases.
	versionRunning              // Its release is in progress.
	versionHeld                 // Its release is in progress, and was held because it looked harmful.
	versionPrevious             // It was stable, and was not left by going back. It may also have failed since.
	versionFailed               // It was rolled back, or was held when its release ended.
)

// templateKind classifies the workload's template. On cached reads, it knows only the recorded revisions.
func (o *observation) templateKind() versionKind {
	t := &o.in.Target
	isStable := t.Core != "" && t.version() == o.stableVersion()
	// A person's decision does not end the hold for this purpose, unless the release could then not finish.
	staysHeld := o.harm() != nil || o.hasBeenHeld() && !o.rolls
	mayBeFix := isStable && t.RestartMarks != o.st.Record.Template.RestartMarks // One restart may repair another.
	switch {
	case t.Revision == o.st.Stable.Revision:
		return versionStable
	case o.isTemplateRunning() && staysHeld && !mayBeFix:
		return versionHeld
	case o.isTemplateRunning():
		return versionRunning
	case isStable:
		return versionStable
	case o.templateVersion().goesBack(o.st.History):
		return versionPrevious
	case o.hasFailed():
		return versionFailed
	default:
		return versionNew
	}
}

// isTemplateRunning reports whether the workload's template has the version of the release in progress.
func (o *observation) isTemplateRunning() bool {
	t := &o.in.Target
	return o.stage.UnderWay() && (t.Revision == o.st.Canary.Revision || t.Core != "" && t.version() == releaseVersion(&o.st.Record))
}

// version identifies the version of the template. It is empty for cached reads.
func (t *Target) version() string { return cmp.Or(t.VersionHash, t.Core) }

// releaseVersion identifies the version of the latest release.
func releaseVersion(r *v1alpha1.Record) string { return cmp.Or(r.VersionHash, r.Core) }

// stableVersion identifies the stable version.
func (o *observation) stableVersion() string {
	s := o.stable.orEmpty()
	return cmp.Or(s.VersionHash, s.Core, o.st.Record.StableCore)
}

// addVersionHashes completes the records of a release that an older version of Weir began, while its template
// can still be read.
func (d *draft) addVersionHashes() {
	core, hash := d.st.Record.Core, ""
	switch c := d.canary.orEmpty(); core {
	case d.in.Target.Core:
		hash = d.in.Target.VersionHash
	case c.Core:
		hash = c.VersionHash
	}
	if core == "" || hash == "" || d.st.Record.VersionHash != "" {
		return
	}
	st := d.edit()
	if st.Record.VersionHash = hash; hash == d.stableVersion() {
		return // See addHistory.
	}
	st.History = slices.Clone(st.History)
	for i := range st.History {
		if h := &st.History[i]; h.Core == core {
			h.VersionHash = hash
		}
	}
}

// isTemplateRead reports whether the input has the hashes of a template that can be compared with stable.
func (o *observation) isTemplateRead() bool {
	t := &o.in.Target
	return t.Core != "" && t.UID == o.st.Workload.UID && o.st.Stable.Revision != ""
}

// hasUnreadTemplate reports whether the caches show a held template that no live read has been recorded for. Until the
// workload's controller has seen it, no release can begin, and the read would have to be repeated.
func (o *observation) hasUnreadTemplate() bool {
	st := o.st
	known := []string{st.Stable.Revision, st.Record.Template.Revision, st.Release.QueuedRevision, st.Next.Revision}
	if o.stage.UnderWay() { // Otherwise, an older version of Weir may have left the template.
		// A template that returns to the canary may bring a restart mark that the recorded one lacks.
		known = append(known, cmp.Or(st.Record.Template.Revision, st.Canary.Revision), st.Release.FailedRevision)
	}
	return !o.in.Fresh && o.held && o.observed && !slices.Contains(known, o.in.Target.Revision)
}

// recordTemplate records the workload's template so that the next one can be compared with it. It does so only if the
// status changes anyway, or if the template has returned to the canary.
// If the caches show another template and nothing else is to do, it asks for live reads.
func (d *draft) recordTemplate() {
	last, canary := d.st.Record.Template.Revision, d.st.Canary.Revision
	if d.stage.UnderWay() && d.isTemplateRead() && d.in.Target.Revision == canary && cmp.Or(last, canary) != canary {
		d.edit() // Otherwise, hasUnreadTemplate would ask for a live read on every pass.
	}
	t, st := &d.in.Target, d.st
	switch {
	case st == d.old:
		d.prefersLive = d.prefersLive || d.hasUnreadTemplate() || d.hasNewRequest()
	case !d.isTemplateRead():
	case t.Revision == st.Stable.Revision:
		st.Record.Template = v1alpha1.TemplateRecord{}
	case t.Revision != st.Canary.Revision && d.isPlainRestart(): // Its marks count as new until its release begins.
	default:
		st.Record.Template = v1alpha1.TemplateRecord{Revision: t.Revision, VersionHash: t.version(), RestartMarks: t.RestartMarks}
	}
}
