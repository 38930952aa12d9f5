package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// remember puts the end of the release on record, newest first.
func (d *decider) remember(result v1alpha1.ReleaseResult, message string) {
	st := d.edit()
	entry := v1alpha1.HistoryEntry{
		Number:    st.Release.Number,
		Revision:  st.Canary.Revision,
		Result:    result,
		Message:   words.Clip(message, maxMessage),
		StartTime: st.Release.StartTime,
		EndTime:   gate.Second(d.in.Now),
		Approvers: d.approvals.Everyone(),
	}
	kept := min(len(st.History), maxHistory-1)
	st.History = append([]v1alpha1.HistoryEntry{entry}, st.History[:kept]...)
}

// maxHistory is the number of ends of releases that are kept, and maxMessage how long
// the message of each may be, as that of the release.
const (
	maxHistory = 10
	maxMessage = 2048
)
