package gitops

import (
	"fmt"
	"testing"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/release/common"
	release "helm.sh/helm/v4/pkg/release/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// apply upgrades with changed values. Helm has to succeed, and may not wait for a release.
func (h *helm) apply(what, values string) {
	h.T.Helper()
	h.set(values)
	err := h.upgrade()
	if framework.PausedMode() && apierrors.IsConflict(err) {
		// Without mutating policies, Weir gives up ownership of a route's rules in a second write. An
		// apply between the two writes is rejected, but a retry succeeds.
		h.refused++
		err = h.upgrade()
	}
	if err != nil {
		h.Must(fmt.Errorf("helm upgrade fails with %s: %w", what, err))
	}
}

// allDeployed checks that no Helm revision failed or was rolled back, except after a rejected upgrade.
func (h *helm) allDeployed(revisions int) {
	h.T.Helper()
	history, err := action.NewHistory(h.config).Run(framework.Name)
	h.Must(err)
	// A refused upgrade leaves a failed revision, and may be rolled back by another one.
	if extra := len(history) - revisions; extra < h.refused || extra > 2*h.refused {
		h.T.Errorf("Helm has %d revisions after %d commands and %d refusals", len(history), revisions, h.refused)
	}
	var failed []string
	for _, item := range history {
		if r := item.(*release.Release); r.Info.Status != common.StatusDeployed && r.Info.Status != common.StatusSuperseded {
			failed = append(failed, fmt.Sprintf("revision %d is %s: %s", r.Version, r.Info.Status, r.Info.Description))
		}
	}
	if len(failed) > 2*h.refused {
		h.T.Errorf("%d upgrades were refused, but %q", h.refused, failed)
	}
}

// TestHelm upgrades the documentation's chart to good and bad versions with Helm's library, while its
// autoscaler is active.
func TestHelm(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]mode{"plain": plain, "careful": rollbackOnFailure} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := open(t, "helm-"+name, m)

			h.apply("a good version", good("v2"))
			h.Await("the first step of v2", framework.AtStep(0))
			h.noDrift("during a release")
			h.apply("more pods during a release", "autoscaling: {minReplicas: 3}")
			if r := h.promote(1); r.Status.Release.UnprovenSteps > 0 {
				t.Errorf("v2 was promoted without a verdict: %s", r.Status.Analysis.Message)
			}
			h.noDrift("after a release")

			h.apply("a bad version", bad("v3"))
			// Its step lasts only a few scrapes, and may be missed.
			h.Await("the first step of v3", func(r *v1alpha1.Rollout) bool { return framework.AtStep(0)(r) || framework.RolledBack(2)(r) })
			h.apply("a fix during the release of a bad version", good("v4"))
			h.promote(3)
			h.apply("nothing new", "{}")

			h.apply("another bad version", bad("v5"))
			if r := h.Await("the rollback of v5", framework.RolledBack(4)); r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
				t.Errorf("v5 was rolled back with the verdict %s", r.Status.Analysis.Verdict)
			}
			h.noDrift("after a rollback")
			h.apply("a fix after a rollback", good("v6"))
			h.promote(5)

			h.apply("a third bad version", bad("v7"))
			h.Await("the rollback of v7", framework.RolledBack(6))
			h.Weir(0, framework.Admin, "abort", framework.Name, "--revert")
			h.Await("v6 again", framework.InState(v1alpha1.ReasonStable))
			h.apply("a fix after a revert", good("v8"))
			h.promote(7)

			h.allDeployed(10)
			h.NoneFailed("v3", "v5", "v7")
		})
	}
}
