package workload

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// change describes how the Deployment's template differs from the stable template. That needs live
// reads, which a starting release always has.
func (s *snapshot) change() v1alpha1.ReleaseChange {
	var stable *corev1.PodTemplateSpec
	if at := slices.IndexFunc(s.sets, func(set set) bool { return set.hash() == s.rollout.Status.Stable.Revision }); at >= 0 && s.live {
		stable = &s.sets[at].Spec.Template
	}
	return changeOf(s.target, stable, &s.target.Spec.Template)
}

// changeOf describes a change of a workload's template. from is nil if it is unknown.
func changeOf(workload metav1.Object, from, to *corev1.PodTemplateSpec) v1alpha1.ReleaseChange {
	change := v1alpha1.ReleaseChange{ChangeRef: workload.GetAnnotations()[v1alpha1.ChangeRefAnnotation]}
	if from != nil {
		change.Change, change.OtherChanges = template.ImageChanges(&from.Spec, &to.Spec), template.OtherChanges(from, to)
	}
	return change
}
