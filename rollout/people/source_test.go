package people

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// withoutSource returns a Rollout whose next version has waited since noon for its MetricSource.
func withoutSource(state string) *v1alpha1.Rollout {
	r := rolloutIn("web", state, v1alpha1.StageIdle, promoted)
	r.Status.Next = v1alpha1.NextStatus{Revision: "next", Reason: v1alpha1.ReasonWaitingForEvidence}
	r.Status.Wait = v1alpha1.WaitStatus{Reason: v1alpha1.WaitMissingData, Since: &metav1.Time{Time: noon}, Summary: "v2 waits for its source"}
	return r
}

func TestSourceMessages(t *testing.T) {
	f := newSenderFixture(t, rolloutIn("web", v1alpha1.ReasonStable, v1alpha1.StageIdle, promoted))
	f.run(time.Minute)

	f.update(withoutSource(v1alpha1.ReasonWaitingForEvidence))
	expect(t, "in a short outage", nil, f.run(3*time.Minute))

	held := withoutSource(v1alpha1.ReasonHeld)
	f.update(held)
	expect(t, "in a long outage", []string{"prod-eu: shop/web is held"}, f.run(time.Hour))

	if n := shownOnCard(explain.SubjectOf(held)); n.event != v1alpha1.EventPromoted {
		t.Errorf("the card of the previous release shows %s", n.event)
	}
}
