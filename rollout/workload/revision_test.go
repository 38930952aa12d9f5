package workload

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestRevisionOfEarlierWeir checks that an upgrade does not rename a revision that a release, approval
// or rollback refers to.
func TestRevisionOfEarlierWeir(t *testing.T) {
	const hex, current = v2Hex, "w4fdhdgd8d"
	history := func(result v1alpha1.ReleaseResult) func(*v1alpha1.RolloutStatus) {
		return func(s *v1alpha1.RolloutStatus) { s.History = []v1alpha1.HistoryEntry{{Revision: hex, Result: result}} }
	}
	cases := map[string]struct {
		status func(*v1alpha1.RolloutStatus)
		set    *appsv1.ReplicaSet
		want   string
	}{
		"New":            {want: current},
		"InMidStep":      {status: func(s *v1alpha1.RolloutStatus) { s.Canary.Revision = hex }, want: hex},
		"RolledBack":     {status: func(s *v1alpha1.RolloutStatus) { s.Release.FailedRevision = hex }, want: hex},
		"FailedLongAgo":  {status: history(v1alpha1.ResultRolledBack), want: hex},
		"Stable":         {status: func(s *v1alpha1.RolloutStatus) { s.Stable.Revision = hex }, set: owned(hex, "v2", 4), want: hex},
		"PromotedBefore": {status: history(v1alpha1.ResultPromoted), set: owned(hex, "v2", 0), want: current},
		"StatusLost":     {set: canarySet(1, func(rs *appsv1.ReplicaSet) { rs.Labels[HashLabel] = hex }), want: hex},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := rollout(func(r *v1alpha1.Rollout) { r.Status.Canary.Revision = "" })
			if tc.status != nil {
				tc.status(&r.Status)
			}
			objs := []client.Object{deployment(), owned(stableHash, "v1", 4), service()}
			if tc.set != nil {
				objs = append(objs, tc.set)
			}
			c, _ := newTestClient(t, objs...)
			facts, err := c.Observe(t.Context(), r, []string{"web"}, true)
			if err != nil {
				t.Fatal(err)
			}
			if got := facts.Target; got.Revision != tc.want || got.Core != hex {
				t.Errorf("got revision %s with core %s, want %s with %s", got.Revision, got.Core, tc.want, hex)
			}
		})
	}
}

// v2Hex is the core hash of podTemplate("v2"), and its revision name in earlier versions of Weir.
const v2Hex = "w4fd1d0d8d"
