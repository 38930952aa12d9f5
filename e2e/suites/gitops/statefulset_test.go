package gitops

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/health"
	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestHelmStatefulSet releases five pods with helm upgrade --wait, and kills Weir in each step. Every pod
// restarts once, from the highest ordinal down.
func TestHelmStatefulSet(t *testing.T) {
	s := environment.NewFixture(t, "helm-statefulset").NewStatefulSet(5)
	steps := framework.HeldPods("1", "50%", "100%")
	for i := range steps {
		steps[i].Gates = &v1alpha1.Gates{Hold: "1s", Approvals: []v1alpha1.ApprovalGate{{Name: fmt.Sprint("step-", i)}}}
	}
	s.SetVersion("TAG", nil)
	manifests := s.YAML(s.Manifest) + "---\n" + s.YAML(s.NewRollout(v1alpha1.RolloutSpec{Steps: steps}))
	h := &helm{Fixture: s.Fixture, config: helmFor(t, s.Kubeconfig(framework.Admin), s.Namespace), mode: waiting, chart: &chart.Chart{
		Metadata:  &chart.Metadata{APIVersion: chart.APIVersionV2, Name: framework.Name, Version: "0.1.0"},
		Templates: []*common.File{{Name: "templates/shop.yaml", Data: []byte(strings.ReplaceAll(manifests, "TAG", "{{ .Values.tag }}"))}},
	}}
	h.set("tag: v1")
	h.Must(h.install())
	s.AtRest()
	s.Record()

	h.apply("a good version", "tag: v2")
	for i, pods := range [][]string{{"shop-4 v2"}, {"shop-3 v2", "shop-2 v2"}, {"shop-1 v2", "shop-0 v2"}} {
		s.AwaitPartition(int32(4 - 2*i))
		s.KillLeader(framework.ControllerName)()
		s.Await("the approval request", func(r *v1alpha1.Rollout) bool {
			return framework.AtStep(int32(i))(r) && framework.State(r) == v1alpha1.ReasonWaitingForApproval
		})
		if i == 1 {
			h.apply("nothing new during a release", "{}")
			s.AwaitPartition(2)
			h.noDrift("during a release")
			h.statefulSetIsHealthy()
			s.Await("the approval request to remain", framework.InState(v1alpha1.ReasonWaitingForApproval))
		}
		s.ExpectCreated(pods...)
		s.Weir(0, framework.Admin, "approve", framework.Name, fmt.Sprint("step-", i))
	}
	s.Await("the promotion", framework.Promoted(1))
	s.AtRest()
	s.ExpectCreated()

	h.apply("the next version", "tag: v3")
	s.Await("its first step", framework.ReleaseAtStep(2, 0))
	s.Abort()
	s.ExpectCreated("shop-4 v3", "shop-4 v2")
	h.noDrift("after a rollback")
	h.statefulSetIsHealthy()
	h.allDeployed(4)
}

// statefulSetIsHealthy checks that neither Argo CD nor Flux waits for the StatefulSet.
func (h *helm) statefulSetIsHealthy() {
	h.T.Helper()
	set := object(h.T, "{apiVersion: apps/v1, kind: StatefulSet}")
	h.Eventually("the StatefulSet to be healthy", func(context.Context) error {
		h.Get(framework.Name, set)
		argo, err := health.GetResourceHealth(set, readArgoSettings(h.T))
		h.Must(err)
		flux, err := status.Compute(set)
		h.Must(err)
		return framework.Expect(argo.Status == health.HealthStatusHealthy && flux.Status == status.CurrentStatus, "Argo CD has %v, and Flux %v", argo, flux)
	})
}
