package sets

import (
	"cmp"
	"context"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// The lengths that the API allows for a ReleaseChange.
const maxChange, maxChangeRef = 512, 256

// isArriving reports whether the template of set is new, or the release still waits to enter a datacenter.
// That is when a release records the change of a push.
func isArriving(release *v1alpha1.CassandraReleaseStatus, known *v1alpha1.StatefulSetStatus, set *appsv1.StatefulSet) bool {
	return known == nil || known.Revision != set.Status.UpdateRevision || release.Stage == v1alpha1.StageProgressing && release.StepIndex < 0
}

// readChange describes how the template of a StatefulSet differs from its old pods. A pod shows only a part of its
// template. If whole is true, readChange spends a request on the rest.
func (c *cluster) readChange(ctx context.Context, set *appsv1.StatefulSet, pods []corev1.Pod, whole bool) v1alpha1.ReleaseChange {
	change := v1alpha1.ReleaseChange{ChangeRef: words.Clip(set.Annotations[v1alpha1.ChangeRefAnnotation], maxChangeRef)}
	old := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Labels[appsv1.StatefulSetRevisionLabel] != set.Status.UpdateRevision })
	if old < 0 {
		return change
	}
	to := &set.Spec.Template
	from := templateOf(&pods[old], to)
	if whole {
		stored, _ := c.readTemplate(ctx, set.Namespace, pods[old].Labels[appsv1.StatefulSetRevisionLabel]) // Else the pod must do.
		from = cmp.Or(stored, from)
	}
	change.Change = words.Clip(template.ImageChanges(&from.Spec, &to.Spec), maxChange)
	change.Images = template.Images(&from.Spec, &to.Spec)
	change.OtherChanges = words.Clip(words.Line(template.OtherChanges(from, to)), maxChange)
	return change
}

// templateOf returns a copy of declared with the pod's values for its containers, variables, annotations
// and labels. It omits anything that only the pod has, so that an injected sidecar or variable does not
// appear as removed.
func templateOf(pod *corev1.Pod, declared *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t := declared.DeepCopy()
	t.Annotations, t.Labels = valuesOf(pod.Annotations, t.Annotations), valuesOf(pod.Labels, t.Labels)
	if _, has := t.Labels[nodeStateLabel]; has {
		t.Labels[nodeStateLabel] = declared.Labels[nodeStateLabel]
	}
	running := slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers)
	for _, list := range []*[]corev1.Container{&t.Spec.Containers, &t.Spec.InitContainers} {
		var found []corev1.Container
		for _, c := range *list {
			at := slices.IndexFunc(running, func(r corev1.Container) bool { return r.Name == c.Name })
			if at < 0 {
				continue
			}
			has, variables := &running[at], c.Env
			c.Image, c.Command, c.Args, c.Env = has.Image, has.Command, has.Args, nil
			c.Resources.Requests, c.Resources.Limits = valuesOf(has.Resources.Requests, c.Resources.Requests), valuesOf(has.Resources.Limits, c.Resources.Limits)
			for _, v := range variables {
				if i := slices.IndexFunc(has.Env, func(e corev1.EnvVar) bool { return e.Name == v.Name }); i >= 0 {
					c.Env = append(c.Env, has.Env[i])
				}
			}
			found = append(found, c)
		}
		*list = found
	}
	return t
}

// valuesOf returns a copy of from, restricted to the keys in keys.
func valuesOf[M ~map[K]V, K comparable, V any](from, keys M) M {
	found := maps.Clone(from)
	maps.DeleteFunc(found, func(key K, _ V) bool { _, ok := keys[key]; return !ok })
	return found
}
