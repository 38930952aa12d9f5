// Package cassandra restarts real Cassandra rings under load while injecting faults.
//
// Every scenario fails if a request fails, or if a healthy node restarts while another is down.
// With -artifacts, a scenario that fails leaves the logs of the controller and the nodes.
package cassandra

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/controller"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/testring"
	"github.com/weir-dev/weir/rollout/cassandra"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// asController is the environment variable that makes the test binary run the real controller with
// shorter waits.
const asController = "WEIR_TEST_CONTROLLER"

// fastTiming shortens the controller's waits. The test nodes flush hints every second instead of every ten.
var fastTiming = cassandra.Intervals{
	Timing: ring.Timing{Answer: 15 * time.Second, Gap: time.Second, Quiet: 40 * time.Second, Proof: 45 * time.Second, Hints: time.Minute, Return: 3 * time.Second},
	Waits:  decide.Waits{Settle: 3 * time.Second, CatchUp: 20 * time.Second, Ill: 20 * time.Second},
	Poll:   time.Second,
}

func TestMain(m *testing.M) {
	var err error
	if kubeconfig := os.Getenv(asController); kubeconfig != "" {
		err = runController(kubeconfig)
	} else {
		m.Run()
		err = discardRing()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runController(kubeconfig string) error {
	if err := syscall.Setgid(testring.ControllerGroup); err != nil {
		return fmt.Errorf("cannot change the group: %w", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return controller.Run(ctx, controller.Options{
		Kubeconfig: kubeconfig, Hold: controller.Hold(v1alpha1.HoldAdmissionPolicy), MetricsAddress: "0", HealthAddress: "0", ProfilingAddress: "0",
		Namespace: chart.Namespace, LeaseDuration: time.Minute, Concurrency: 4, QPS: -1,
		Cassandra: fastTiming,
	})
}
