// Package image names versions by their container images.
package image

import (
	"path"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Reference is a parsed image reference. The tag and digest may be empty.
type Reference struct{ Repository, Tag, Digest string }

// Parse splits an image reference. It does not validate it.
func Parse(reference string) Reference {
	var r Reference
	r.Repository, r.Digest, _ = strings.Cut(reference, "@")
	// A colon before the last slash starts the registry's port.
	if colon := strings.LastIndex(r.Repository, ":"); colon > strings.LastIndex(r.Repository, "/") {
		r.Repository, r.Tag = r.Repository[:colon], r.Repository[colon+1:]
	}
	return r
}

// shortDigest is the displayed length of a digest, including its algorithm.
const shortDigest = len("sha256:") + 12

// Version returns the image's tag, or else its short digest, or else "latest".
func (r Reference) Version() string {
	switch {
	case r.Tag != "":
		return r.Tag
	case r.Digest != "":
		return r.Digest[:min(len(r.Digest), shortDigest)]
	default:
		return "latest"
	}
}

// Names returns short names that tell two images apart: their tags, if the repository is the same.
// Both are empty if the images are unknown or mean the same.
func Names(images v1alpha1.Images) (stable, canary string) {
	from, to := Parse(images.Stable), Parse(images.Canary)
	if from.Repository != to.Repository {
		stable, canary = from.Repository+":"+from.Version(), to.Repository+":"+to.Version()
		if path.Base(stable) == path.Base(canary) {
			return stable, canary
		}
		return path.Base(stable), path.Base(canary)
	}
	if from.Version() != to.Version() {
		return from.Version(), to.Version()
	}
	if from.Digest == to.Digest {
		return "", ""
	}
	return from.byDigest(), to.byDigest() // The same tag was pushed twice.
}

func (r Reference) byDigest() string {
	if r.Digest != "" {
		r.Tag = ""
	}
	return r.Version()
}
