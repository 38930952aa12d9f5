package decide

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestBlindAnalysisIsUnproven(t *testing.T) {
	in := analyzed(10*time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictPass, NoControl: true, IsBlind: true})

	st := Decide(in).Status
	if st == nil || st.Release.StepIndex != 1 || st.Analysis.Verdict != v1alpha1.VerdictUnproven {
		t.Fatalf("want the next step with the verdict Unproven, got %+v", st)
	}

	in.Rollout.Status = *st
	if message := newDecider(&in).howPromoted(""); !strings.Contains(message, "unproven, because no metric shows") {
		t.Errorf("the history would say %q", message)
	}
}

func TestWaitForUsersGivesUpSlot(t *testing.T) {
	for age, want := range map[time.Duration]bool{time.Hour: false, 3 * time.Hour: true} {
		in := analyzed(age, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictInconclusive, MissingUsers: 10})
		in.Rollout.Spec.Steps = in.Rollout.Spec.Steps[:1]
		in.Rollout.Status.Release.StartTime = &metav1.Time{Time: now.Add(-age)}
		in.Fleet = Fleet{Limit: 1}

		// Once the slot is gone, the release must not queue for another that it cannot use.
		for range 2 {
			if st := Decide(in).Status; st != nil {
				in.Rollout.Status = *st
			}
		}

		r := in.Rollout.Status.Record
		if r.SlotReleased != want || r.SlotRequestTime != nil {
			t.Errorf("after %s, the slot is released: %t, and requested at %v; want %t and no request", age, r.SlotReleased, r.SlotRequestTime, want)
		}
	}
}
