package gitops

import (
	"testing"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/health"
	"github.com/fluxcd/cli-utils/pkg/kstatus/status"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestHelmInFreeze checks that "helm upgrade --wait" succeeds during a Freeze, and that Argo CD and Flux
// see neither a failure nor a drift.
func TestHelmInFreeze(t *testing.T) {
	t.Parallel()
	h := open(t, "helm-frozen", rollbackOnFailure)
	h.Weir(0, framework.Admin, "freeze", "sale", "--for", "1h", "--reason", "peak sales")
	h.apply("a new version in a Freeze", good("v2"))
	h.Await("the Freeze", framework.InState(v1alpha1.ReasonFrozen))
	h.apply("another version while the first is frozen", good("v3"))
	h.AwaitObserved()
	h.allDeployed(3)
	h.noDrift("in a Freeze")
	for _, kind := range []string{"rollout.weir.dev", "deployment"} {
		live := object(t, h.MustKubectl(framework.Admin, "", "get", kind, framework.Name, "-o", "yaml"))
		argo, err := health.GetResourceHealth(live, readArgoSettings(t))
		h.Must(err)
		if flux := fluxStatus(t, live); argo.Status != health.HealthStatusHealthy || flux != status.CurrentStatus {
			t.Errorf("the frozen %s is %s for Argo CD and %s for Flux", kind, argo.Status, flux)
		}
	}
	h.NeverServed(framework.ViaGateway, "v3")

	h.MustKubectl(framework.Admin, "", "delete", "freeze", "sale")
	h.promote(1)
	h.NeverServed(framework.ViaGateway, "v2")
	h.NoneFailed()
}
