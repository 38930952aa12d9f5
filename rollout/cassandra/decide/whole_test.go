package decide

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestMessagesStayWhole(t *testing.T) {
	const message = "aborted by J. Doe"
	if w := problemWait(message); w.remedy != message {
		t.Errorf("a problem: got %+v", w)
	}
	r := &v1alpha1.CassandraRollout{}
	r.Status.Release.Message = message
	d := &decider{in: &Input{Rollout: r}, st: &r.Status}
	if summary, detail := d.describeEnd("was stopped"); summary != "The release was stopped: "+message || detail != "" {
		t.Errorf("an end: got %q and %q", summary, detail)
	}
}
