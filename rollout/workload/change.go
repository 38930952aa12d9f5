package workload

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// stableTemplate returns the template of the stable version, or nil. That needs live reads, which a
// starting release always has.
func (s *snapshot) stableTemplate() *corev1.PodTemplateSpec {
	if at := slices.IndexFunc(s.sets, func(set set) bool { return set.hash() == s.rollout.Status.Stable.Revision }); at >= 0 && s.live {
		return &s.sets[at].Spec.Template
	}
	return nil
}

// changeOf describes a change of a workload's template. from is nil if it is unknown.
func changeOf(workload metav1.Object, from, to *corev1.PodTemplateSpec) v1alpha1.ReleaseChange {
	change := v1alpha1.ReleaseChange{ChangeRef: workload.GetAnnotations()[v1alpha1.ChangeRefAnnotation]}
	if from != nil {
		change.Change, change.OtherChanges = template.ImageChanges(&from.Spec, &to.Spec), template.OtherChanges(from, to)
		change.Images, change.SharedConfig = template.Images(&from.Spec, &to.Spec), words.List(template.EditedConfig(from, to), 4)
	}
	return change
}

// configSharedSince returns when the template to was pushed, or zero if it shares no ConfigMap or Secret with from.
func configSharedSince(workload metav1.Object, from, to *corev1.PodTemplateSpec) time.Time {
	if len(template.SharedConfig(from, to)) == 0 {
		return time.Time{}
	}
	return template.WrittenAt(workload)
}
