package decide

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestUnprotectedServices checks that a Service that bypasses a policy loses its weight, and then its pods.
func TestUnprotectedServices(t *testing.T) {
	in := release(func(in *Input) {
		in.Problems = []Problem{{Reason: v1alpha1.ReasonUnsupported, Field: "spec.traffic.routeRefs", Message: "a policy"}}
		in.Access = Access{Unprotected: []string{"web-canary", "web-preview"}, LastExposed: now}
		in.Preview = &Backend{Name: "web-preview", Exists: true, Revision: "wc"}
		in.Rollout.Status.Traffic.PreviewService = "web-preview"
	})
	expectReconcile(t, &in, "with weight", WaitProblem, EffectSetWeight)
	in.Route.Weight, in.Route.LowestWeight, in.Route.Processed = 0, 0, true
	in.Preview.Revision = expectReconcile(t, &in, "while proxies follow", WaitProblem, EffectShowPreview).Effects[0].Revision
	in.Now, in.Route.Processed = now.Add(minCloseDelay), false
	expectReconcile(t, &in, "without a confirmation", WaitProblem)
	in.Route.Processed = true
	in.Backends[1].Revision = expectReconcile(t, &in, "afterward", WaitProblem, EffectEnsureBackend).Effects[0].Revision
	expectReconcile(t, &in, "when they select no pod", WaitProblem)

	in.Problems, in.Access, in.Now = nil, Access{}, now.Add(time.Minute)
	restored := 0
	for _, e := range Decide(in).Effects {
		if (e.Kind == EffectEnsureBackend || e.Kind == EffectShowPreview) && e.Revision == "wc" {
			restored++
		}
	}
	if restored != 2 {
		t.Errorf("%d of 2 Services select the canary again", restored)
	}
}
