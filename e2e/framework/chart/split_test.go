package chart

import (
	"strings"
	"testing"
)

// TestSplitPolicies checks that the split policies require Kubernetes 1.35. Without a cluster, Helm
// reports the version that it was built with.
func TestSplitPolicies(t *testing.T) {
	enabled := map[string]any{"mutatingAdmissionPolicy": map[string]any{"enabled": true}}
	beta := []string{MutatingAdmissionPolicyBeta1}
	for name, tc := range map[string]struct {
		values  map[string]any
		cluster Cluster
		want    int
	}{
		"enabled, with an older Helm":        {enabled, Cluster{Version: "v1.34.0"}, 3},
		"--api-versions, with an older Helm": {nil, Cluster{"v1.34.0", modern.APIVersions}, 3},
		"enabled, on 1.34":                   {enabled, Cluster{"v1.34.0", beta}, 0},
		"on 1.35":                            {nil, Cluster{"v1.35.0", beta}, 3},
		"on 1.35 without the beta":           {nil, Cluster{Version: "v1.35.0"}, 0},
	} {
		got := 0
		for _, o := range mustRender(t, tc.values, tc.cluster) {
			if o.GetKind() == "MutatingAdmissionPolicy" && strings.HasPrefix(o.GetName(), "weir-split") {
				got++
			}
		}
		if got != tc.want {
			t.Errorf("%s: got %d split policies, want %d", name, got, tc.want)
		}
	}
}
