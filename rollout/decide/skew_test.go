package decide

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestSkewRemedy(t *testing.T) {
	route := func(kind string) []v1alpha1.RouteReference {
		return []v1alpha1.RouteReference{{Kind: kind, Name: "web"}}
	}
	for name, tc := range map[string]struct {
		traffic v1alpha1.Traffic
		want    string
	}{
		"HTTPRoute":     {v1alpha1.Traffic{RouteRefs: route("HTTPRoute")}, "Set spec.traffic.sessionAffinity"},
		"Ingress":       {v1alpha1.Traffic{RouteRefs: route("Ingress")}, "Use blue/green"},
		"SharedCallers": {v1alpha1.Traffic{RouteRefs: route("HTTPRoute"), OtherCallers: v1alpha1.OtherCallersShared}, "Use blue/green"},
		"Sessions":      {v1alpha1.Traffic{RouteRefs: route("HTTPRoute"), SessionAffinity: &v1alpha1.SessionAffinity{}}, "carry the cookie"},
	} {
		st := settled(release(func(in *Input) {
			r := in.Rollout
			r.Spec.Traffic, r.Spec.Analysis = &tc.traffic, &v1alpha1.Analysis{}
			r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, Name: "version-skew", State: v1alpha1.GateWaiting}}
		}))
		if !strings.Contains(st.Wait.Summary, "each other's files") || !strings.Contains(st.Wait.Remedy, tc.want) || !st.Record.Lowered {
			t.Errorf("%s: got %+v, want no traffic and the remedy %q", name, st.Wait, tc.want)
		}
		if r := st.Wait.Remedy; !strings.Contains(r, "Keep your gates") || !strings.Contains(r, "abort the release and then retry") {
			t.Errorf("%s: got %q, want advice on gates and on fixes outside the Rollout", name, r)
		}
	}
}

// TestNewStepsAfterSkew checks that the advice says when an edit of the steps takes effect.
func TestNewStepsAfterSkew(t *testing.T) {
	for _, stablePods := range []int32{0, 10} {
		in := release(func(in *Input) {
			in.Rollout.Spec.Analysis, in.Sets[0].Available = &v1alpha1.Analysis{}, stablePods
			in.Rollout.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, Name: "version-skew", State: v1alpha1.GateWaiting}}
		})
		remedy := settled(in).Wait.Remedy
		in.Rollout.Status.Record.StepsHash = "former"
		stays := settled(in).Release.Stage == v1alpha1.StageProgressing
		if stays != (stablePods == 0) || stays != strings.Contains(remedy, "once stable has a pod") {
			t.Errorf("%d stable pods: stays held: %t, with the remedy %q", stablePods, stays, remedy)
		}
	}
}
