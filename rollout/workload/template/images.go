package template

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// ImageChanges lists the containers whose images differ, with their versions. It returns "" if there are none.
func ImageChanges(from, to *corev1.PodSpec) string {
	before, after := containers(from), containers(to)
	var changes []string
	for _, c := range after {
		i := slices.IndexFunc(before, func(b corev1.Container) bool { return b.Name == c.Name })
		switch {
		case i < 0:
			changes = append(changes, fmt.Sprintf("%s %s is new", c.Name, parseImage(c.Image).version()))
		case before[i].Image != c.Image:
			changes = append(changes, c.Name+" "+versionChange(parseImage(before[i].Image), parseImage(c.Image)))
		}
	}
	for _, c := range before {
		if !slices.ContainsFunc(after, func(a corev1.Container) bool { return a.Name == c.Name }) {
			changes = append(changes, c.Name+" is gone")
		}
	}
	return strings.Join(changes, ", ")
}

// containers returns a pod's containers and init containers.
func containers(spec *corev1.PodSpec) []corev1.Container {
	return slices.Concat(spec.Containers, spec.InitContainers)
}

// image is a parsed image reference. The tag and digest may be empty.
type image struct{ repository, tag, digest string }

func parseImage(reference string) image {
	var i image
	i.repository, i.digest, _ = strings.Cut(reference, "@")
	// A colon before the last slash starts the registry's port.
	if colon := strings.LastIndex(i.repository, ":"); colon > strings.LastIndex(i.repository, "/") {
		i.repository, i.tag = i.repository[:colon], i.repository[colon+1:]
	}
	return i
}

// shortDigest is the displayed length of a digest, including its algorithm.
const shortDigest = len("sha256:") + 12

// version returns the image's tag, or else its short digest, or else "latest".
func (i image) version() string {
	switch {
	case i.tag != "":
		return i.tag
	case i.digest != "":
		return i.digest[:min(len(i.digest), shortDigest)]
	default:
		return "latest"
	}
}

// versionChange describes an image change by the parts that differ.
func versionChange(from, to image) string {
	if from.repository != to.repository {
		return fmt.Sprintf("%s %s to %s %s", from.repository, from.version(), to.repository, to.version())
	}
	if from.version() == to.version() { // The same tag was pushed twice.
		from.tag, to.tag = "", ""
	}
	return from.version() + " to " + to.version()
}
