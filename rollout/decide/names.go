package decide

import (
	"cmp"
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/image"
)

// tag returns what tells the image of a revision from that of the other version, or "".
func (d *decider) tag(revision string) string {
	st := d.st
	stable, canary := image.Names(st.Release.Images)
	if st.Canary.Revision == "" { // The images are those of the last release.
		if h := st.History; len(h) > 0 && h[0].Revision == revision && !h[0].Bypassed {
			return canary
		}
		stable = ""
	}
	switch revision {
	case st.Canary.Revision:
		return canary
	case st.Stable.Revision:
		return stable
	case d.in.Target.Revision:
		if _, next := image.Names(d.waitingImages()); next != canary || st.Canary.Revision == "" {
			return next
		}
	}
	return ""
}

// name returns "v2" or "revision wb4x". title is for the start of a sentence.
func (d *decider) name(revision string) string  { return cmp.Or(d.tag(revision), "revision "+revision) }
func (d *decider) title(revision string) string { return cmp.Or(d.tag(revision), "Revision "+revision) }

// releaseTitle returns the subject of a sentence about the release.
func (d *decider) releaseTitle() string {
	if tag := d.tag(d.st.Canary.Revision); tag != "" {
		return fmt.Sprintf("Release %d: %s", d.st.Release.Number, tag)
	}
	return fmt.Sprintf("Release %d of revision %s", d.st.Release.Number, d.st.Canary.Revision)
}

// hasWaitingVersion reports whether the workload holds a template whose release has not begun.
func (d *decider) hasWaitingVersion() bool {
	revision, st := d.in.Target.Revision, d.st
	isNew := st.Stable.Revision != "" && revision != st.Stable.Revision && revision != st.Canary.Revision
	return d.next.Revision != "" || isNew && (d.held || st.Release.QueuedRevision != "") && d.waiting.Reason != WaitRevert
}

// waitingImages returns status.wait.images. Only live reads show the templates.
func (d *decider) waitingImages() v1alpha1.Images {
	switch {
	case !d.hasWaitingVersion():
		return v1alpha1.Images{}
	case d.in.Fresh:
		return d.in.Target.Change.Images
	default:
		return d.old.Wait.Images
	}
}
