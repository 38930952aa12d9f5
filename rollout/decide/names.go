package decide

import (
	"cmp"
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/image"
)

// tag returns what tells the image of a revision from that of the other version, or "".
func (o *observation) tag(revision string) string {
	st := o.st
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
	case o.in.Target.Revision:
		if _, next := image.Names(o.templateImages()); o.holdsNewVersion() && (next != canary || st.Canary.Revision == "") {
			return next
		}
	}
	return ""
}

// name returns "v2" or "revision wb4x". title is for the start of a sentence.
func (o *observation) name(revision string) string {
	return cmp.Or(o.tag(revision), "revision "+revision)
}
func (o *observation) title(revision string) string {
	return cmp.Or(o.tag(revision), "Revision "+revision)
}

// releaseTitle returns the subject of a sentence about the release.
func (o *observation) releaseTitle() string {
	if tag := o.tag(o.st.Canary.Revision); tag != "" {
		return fmt.Sprintf("Release %d: %s", o.st.Release.Number, tag)
	}
	return fmt.Sprintf("Release %d of revision %s", o.st.Release.Number, o.st.Canary.Revision)
}

// holdsNewVersion reports whether the workload holds a template that is neither stable nor the canary.
func (o *observation) holdsNewVersion() bool {
	isNew := o.hasOtherTemplate() && o.in.Target.Revision != o.st.Canary.Revision
	return isNew && (o.held || o.st.Release.QueuedRevision != "")
}

// hasWaitingVersion reports whether the workload holds a template whose release has not begun.
func (d *description) hasWaitingVersion() bool {
	return d.next.Revision != "" || d.holdsNewVersion() && d.waiting.Reason != WaitRevert
}

// waitingImages returns status.wait.images.
func (d *description) waitingImages() v1alpha1.Images {
	if !d.hasWaitingVersion() {
		return v1alpha1.Images{}
	}
	return d.templateImages()
}

// templateImages returns the images of a waiting version. Only live reads show the templates.
func (o *observation) templateImages() v1alpha1.Images {
	if o.in.Fresh {
		return o.in.Target.Change.Images
	}
	return o.old.Wait.Images
}
