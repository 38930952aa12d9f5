package sets

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// The lengths that the API allows for changedFields and their paths.
const maxChangedFields, maxPath = 32, 128

// changedFields returns the fields in which two templates differ, other than labels and annotations that only inform.
func changedFields(from, to *corev1.PodTemplateSpec) []v1alpha1.ChangedField {
	before, after := fieldsOf(from), fieldsOf(to)

	var changed []v1alpha1.ChangedField
	for _, path := range slices.Sorted(maps.Keys(after)) {
		if before[path] != after[path] {
			changed = append(changed, v1alpha1.ChangedField{Path: path, Value: after[path]})
		}
	}
	for _, path := range slices.Sorted(maps.Keys(before)) {
		if after[path] == "" {
			changed = append(changed, v1alpha1.ChangedField{Path: path})
		}
	}

	// If there are too many, those that matter most must remain.
	slices.SortStableFunc(changed, func(a, b v1alpha1.ChangedField) int { return rank(a.Path) - rank(b.Path) })

	return changed[:min(len(changed), maxChangedFields)]
}

func rank(path string) int {
	switch {
	case strings.HasSuffix(path, ".image"):
		return 0
	case strings.Contains(path, ".env["), strings.HasPrefix(path, "metadata.annotations."):
		return 1
	default:
		return 2
	}
}

// fieldsOf maps the path of each field of a template to a hash of its value.
func fieldsOf(t *corev1.PodTemplateSpec) map[string]string {
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(template.WithoutInformational(template.WithoutRestartMarks(t)))
	if err != nil {
		return nil
	}

	fields := map[string]string{}
	addFields(fields, "", object)

	return fields
}

// addFields adds the fields of value. Items of a list are known by their names, so that their order does not count.
// A list without names is one field.
func addFields(fields map[string]string, path string, value any) {
	if object, ok := value.(map[string]any); ok {
		for _, key := range slices.Sorted(maps.Keys(object)) {
			isItemName := key == "name" && strings.HasSuffix(path, "]") && len(object) > 1
			if !isItemName {
				addFields(fields, words.Join(".", path, key), object[key])
			}
		}
		return
	}

	if list, ok := value.([]any); ok && !slices.ContainsFunc(list, func(item any) bool { return nameOf(item) == "" }) {
		for _, item := range list {
			addFields(fields, fmt.Sprintf("%s[%s]", path, nameOf(item)), item)
		}
		return
	}

	// Each region may pull the same image from its own registry.
	if image, ok := value.(string); ok && strings.HasSuffix(path, ".image") {
		value = image[strings.LastIndexByte(image, '/')+1:]
	}

	// A path can repeat, because names need not be unique and long paths are cut.
	path = words.Clip(path, maxPath)
	fields[path] = hashOf([]any{fields[path], value})
}

func nameOf(item any) string {
	object, _ := item.(map[string]any)
	name, _ := object["name"].(string)

	return name
}

// editedConfig returns the value of decide.Set.EditedConfig.
func editedConfig(from, to *corev1.PodTemplateSpec) []string {
	const maxNames = 8

	names := template.EditedConfig(from, to)

	return names[:min(len(names), maxNames)]
}
