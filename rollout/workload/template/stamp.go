package template

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Stamp is the label and the annotation that point the pods of a template at copies of its ConfigMaps. The zero
// value means that they use the originals, which are called sources.
type Stamp struct {
	// Hash is the [Content.Hash] of the copies.
	Hash string
	// Names are the names of the sources.
	Names []string
}

// StampOf returns the stamp of a template, which may be nil.
func StampOf(t *corev1.PodTemplateSpec) Stamp {
	if t == nil || t.Labels[v1alpha1.ConfigLabel] == "" {
		return Stamp{}
	}
	names := strings.FieldsFunc(t.Annotations[v1alpha1.ConfigMapsAnnotation], func(r rune) bool { return r == ',' })
	return Stamp{Hash: t.Labels[v1alpha1.ConfigLabel], Names: names}
}

// CopyName returns the name of the copy of a source.
func (s Stamp) CopyName(source string) string { return source + "-" + s.Hash }

// SetStamp replaces the stamp of a template. The zero Stamp removes it.
func SetStamp(t *corev1.PodTemplateSpec, s Stamp) {
	delete(t.Labels, v1alpha1.ConfigLabel)
	delete(t.Annotations, v1alpha1.ConfigMapsAnnotation)
	if s.Hash != "" {
		metav1.SetMetaDataLabel(&t.ObjectMeta, v1alpha1.ConfigLabel, s.Hash)
		metav1.SetMetaDataAnnotation(&t.ObjectMeta, v1alpha1.ConfigMapsAnnotation, strings.Join(s.Names, ","))
	}
}

// WithoutStamp returns a copy of a template without its stamp.
func WithoutStamp(full *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t := full.DeepCopy()
	SetStamp(t, Stamp{})
	return t
}

// Seen is the value of the label weir.dev/config-seen: the hashes of what Weir last acted on.
type Seen struct {
	// Sources covers the content of the sources, and Names only their names.
	Sources, Names string
	// Template covers the template without its stamp and restart annotations.
	Template string
	// Stamp differs from Sources after a return to an earlier version.
	Stamp string
}

// noHash stands for an empty hash, because a label value cannot begin or end with a dot.
const noHash = "none"

// NewSeen returns the record for a template and the stamp that its sources would get.
func NewSeen(t *corev1.PodTemplateSpec, sources Stamp) Seen {
	rest := WithoutRestartMarks(t)
	SetStamp(rest, Stamp{})
	delete(rest.Labels, HashLabel)
	return Seen{Sources: sources.Hash, Names: shortHash(strings.Join(sources.Names, ",")), Template: shortHash(rest), Stamp: StampOf(t).Hash}
}

// SeenOf returns the record on a workload, or the zero value if it has no valid one.
func SeenOf(workload metav1.Object) Seen {
	parts := strings.Split(strings.ReplaceAll(workload.GetLabels()[v1alpha1.ConfigSeenLabel], noHash, ""), ".")
	if len(parts) != 4 {
		return Seen{}
	}
	return Seen{Sources: parts[0], Names: parts[1], Template: parts[2], Stamp: parts[3]}
}

// String returns the label's value.
func (s Seen) String() string {
	return strings.Join([]string{cmp.Or(s.Sources, noHash), s.Names, s.Template, cmp.Or(s.Stamp, noHash)}, ".")
}

// hashLength is the number of hex digits in a stamp.
const hashLength = 10

func shortHash(v any) string {
	h := sha256.New()
	_ = json.NewEncoder(h).Encode(v) // Strings, bytes and API types always encode.
	return hex.EncodeToString(h.Sum(nil))[:hashLength]
}

// IsListed reports whether an entry of spec.versionedConfigMaps matches a name.
func IsListed(entries []string, name string) bool {
	return slices.ContainsFunc(entries, func(entry string) bool {
		prefix, isPattern := strings.CutSuffix(entry, "*")
		return entry == name || isPattern && strings.HasPrefix(name, prefix)
	})
}

// ListedConfigMaps returns the sorted names of a pod's ConfigMaps that the entries match.
func ListedConfigMaps(entries []string, pod *corev1.PodSpec) []string {
	var names []string
	for _, ref := range ConfigRefs(pod) {
		if ref.Kind == "ConfigMap" && IsListed(entries, ref.Name) {
			names = append(names, ref.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// LostCopies returns the ConfigMaps of which the template from uses copies, and which the template to reads directly.
func LostCopies(from, to *corev1.PodTemplateSpec) []string {
	return slices.DeleteFunc(StampOf(from).Names, func(name string) bool {
		return slices.Contains(StampOf(to).Names, name) || len(ListedConfigMaps([]string{name}, &to.Spec)) == 0
	})
}

// The reasons to refuse spec.versionedConfigMaps.
const (
	VersioningIsOff = "spec.versionedConfigMaps is turned off in this installation of Weir: set the chart's value versionedConfigMaps.enabled to true, or remove the field"

	VersioningNeedsPolicies = "spec.versionedConfigMaps needs MutatingAdmissionPolicy (Kubernetes 1.36), and Weir runs without it: remove the field, " +
		"put a hash of the content in the ConfigMap's name, and keep the old ones, for example with the annotation helm.sh/resource-policy: keep"
)
