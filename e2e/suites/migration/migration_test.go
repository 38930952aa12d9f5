package migration

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestArgoCanary moves a canary with an autoscaler, a route and an analysis.
func TestArgoCanary(t *testing.T) {
	t.Parallel()
	s := open(t, argo, "canary")
	s.startLoads()
	s.expect(s.move(onlyWorkloadRef), `Fail +migration .*rollouts-pod-template-hash`, `Fail +migration .*HorizontalPodAutoscaler`)
	s.expectSteps("30/10m/ 60/0s/pause 100/30s/")
	s.expect(s.run("kubectl get analysistemplates.weir.dev web -o jsonpath={.spec}"), `"0.95"`, `canaryPods`, `or vector\(0\)`)
	s.expect(s.run("kubectl weir check web"), `Pass +metric success-rate`)
	s.run(`kubectl patch hpa web -p 'spec: {minReplicas: 4}'`, `kubectl wait deployment/web --timeout 2m --for 'jsonpath={.status.availableReplicas}=4'`)
	s.push(badVersion)
	s.awaitRecovery()
}

// TestArgoWorkloadRef moves a canary whose Deployment Argo keeps at zero, and whose route has subsets.
func TestArgoWorkloadRef(t *testing.T) {
	t.Parallel()
	s := open(t, argo, "workload-ref")
	s.startLoads()
	s.expect(s.move(onlyHPA), `Fail +migration .*DestinationRule`)
	s.expectSteps("40/5m/ 100/30s/")
	s.push(badVersion)
	s.awaitRecovery()
}

// TestArgoBlueGreen moves a blue/green service without a route. The next version waits in the
// preview until someone approves it.
func TestArgoBlueGreen(t *testing.T) {
	t.Parallel()
	s := open(t, argo, "blue-green")
	s.startLoads()
	s.expect(s.move(onlyWorkloadRef, onlyIstio, onlyHPA), `Fail +migration .*web-preview`)
	s.expectSteps("0/0s/promote 100/5m/")
	s.push(badVersion)
	r := s.AwaitNamed(name, "the approval", framework.InState(v1alpha1.ReasonWaitingForApproval))
	s.expect(s.run("kubectl get service web-preview -o jsonpath={.spec.selector}"), r.Status.Canary.Revision)
	s.NoneFailed()
	s.Weir(0, framework.Admin, "approve", name, "promote")
	s.awaitRecovery()
}

// TestFlagger moves a Canary with a trafficPolicy, and an autoscaler whose limits Flagger overrides.
func TestFlagger(t *testing.T) {
	t.Parallel()
	s := open(t, flagger, "flagger")
	s.startLoads()
	s.expect(s.move(), `Fail +migration .*Service web\b`, `Fail +migration .*VirtualService`)
	s.expect(s.run("cat weir.yaml"), `a good release took 20s\.\n# In a simulation, a good release takes about`)
	s.expectSteps("25/10s/ 50/10s/ 100/0s/")
	s.expect(s.run("kubectl get analysistemplates.weir.dev web -o jsonpath={.spec}"), `"maxRatio":"1%"`, `"500"`, `"role":"Guardrail"`)
	s.expect(s.run("kubectl weir check web"), `Pass +metric request-duration`)
	s.push(badVersion)
	s.awaitRecovery()
}

// TestLoadTest moves a Canary that has no users. With only the requests of the page's Job, Weir rolls
// back a bad version and promotes a good one.
func TestLoadTest(t *testing.T) {
	t.Parallel()
	s := open(t, flagger, "flagger")
	cronJob, err := framework.ManualBlock(page, "apiVersion: batch/v1")
	s.Must(err)
	s.ApplyYAML(cronJob)
	// The sandbox injects no sidecars.
	s.run("kubectl set env cronjob/web-load http_proxy=" + s.sidecar)
	startAndStop := s.commands("Replace Flagger's load test")
	s.run(startAndStop[0])
	s.move()
	s.run(startAndStop[1:]...)
	steps, err := framework.ManualBlock(page, "steps:")
	s.Must(err)
	s.MustKubectl(framework.Admin, "", "patch", "rollouts.weir.dev", name, "--type=merge", "-p", strings.ReplaceAll("spec:\n"+steps, "\n", "\n  "))

	s.push(badVersion)
	s.awaitRollback()
	s.push("v2")
	s.AwaitNamed(name, "the promotion", framework.Promoted(2))
}
