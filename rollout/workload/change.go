package workload

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// change says what the workload's template changes, for people. The caches hold no
// templates, and a release starts on live reads only.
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
