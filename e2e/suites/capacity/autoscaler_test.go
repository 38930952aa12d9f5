package capacity

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const scaledObjects = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: scaledobjects.keda.sh}
spec:
  group: keda.sh
  scope: Namespaced
  names: {kind: ScaledObject, plural: scaledobjects}
  versions:
  - {name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

// TestQueryOfStableService checks that a canary gets no request until KEDA's query is the one in the manual.
func TestQueryOfStableService(t *testing.T) {
	t.Parallel()
	const wider = `sum(rate(http_requests_total{job=~"shop|shop-canary"}[2m]))`
	f := environment.NewFixture(t, "stable-query")
	f.Timeout = timeout
	f.ApplyYAML(scaledObjects)
	environment.AwaitCRDs(t, framework.DefaultTimeout, "crd/scaledobjects.keda.sh")

	manual, err := framework.ManualBlock("workloads/other-controllers.md", "apiVersion: keda.sh")
	f.Must(err)
	manual = strings.ReplaceAll(manual, "web", framework.Name)
	f.ApplyYAML(strings.Replace(manual, `=~"shop|shop-canary"`, `="shop"`, 1))

	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: framework.HeldSteps(100)})
	if out := f.Weir(3, framework.Admin, "check", framework.Name); !strings.Contains(out, `job=~"shop|shop-canary"`) {
		t.Errorf("check does not print the wider query:\n%s", out)
	}

	f.LoadGateway(lowRate)
	f.Push("v2", nil)
	isHeld := says(v1alpha1.ReasonHeld, wider)
	f.Await("the hold", isHeld)
	f.Consistently("the hold", 5*time.Second, isHeld)
	for name := range f.Loads {
		f.NeverServed(name, "v2")
	}

	f.ApplyYAML(manual)
	f.Await("the step", framework.AtStep(0))
	f.NoneFailed()
}
