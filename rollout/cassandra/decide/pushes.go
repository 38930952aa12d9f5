package decide

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
	"github.com/weir-dev/weir/rollout/words"
)

// pushes returns what status.pushes should be along with the given conditions.
func (d *decider) pushes(next []metav1.Condition) []v1alpha1.Push {
	if len(d.problems) > 0 || d.lost() != nil || len(d.in.Sets) == 0 || slices.ContainsFunc(d.in.Sets, func(s Set) bool { return !s.Observed }) {
		return d.st.Pushes
	}
	var data []byte
	var refs []string
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		data = fmt.Appendln(data, s.UpdateRevision, s.queued)
		if ref := words.Line(s.Change.ChangeRef); ref != "" && !slices.Contains(refs, ref) {
			refs = append(refs, ref)
		}
	}
	push, stable := v1alpha1.Push{VersionHash: hashOf(data)}, ""
	switch {
	case len(refs) == 1:
		push.ChangeRef = refs[0]
	case len(refs) > 1 && len(d.st.Pushes) > 0: // The change has not reached all StatefulSets.
		push.ChangeRef = d.st.Pushes[0].ChangeRef
	}
	if conditions.Find(next, v1alpha1.ConditionReleased).Status == metav1.ConditionTrue {
		stable = push.VersionHash
	}
	return predecessor.Trim(predecessor.Record(d.st.Pushes, push, stable, d.in.Now))
}

// hasNewPromotion reports whether other Rollouts may be waiting to see the given pushes in the status.
func (d *decider) hasNewPromotion(pushes []v1alpha1.Push) bool {
	return !d.in.IsPruned && !slices.Equal(pushes, d.st.Pushes) && pushes[0].PromotionTime != nil && (len(d.st.Pushes) > 0 || pushes[0].ChangeRef != "")
}
