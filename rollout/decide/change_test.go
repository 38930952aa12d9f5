package decide

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestChangeIsRecorded checks that a release records its change description, clipped to fit.
func TestChangeIsRecorded(t *testing.T) {
	d := Decide(release(func(in *Input) {
		st := &in.Rollout.Status
		st.Canary, st.Release = v1alpha1.RevisionStatus{}, v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageIdle}
		in.Target.Change = v1alpha1.ReleaseChange{Change: "web 1 to 2", ChangeRef: strings.Repeat("f", 300)}
		in.Sets, in.Backends = in.Sets[:1], in.Backends[:1]
		in.Backends[0].Revision, in.Backends[0].Seen = "", ""
		in.Route = &Route{Accepted: true}
	}))
	if d.Status == nil || d.Status.Release.Number != 4 {
		t.Fatalf("no release begins: %+v", d)
	}
	want := v1alpha1.ReleaseChange{Change: "web 1 to 2", ChangeRef: strings.Repeat("f", 253) + "…"}
	if diff := cmp.Diff(want, d.Status.Release.ReleaseChange); diff != "" {
		t.Errorf("what the release changes (-want +got):\n%s", diff)
	}
}
