package gitops

import (
	"slices"
	"testing"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/release/common"
	release "helm.sh/helm/v4/pkg/release/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// apply upgrades with changed values. Helm has to succeed, and may not wait for a release.
func (s *story) apply(what, values string) {
	s.t.Helper()
	s.set(values)
	_, err := s.upgrade(s.t.Context(), s.mode)
	if withoutMutatingPolicies && apierrors.IsConflict(err) {
		// Without the policies Weir returns the rules of a route in a second write, and an apply
		// between the two is refused. The next one is not.
		s.refused++
		_, err = s.upgrade(s.t.Context(), s.mode)
	}
	if err != nil {
		s.t.Fatalf("helm upgrade fails with %s: %v", what, err)
	}
}

// noneFailed checks that no request failed but those that bad versions failed themselves.
func (s *story) noneFailed(versions ...string) {
	s.t.Helper()
	log, err := s.load.Log(s.t.Context())
	must(s.t, err)
	if log.All().Total() == 0 {
		s.t.Error("no request was counted")
	}
	for key, n := range log.All().Bad() {
		if !slices.Contains(versions, key.Version) {
			s.t.Errorf("%d requests ended badly: %+v", n, key)
		}
	}
}

// allDeployed checks that Helm has failed no revision and written none back.
func (s *story) allDeployed(revisions int) {
	s.t.Helper()
	history, err := action.NewHistory(s.config).Run(framework.Name)
	must(s.t, err)
	if s.refused > 0 {
		s.t.Logf("%d upgrades were refused between two writes of Weir's", s.refused)
		return
	}
	if len(history) != revisions {
		s.t.Errorf("Helm has %d revisions, not the %d that were applied", len(history), revisions)
	}
	for _, item := range history {
		if r, ok := item.(*release.Release); !ok || r.Info.Status != common.StatusDeployed && r.Info.Status != common.StatusSuperseded {
			s.t.Errorf("revision %d is %s: %s", r.Version, r.Info.Status, r.Info.Description)
		}
	}
}

// TestHelm: the chart of the docs goes through good and bad versions, by Helm's own library,
// and its autoscaler acts meanwhile.
func TestHelm(t *testing.T) {
	for name, m := range map[string]mode{"plain": plain, "careful": careful} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := open(t, "helm-"+name, m)

			s.apply("a good version", good("v2"))
			s.await("the first step of v2", framework.AtStep(0))
			s.noDrift("during a release")
			s.apply("more pods during a release", "autoscaling: {minReplicas: 3}")
			if r := s.await("the promotion of v2", framework.Promoted(1)); r.Status.Release.UnprovenSteps > 0 {
				t.Errorf("v2 was promoted without a verdict: %s", r.Status.Analysis.Message)
			}
			s.noDrift("after a release")

			s.apply("a bad version", bad("v3"))
			// Its step lasts only a few scrapes, and may be missed.
			s.await("the first step of v3", func(r *v1alpha1.Rollout) bool { return framework.AtStep(0)(r) || framework.RolledBack(2)(r) })
			s.apply("a fix during the release of a bad version", good("v4"))
			s.await("the promotion of v4", framework.Promoted(3))
			s.apply("nothing new", "{}")

			s.apply("another bad version", bad("v5"))
			if r := s.await("the rollback of v5", framework.RolledBack(4)); r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
				t.Errorf("v5 was rolled back with the verdict %s", r.Status.Analysis.Verdict)
			}
			s.noDrift("after a rollback")
			s.apply("a fix after a rollback", good("v6"))
			s.await("the promotion of v6", framework.Promoted(5))

			s.apply("a third bad version", bad("v7"))
			s.await("the rollback of v7", framework.RolledBack(6))
			out, code, err := s.CLI(t.Context(), framework.Admin, "abort", framework.Name, "--revert")
			must(t, err)
			if code != 0 {
				t.Fatalf("abort --revert leaves with %d: %s", code, out)
			}
			s.await("v6 again", framework.InState(v1alpha1.ReasonStable))
			s.apply("a fix after a revert", good("v8"))
			s.await("the promotion of v8", framework.Promoted(7))

			s.allDeployed(10)
			s.noneFailed("v3", "v5", "v7")
		})
	}
}
