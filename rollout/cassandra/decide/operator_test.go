package decide

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestOperatorKind checks that the advice names the object that the user edits for the current datacenter.
func TestOperatorKind(t *testing.T) {
	d := &decider{in: &Input{}, st: &v1alpha1.CassandraRolloutStatus{}}
	d.in.Sets = []Set{{Datacenter: "plain"}, {Datacenter: "eu", Operated: true}, {Datacenter: "us", Operated: true, K8ssandra: true}}
	for datacenter, want := range map[string]string{"plain": "", "eu": "CassandraDatacenter", "us": "K8ssandraCluster"} {
		if d.st.Datacenter = datacenter; d.operatorKind() != want {
			t.Errorf("%s: got %q, want %q", datacenter, d.operatorKind(), want)
		}
	}
}
