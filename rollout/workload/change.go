package workload

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// change describes how the Deployment's template differs from the stable template. That needs live
// reads, which a starting release always has.
func (s *snapshot) change() v1alpha1.ReleaseChange {
	change := v1alpha1.ReleaseChange{ChangeRef: s.target.Annotations[v1alpha1.ChangeRefAnnotation]}
	if !s.live {
		return change
	}
	stable := slices.IndexFunc(s.sets, func(set set) bool { return set.hash() == s.rollout.Status.Stable.Revision })
	if stable >= 0 {
		from, to := &s.sets[stable].Spec.Template, &s.target.Spec.Template
		change.Change, change.OtherChanges = template.ImageChanges(&from.Spec, &to.Spec), template.OtherChanges(from, to)
	}
	return change
}
