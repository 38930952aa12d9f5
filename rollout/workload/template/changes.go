package template

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/weir-dev/weir/rollout/words"
)

// restartAnnotation matches the annotations that restart pods, as set by kubectl, Argo CD, the Vault
// Secrets Operator, the 1Password operator and Stakater Reloader.
var restartAnnotation = regexp.MustCompile(`(?i)restarted-?at$|^operator\.1password\.io/last-restarted$|^reloader\.stakater\.com/last-reloaded-from$`)

// reloaderPrefix is the prefix of the environment variables that Reloader sets to restart pods.
const reloaderPrefix = "STAKATER_"

// WithoutRestartMarks returns a copy of a template without the annotations and variables that tools add
// to restart pods.
func WithoutRestartMarks(full *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t := full.DeepCopy()
	maps.DeleteFunc(t.Annotations, func(name, _ string) bool { return restartAnnotation.MatchString(name) })
	for _, list := range [][]corev1.Container{t.Spec.Containers, t.Spec.InitContainers} {
		for i := range list {
			list[i].Env = slices.DeleteFunc(list[i].Env, func(e corev1.EnvVar) bool { return strings.HasPrefix(e.Name, reloaderPrefix) })
		}
	}
	return t
}

// maxChanges is how many differences OtherChanges names.
const maxChanges = 5

// OtherChanges lists the differences between two templates that ImageChanges does not cover. It omits
// values, which may be secret. If only restart annotations or variables differ, it returns "a restart".
func OtherChanges(from, to *corev1.PodTemplateSpec) string {
	from, to = WithoutStamp(from), WithoutStamp(to) // See ContentChanges.
	before, after := WithoutRestartMarks(from), WithoutRestartMarks(to)
	delete(before.Labels, HashLabel)
	delete(after.Labels, HashLabel)
	if Equal(before, after) && !Equal(from, to) {
		return "a restart"
	}
	var others []string
	add := func(kind string, names []string, of string) {
		for _, name := range names {
			others = append(others, kind+" "+name+of)
		}
	}
	old := byName(containers(&before.Spec), func(c corev1.Container) string { return c.Name })
	for _, c := range containers(&after.Spec) {
		b, ok := old[c.Name]
		if !ok {
			continue
		}
		name := func(e corev1.EnvVar) string { return e.Name }
		variables := differingKeys(byName(b.Env, name), byName(c.Env, name))
		if b.Image = c.Image; len(variables) > 0 { // If only the order differs, report the env field below.
			b.Env = c.Env
		}
		add("variable", variables, " of "+c.Name)
		add("field", differingFields(b, c), " of "+c.Name)
	}
	name := func(v corev1.Volume) string { return v.Name }
	volumes := differingKeys(byName(before.Spec.Volumes, name), byName(after.Spec.Volumes, name))
	add("volume", volumes, "")
	// Report these lists as fields only if their order is the only difference.
	if len(others) > 0 || ImageChanges(&before.Spec, &after.Spec) != "" {
		before.Spec.Containers, before.Spec.InitContainers, before.Spec.Volumes = after.Spec.Containers, after.Spec.InitContainers, after.Spec.Volumes
	}
	before.Spec.DeprecatedServiceAccount = after.Spec.DeprecatedServiceAccount // It repeats serviceAccountName.
	add("field", differingFields(before.Spec, after.Spec), "")
	add("annotation", differingKeys(before.Annotations, after.Annotations), "")
	add("label", differingKeys(before.Labels, after.Labels), "")
	return words.List(others, maxChanges)
}

// byName returns the items of a list by their names.
func byName[T any](items []T, name func(T) string) map[string]T {
	named := make(map[string]T, len(items))
	for _, item := range items {
		named[name(item)] = item
	}
	return named
}

// differingKeys returns the keys that only one map has or whose values differ, sorted.
func differingKeys[T any](a, b map[string]T) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		left, inLeft := a[key]
		right, inRight := b[key]
		return inLeft && inRight && equality.Semantic.DeepEqual(left, right)
	})
}

// differingFields returns the JSON names of the fields in which two structs differ.
func differingFields[T any](a, b T) []string {
	var names []string
	left, right := reflect.ValueOf(a), reflect.ValueOf(b)
	for i := range left.NumField() {
		if !equality.Semantic.DeepEqual(left.Field(i).Interface(), right.Field(i).Interface()) {
			name, _, _ := strings.Cut(left.Type().Field(i).Tag.Get("json"), ",")
			names = append(names, name)
		}
	}
	return names
}
