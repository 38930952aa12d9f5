package decide

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestRecordCounters(t *testing.T) {
	type difference = v1alpha1.CounterDifference
	in := analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictInconclusive})
	record := func(found ...difference) (isWritten bool) {
		in.Verdict.Counters = &v1alpha1.CanaryCounters{Differences: found}
		d := Decide(in)
		if d.Status != nil {
			in.Rollout.Status = *d.Status
		}
		return d.Status != nil
	}
	if record(); in.Rollout.Status.Release.Counters == nil {
		t.Fatal("a comparison without differences is not recorded")
	}
	record(difference{Name: "a", PeakPerHour: 9, Trouble: true})
	if record(difference{Name: "a", PeakPerHour: 5, Trouble: true}) || record() {
		t.Error("a verdict that adds nothing causes a status update")
	}
	for i := range 100 {
		record(difference{Name: strconv.Itoa(i), Lower: true})
	}
	late := difference{Name: "b", PeakPerHour: 1, Trouble: true}
	record(late)
	if got := in.Rollout.Status.Release.Counters.Differences; len(got) != v1alpha1.MaxCounterDifferences || got[0].PeakPerHour != 9 || !slices.Contains(got, late) {
		t.Errorf("got %+v, want a full list with all trouble", got)
	}
}
