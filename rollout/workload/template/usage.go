package template

import (
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// usageAnnotation has the [Usage] of a cached object, which lacks its template. It is never written to the API server.
const usageAnnotation = "weir.dev/template-usage"

// trustBundle matches the names of ConfigMaps with CA certificates, which all versions must share.
var trustBundle = regexp.MustCompile(`(^|[-.])(ca|cas|cacerts?|cabundle|trust|trusted|truststore|root-certs?)($|[-.])`)

// numberSuffix matches a name that may end in a date instead of a hash.
var numberSuffix = regexp.MustCompile(`-\d+$`)

// Usage is what a pod template says about its ConfigMaps and Secrets.
type Usage struct {
	// Refs omits the ConfigMaps of the template's [Stamp], because the pods get their copies.
	Refs []ConfigRef `json:"refs,omitempty"`
	// Checksums has the annotations that are checksums of configuration.
	Checksums map[string]string `json:"checksums,omitempty"`
}

// UsageOf returns the usage of a template.
func UsageOf(t *corev1.PodTemplateSpec) Usage {
	refs := ConfigRefs(&t.Spec)
	for _, secret := range t.Spec.ImagePullSecrets {
		refs = append(refs, ConfigRef{Kind: KindSecret, Name: secret.Name})
	}

	var u Usage
	stamped := StampOf(t).Names
	for _, ref := range refs {
		isStamped := ref.Kind == KindConfigMap && slices.Contains(stamped, ref.Name)
		if ref.Name != "" && !isStamped && !slices.Contains(u.Refs, ref) {
			u.Refs = append(u.Refs, ref)
		}
	}
	if len(u.Refs) == 0 {
		return u
	}

	u.Checksums = maps.Clone(t.Annotations)
	maps.DeleteFunc(u.Checksums, func(key, _ string) bool { return !checksumAnnotation.MatchString(key) })

	return u
}

// UsageIn returns the usage of an object with the template t, which is empty if the object comes from the cache.
func UsageIn(obj metav1.Object, t *corev1.PodTemplateSpec) Usage {
	if len(t.Spec.Containers) > 0 {
		return UsageOf(t)
	}

	var u Usage
	if text, ok := obj.GetAnnotations()[usageAnnotation]; ok {
		_ = json.Unmarshal([]byte(text), &u) // NoteUsage has written it.
	}

	return u
}

// NoteUsage adds the usage of a template to an object for the cache.
func NoteUsage(slim metav1.Object, t *corev1.PodTemplateSpec) {
	u := UsageOf(t)
	if len(u.Refs) == 0 {
		return
	}

	text, _ := json.Marshal(u) // Strings always encode.
	annotations := slim.GetAnnotations()
	annotations[usageAnnotation] = string(text)
	slim.SetAnnotations(annotations)
}

// Names returns the sorted names of the objects of a kind.
func (u Usage) Names(kind string) []string {
	var names []string
	for _, ref := range u.Refs {
		if ref.Kind == kind {
			names = append(names, ref.Name)
		}
	}
	slices.Sort(names)

	return slices.Compact(names)
}

// Uses reports whether the pods refer to an object.
func (u Usage) Uses(kind, name string) bool {
	return u.Needs(kind, name) || slices.Contains(u.Refs, ConfigRef{Kind: kind, Name: name, Optional: true})
}

// Needs reports whether the pods cannot start without an object.
func (u Usage) Needs(kind, name string) bool {
	return slices.Contains(u.Refs, ConfigRef{Kind: kind, Name: name})
}

// Checksum returns a hash of all checksums, or "" if there are none.
func (u Usage) Checksum() string {
	if len(u.Checksums) == 0 {
		return ""
	}

	return shortHash(u.Checksums)
}

// ChangedChecksums returns the sorted keys of the checksums in which two templates differ.
func (u Usage) ChangedChecksums(other Usage) []string {
	return differingKeys(u.Checksums, other.Checksums)
}

// HasHashedName reports whether a name ends in a hash of the object's content.
func HasHashedName(name string) bool { return hashSuffix.MatchString(name) }

// IsTrustBundle reports whether a name is that of a ConfigMap with CA certificates.
func IsTrustBundle(name string) bool { return trustBundle.MatchString(name) }

// VersionConfigMaps returns the sorted names of the ConfigMaps that may belong to the version. A checksum does not
// say what it covers, so it brings in all but CA bundles.
func (u Usage) VersionConfigMaps() []string {
	return slices.DeleteFunc(u.Names(KindConfigMap), func(name string) bool {
		if IsTrustBundle(name) {
			return !HasHashedName(name) || numberSuffix.MatchString(name)
		}

		return !HasHashedName(name) && len(u.Checksums) == 0
	})
}

// Owns reports whether the names alone show that one of the [Usage.VersionConfigMaps] belongs to the version of the
// named workload. Of any other, only a push can show that, by changing it along with a checksum.
func (u Usage) Owns(workload, configMap string) bool {
	if HasHashedName(configMap) {
		return true
	}
	if !IsOfApp(workload, configMap) {
		return false
	}

	unhashed := slices.DeleteFunc(u.VersionConfigMaps(), HasHashedName)
	isMain := configMap == workload || len(unhashed) == 1
	for key := range u.Checksums {
		if isChecksumFor(key, configMap, isMain) {
			return true
		}
	}

	return false
}

// IsOfApp reports whether an object's name begins with the same word as that of a workload.
func IsOfApp(workload, name string) bool {
	app, _, _ := strings.Cut(workload, "-")
	return strings.HasPrefix(name+"-", app+"-")
}

// IsSecretChecksum reports whether the key of a checksum says that it covers a Secret.
func IsSecretChecksum(key string) bool { return strings.Contains(strings.ToLower(key), "secret") }

// isChecksumFor reports whether the key of a checksum ends like the name of a ConfigMap, as checksum/env does for
// web-env. For a pod's main ConfigMap, it is enough that the key is about configuration.
func isChecksumFor(key, name string, isMain bool) bool {
	lower := strings.ToLower(key)
	isOfConfig := strings.Contains(lower, "conf") && !IsSecretChecksum(key)

	return isMain && isOfConfig || strings.HasSuffix("-"+name, "-"+path.Base(lower))
}
