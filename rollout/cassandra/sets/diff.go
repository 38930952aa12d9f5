package sets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// readStable returns the stable template of a StatefulSet if the status does not have its newest one yet, and otherwise nil.
func (c *cluster) readStable(ctx context.Context, set *appsv1.StatefulSet, known *v1alpha1.StatefulSetStatus) *corev1.PodTemplateSpec {
	known = cmp.Or(known, &v1alpha1.StatefulSetStatus{})
	stable := cmp.Or(known.From, known.Revision, set.Status.CurrentRevision)
	if slices.Contains([]string{"", known.Revision, stable}, set.Status.UpdateRevision) {
		return nil
	}
	t, _ := c.readTemplate(ctx, set.Namespace, stable) // The caller can do without it.
	return t
}

// changedContainers returns the names of the containers that are new, differ, or mount a volume that differs.
func changedContainers(from, to *corev1.PodSpec) (names []string) {
	isChanged := func(mount corev1.VolumeMount) bool {
		return slices.ContainsFunc(to.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name && !containsEqual(from.Volumes, v) })
	}
	for _, c := range slices.Concat(to.InitContainers, to.Containers) {
		if !containsEqual(slices.Concat(from.InitContainers, from.Containers), c) || slices.ContainsFunc(c.VolumeMounts, isChanged) {
			names = append(names, c.Name)
		}
	}
	return names
}

func containsEqual[T any](list []T, item T) bool {
	return slices.ContainsFunc(list, func(other T) bool { return equality.Semantic.DeepEqual(other, item) })
}

// diffOf identifies how two templates differ. The time of a restart does not count.
func diffOf(from, to *corev1.PodTemplateSpec) v1alpha1.TemplateChange {
	before, beforeErr := runtime.DefaultUnstructuredConverter.ToUnstructured(template.WithoutRestartMarks(from))
	after, afterErr := runtime.DefaultUnstructuredConverter.ToUnstructured(template.WithoutRestartMarks(to))
	patch, err := strategicpatch.CreateTwoWayMergeMapPatch(before, after, corev1.PodTemplateSpec{})
	if errors.Join(beforeErr, afterErr, err) != nil { // A variable may be there twice.
		return v1alpha1.TemplateChange{}
	}
	if len(patch) == 0 {
		return decide.Restart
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
			if !strings.HasPrefix(name, "$setElementOrder/") && name != "$retainKeys" {
				fields[name] = prune(value, keepsValues || name == "image" || name == "$patch")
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
