package topology

import (
	"maps"
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// unstableLabel matches the keys of labels that an upgrade changes, or that the next rack would not share.
var unstableLabel = regexp.MustCompile(`(?i)^weir\.dev/|(^|[-_./])(chart|version|revision|hash|sha|commit|checksum|heritage|managed-by|rack|zone|az)($|[-_.])`)

// selectorFor returns labels that tell the StatefulSets of dc from all others in the namespace, or nil.
// It prefers the labels that also select their pods, because those cannot change.
func selectorFor(dc *Datacenter, all []appsv1.StatefulSet) map[string]string {
	if len(dc.Sets) == 0 {
		return map[string]string{datacenterLabel: dc.Object}
	}
	shared := intersect(maps.Clone(dc.Sets[0].Labels), dc.Sets, func(set *appsv1.StatefulSet) map[string]string { return set.Labels })
	maps.DeleteFunc(shared, func(key, _ string) bool { return unstableLabel.MatchString(key) })
	operators := maps.Clone(shared)
	maps.DeleteFunc(operators, func(key, _ string) bool { return key != datacenterLabel })
	for _, selector := range []map[string]string{operators, intersect(maps.Clone(shared), dc.Sets, podSelector), shared} {
		if len(selector) > 0 && !slices.ContainsFunc(all, func(set appsv1.StatefulSet) bool {
			return !dc.has(set.Name) && labels.ValidatedSetSelector(selector).Matches(labels.Set(set.Labels))
		}) {
			return selector
		}
	}
	return nil
}

// PodLabels returns the labels by which all StatefulSets of dc select their pods. dc must have some.
func (dc *Datacenter) PodLabels() map[string]string {
	return intersect(maps.Clone(podSelector(dc.Sets[0])), dc.Sets, podSelector)
}

func podSelector(set *appsv1.StatefulSet) map[string]string {
	if set.Spec.Selector == nil {
		return nil
	}
	return set.Spec.Selector.MatchLabels
}

// intersect removes from shared each label that one of the sets lacks, and returns it.
func intersect(shared map[string]string, sets []*appsv1.StatefulSet, labelsOf func(*appsv1.StatefulSet) map[string]string) map[string]string {
	for _, set := range sets {
		maps.DeleteFunc(shared, func(key, value string) bool {
			own, ok := labelsOf(set)[key]
			return !ok || own != value
		})
	}
	return shared
}
