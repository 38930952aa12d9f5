package sets

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// The lengths that the API allows for a ReleaseChange.
const maxChange, maxChangeRef = 512, 256

// changeOf tells people how the template of a StatefulSet differs from its old pods.
func changeOf(set *appsv1.StatefulSet, pods []corev1.Pod) v1alpha1.ReleaseChange {
	change := v1alpha1.ReleaseChange{ChangeRef: words.Clip(set.Annotations[v1alpha1.ChangeRefAnnotation], maxChangeRef)}
	old := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Labels[appsv1.StatefulSetRevisionLabel] != set.Status.UpdateRevision })
	if old < 0 {
		return change
	}
	from, to := &pods[old].Spec, &set.Spec.Template.Spec
	declared := slices.Concat(to.Containers, to.InitContainers)
	// A sidecar that admission has injected would look as if the template removed it.
	running := slices.DeleteFunc(slices.Concat(from.Containers, from.InitContainers), func(c corev1.Container) bool {
		return !slices.ContainsFunc(declared, func(d corev1.Container) bool { return d.Name == c.Name })
	})
	change.Change = words.Clip(template.ImageChanges(&corev1.PodSpec{Containers: running}, to), maxChange)
	return change
}
