package sets

import (
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

var (
	// versionTag matches images such as cassandra:5, cassandra:4.1.10-jammy and db:v5.0@sha256:0a.
	versionTag = regexp.MustCompile(`^[^@]*:v?([2-9])([.-][^/@]*)?(@.*)?$`)
	// hashSuffix matches the names that kustomize and checksums give to each version of an object.
	hashSuffix = regexp.MustCompile(`-([245-9bcdfghkmt]{10}|[0-9a-f]{8,})$`)
)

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

// unheld lists the ConfigMaps and Secrets that a template refers to by a constant name. Holding
// the template does not hold their content.
func unheld(pod *corev1.PodSpec) []string {
	var names []string
	add := func(kind, name string) {
		if !hashSuffix.MatchString(name) {
			names = append(names, kind+" "+name)
		}
	}
	for i := range pod.Volumes {
		switch v := &pod.Volumes[i]; {
		case v.ConfigMap != nil:
			add("ConfigMap", v.ConfigMap.Name)
		case v.Secret != nil:
			add("Secret", v.Secret.SecretName)
		case v.Projected != nil:
			for _, source := range v.Projected.Sources {
				if source.ConfigMap != nil {
					add("ConfigMap", source.ConfigMap.Name)
				} else if source.Secret != nil {
					add("Secret", source.Secret.Name)
				}
			}
		}
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, source := range c.EnvFrom {
			if source.ConfigMapRef != nil {
				add("ConfigMap", source.ConfigMapRef.Name)
			} else if source.SecretRef != nil {
				add("Secret", source.SecretRef.Name)
			}
		}
		for _, env := range c.Env {
			switch source := env.ValueFrom; {
			case source == nil:
			case source.ConfigMapKeyRef != nil:
				add("ConfigMap", source.ConfigMapKeyRef.Name)
			case source.SecretKeyRef != nil:
				add("Secret", source.SecretKeyRef.Name)
			}
		}
	}
	return names
}
