// Package sight releases versions that Weir cannot see, or that nobody uses. Each service has what init prints, with
// its default times, so the tests take up to 20 minutes. They mostly wait.
package sight

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "sight", framework.Options{}))
}

const (
	// rate is the load in requests per second.
	rate = 4
	// history is how long a service has users before its Rollout is created.
	history = 90 * time.Second
)

// open deploys a shop with users, and applies what init prints for it.
func open(t *testing.T, namespace string) *framework.Fixture {
	t.Helper()

	f := environment.NewFixture(t, namespace)
	f.Timeout = 20 * time.Minute
	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.LoadGateway(rate)
	f.Sample(history)

	weir, err := framework.Binary("weir")
	f.Must(err)

	// Only standard output goes to kubectl.
	command := exec.CommandContext(t.Context(), weir, "init", framework.Name, "--namespace", namespace, "--prometheus", f.PrometheusURL)
	command.Env = append(os.Environ(), "KUBECONFIG="+f.Kubeconfig(framework.Admin))
	command.Stderr = t.Output()
	printed, err := command.Output()
	f.Must(err)

	f.ApplyYAML(string(printed))
	f.Await("the stable version", framework.InState(v1alpha1.ReasonStable))

	return f
}
