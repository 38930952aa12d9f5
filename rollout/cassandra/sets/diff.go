package sets

import (
	"errors"
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// diffOf identifies how the template of a StatefulSet differs from its old pods. The time of a restart does not count.
func diffOf(set *appsv1.StatefulSet, pods []corev1.Pod) v1alpha1.TemplateChange {
	from, to := oldTemplate(set, pods), &set.Spec.Template
	if from == nil || template.Equal(from, to) {
		return v1alpha1.TemplateChange{}
	}
	before, beforeErr := runtime.DefaultUnstructuredConverter.ToUnstructured(template.WithoutRestartMarks(from))
	after, afterErr := runtime.DefaultUnstructuredConverter.ToUnstructured(template.WithoutRestartMarks(to))
	patch, err := strategicpatch.CreateTwoWayMergeMapPatch(before, after, corev1.PodTemplateSpec{})
	if errors.Join(beforeErr, afterErr, err) != nil { // A variable may be there twice.
		return v1alpha1.TemplateChange{}
	}
	return v1alpha1.TemplateChange{Fields: hashOf(prune(map[string]any(patch), false)), Values: hashOf(prune(map[string]any(patch), true))}
}

// prune returns a patch without its directives, which list what is unchanged. Unless keepsValues is true, it keeps only
// the images, and the names of the items of lists.
func prune(patch any, keepsValues bool) any {
	switch patch := patch.(type) {
	case map[string]any:
		fields := map[string]any{}
		for name, value := range patch {
			if !strings.HasPrefix(name, "$") {
				fields[name] = prune(value, keepsValues || name == "image")
			}
		}
		return fields
	case []any:
		var items []any
		for _, item := range patch {
			fields, _ := item.(map[string]any)
			items = append(items, fields["name"], prune(item, keepsValues))
		}
		return items
	}
	if !keepsValues {
		return nil
	}
	return patch
}

func hashOf(value any) string {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%#v", value) // It sorts maps.
	return strconv.FormatUint(h.Sum64(), 36)
}
