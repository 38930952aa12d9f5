package outages

import (
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestKnownBad makes a Deployment anew with the version that was rolled back: it has to run, and
// nobody calls it stable.
func TestKnownBad(t *testing.T) {
	t.Parallel()
	s := openShop(t, "known-bad", framework.ShopOptions{})
	s.manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1h")}})
	s.release("v2", map[string]string{"ERROR_RATE": "0.5"})
	s.await("v2 at its step", framework.AtStep(0))
	_, _, err := s.CLI(t.Context(), framework.Admin, "abort", framework.Name, "--reason", "half of the requests fail")
	must(t, err)
	s.await("the rollback", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Stage == v1alpha1.StageAborted })
	d, err := s.Deployment(t.Context())
	must(t, err)
	must(t, s.Admin.Delete(t.Context(), d, client.PropagationPolicy("Foreground")))
	s.await("the Deployment to be gone", framework.InState(v1alpha1.ReasonWorkloadNotFound))
	d.ResourceVersion, d.UID, d.Labels, d.Annotations, d.Spec.Paused = "", "", nil, nil, false
	must(t, s.Admin.Create(t.Context(), d))
	r := s.await("what is known of v2 to be said", framework.InState(v1alpha1.ReasonKnownBad))
	if !strings.Contains(framework.Message(r), "half of the requests fail") {
		t.Errorf("the state does not say why v2 was rolled back: %s", framework.Message(r))
	}
	s.release("v3", nil)
	s.await("the fix at its step", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 2 && framework.AtStep(0)(r) })
}
