package template

import (
	"maps"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

var (
	// hashSuffix matches the names that kustomize and checksums give to each version of an object.
	hashSuffix = regexp.MustCompile(`-([245-9bcdfghkmt]{10}|[0-9a-f]{8,})$`)
	// checksumAnnotation matches names such as checksum/config and example.com/secret-hash, but not commit-hash.
	checksumAnnotation = regexp.MustCompile(`(?i)checksum|(conf|secret).*(hash|sha(\d|$)|md5|digest)|(hash|sha\d*|md5|digest)(sum)?[-_./](conf|secret)`)
)

// The kinds of a [ConfigRef].
const (
	KindConfigMap = "ConfigMap"
	KindSecret    = "Secret"
)

// ConfigRef refers to a ConfigMap or Secret.
type ConfigRef struct {
	Kind, Name string
	// Optional reports whether the pod starts without the object.
	Optional bool
}

// ConfigRefs returns the references to ConfigMaps and Secrets in a pod's volumes and variables.
func ConfigRefs(pod *corev1.PodSpec) []ConfigRef {
	var refs []ConfigRef
	add := func(kind, name string, optional *bool) {
		refs = append(refs, ConfigRef{Kind: kind, Name: name, Optional: optional != nil && *optional})
	}
	for i := range pod.Volumes {
		switch v := &pod.Volumes[i]; {
		case v.ConfigMap != nil:
			add("ConfigMap", v.ConfigMap.Name, v.ConfigMap.Optional)
		case v.Secret != nil:
			add("Secret", v.Secret.SecretName, v.Secret.Optional)
		case v.Projected != nil:
			for _, source := range v.Projected.Sources {
				if source.ConfigMap != nil {
					add("ConfigMap", source.ConfigMap.Name, source.ConfigMap.Optional)
				} else if source.Secret != nil {
					add("Secret", source.Secret.Name, source.Secret.Optional)
				}
			}
		}
	}
	for _, c := range containers(pod) {
		for _, source := range c.EnvFrom {
			if source.ConfigMapRef != nil {
				add("ConfigMap", source.ConfigMapRef.Name, source.ConfigMapRef.Optional)
			} else if source.SecretRef != nil {
				add("Secret", source.SecretRef.Name, source.SecretRef.Optional)
			}
		}
		for _, env := range c.Env {
			switch source := env.ValueFrom; {
			case source == nil:
			case source.ConfigMapKeyRef != nil:
				add("ConfigMap", source.ConfigMapKeyRef.Name, source.ConfigMapKeyRef.Optional)
			case source.SecretKeyRef != nil:
				add("Secret", source.SecretKeyRef.Name, source.SecretKeyRef.Optional)
			}
		}
	}
	return refs
}

// configNames returns the kind and name of each of a pod's ConfigMaps and Secrets, sorted.
func configNames(pod *corev1.PodSpec) []string {
	var names []string
	for _, ref := range ConfigRefs(pod) {
		names = append(names, ref.Kind+" "+ref.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// UnversionedConfig returns the ConfigMaps and Secrets that a pod refers to by a name without a hash,
// such as "ConfigMap web". Holding the pod's template does not hold their content.
func UnversionedConfig(pod *corev1.PodSpec) []string {
	return slices.DeleteFunc(configNames(pod), hashSuffix.MatchString)
}

// SharedConfig returns the [UnversionedConfig] that both templates refer to. A nil template refers to none.
// It omits the ConfigMaps whose copies the pods of a use.
func SharedConfig(a, b *corev1.PodTemplateSpec) []string {
	if a == nil || b == nil {
		return nil
	}
	others := configNames(&b.Spec)
	for _, copied := range StampOf(a).Names {
		others = slices.DeleteFunc(others, func(name string) bool { return name == "ConfigMap "+copied })
	}
	return slices.DeleteFunc(UnversionedConfig(&a.Spec), func(name string) bool { return !slices.Contains(others, name) })
}

// EditedConfig returns [SharedConfig] if a checksum annotation differs, which is the sign of an edit in place.
func EditedConfig(a, b *corev1.PodTemplateSpec) []string {
	if a == nil || b == nil || !slices.ContainsFunc(differingKeys(a.Annotations, b.Annotations), checksumAnnotation.MatchString) {
		return nil
	}
	return SharedConfig(a, b)
}

// ConfigChecksum returns the key of the annotation that is the checksum of a ConfigMap, or "". The key must end
// like its name, as checksum/env does for web-env, or be about the configuration of a pod with no other ConfigMap.
func ConfigChecksum(t *corev1.PodTemplateSpec, name string) string {
	isOnly := !slices.ContainsFunc(ConfigRefs(&t.Spec), func(ref ConfigRef) bool {
		return ref.Kind == "ConfigMap" && ref.Name != name && !hashSuffix.MatchString(ref.Name)
	})
	for _, key := range slices.Sorted(maps.Keys(t.Annotations)) {
		if checksumAnnotation.MatchString(key) && isChecksumFor(key, name, isOnly) {
			return key
		}
	}
	return ""
}
