// Package configmaps implements spec.versionedConfigMaps. It makes immutable copies of the listed ConfigMaps and
// puts their hash into the pod template, so that new content is a new revision. An admission policy points the
// pods at the copies. See [template.Stamp].
package configmaps

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/rollout/workload/template"
)

// quietTime is how long to wait for the rest of a push.
const quietTime = 10 * time.Second

// input is everything that plan depends on.
type input struct {
	// template is the workload's. stable is nil if it is unknown.
	template, stable *corev1.PodTemplateSpec
	seen             template.Seen
	// sources is the stamp that the sources would get, and age is how long they have been unchanged.
	sources template.Stamp
	age     time.Duration
	// incomplete is true if the sources cannot be copied.
	incomplete bool
	// due is true if the template waits for its release to begin.
	due bool
	// rolledBack is true if the last release has ended without a promotion.
	rolledBack bool
	// hasEarlyEdit is true if an early source has changed, but the template has not.
	hasEarlyEdit bool
	// former is set if the template has changed to one that has run before, with other content of a Helm hook,
	// or of a source whose checksum it has. It is the stamp that it had then.
	former template.Stamp
}

// action is what to do with a template.
type action int

const (
	// keep leaves the stamp as it is.
	keep action = iota
	// wait leaves it until the sources have been unchanged for quietTime.
	wait
	// restamp gives the template the stamp of the sources.
	restamp
	// awaitPush leaves the stamp until the template changes.
	awaitPush
	// restore gives the template its former stamp.
	restore
)

// plan decides when to stamp. For keep and restore, it also returns the record that the workload should have.
func plan(in input) (action, template.Seen) {
	now := template.NewSeen(in.template, in.sources)
	switch {
	case in.former.Hash != "" && !in.isUndo():
		// A rollback skips the hooks, or has failed halfway, and so leaves the content of a later push. That counts as an edit.
		now = template.NewSeen(in.template, in.former)
		if now.Stamp == in.former.Hash {
			return keep, now
		}
		now.Stamp = in.former.Hash
		return restore, now
	case now == in.seen, now.Stamp == now.Sources:
		return keep, now
	case in.isUndo():
		// The sources still have the content that the user has just left, so only a later edit counts.
		if now.Names == in.seen.Names && !in.incomplete {
			now.Sources = in.seen.Sources
		}
		return keep, now
	case !in.incomplete && now.Sources == template.StampOf(in.stable).Hash && differOnlyInStamp(in.template, in.stable):
		return restamp, in.seen // A return to stable must not wait.
	case in.hasEarlyEdit && !in.incomplete:
		return awaitPush, in.seen
	case in.age < quietTime && (in.incomplete || isSeen(in.template, in.seen) && !in.due):
		return wait, in.seen
	default:
		return restamp, in.seen
	}
}

// isUndo reports whether a user has brought back an earlier template with its stamp. A tool that overwrites the
// template drops the stamp too, so one without a stamp must be the return from a release to the stable template.
func (in input) isUndo() bool {
	switch stamp := template.StampOf(in.template); {
	case in.seen == template.Seen{}, stamp.Hash == in.seen.Stamp:
		return false
	case stamp.Hash == "":
		return in.rolledBack && in.stable != nil && template.Equal(in.template, in.stable)
	default:
		return slices.Equal(stamp.Names, template.ListedConfigMaps(stamp.Names, &in.template.Spec))
	}
}

// isSeen reports whether seen records a template with its stamp, whatever has happened to the sources since.
func isSeen(t *corev1.PodTemplateSpec, seen template.Seen) bool {
	now := template.NewSeen(t, template.Stamp{})
	return now.Template == seen.Template && now.Stamp == seen.Stamp
}

// differOnlyInStamp reports whether t equals stable, which may be nil, apart from the stamp and restarts.
func differOnlyInStamp(t, stable *corev1.PodTemplateSpec) bool {
	return stable != nil && template.NewSeen(t, template.Stamp{}).Template == template.NewSeen(stable, template.Stamp{}).Template
}
