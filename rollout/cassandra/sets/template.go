package sets

import (
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// versionTag matches images such as cassandra:5, cassandra:4.1.10-jammy and db:v5.0@sha256:0a.
var versionTag = regexp.MustCompile(`^[^@]*:v?([2-9])([.-][^/@]*)?(@.*)?$`)

// cassandraOf returns the named container, or else the first one.
func cassandraOf(pod *corev1.PodSpec, name string) *corev1.Container {
	if len(pod.Containers) == 0 {
		return &corev1.Container{}
	}
	return &pod.Containers[max(0, slices.IndexFunc(pod.Containers, func(c corev1.Container) bool { return c.Name == name }))]
}

// taggedMajor returns the major version in the tag of the Cassandra image, or 0 if it shows none.
func taggedMajor(c *corev1.Container) int32 {
	if match := versionTag.FindStringSubmatch(c.Image); match != nil {
		return int32(match[1][0] - '0')
	}
	return 0
}
