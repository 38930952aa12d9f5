// Package thanos uses Weir with a real Thanos querier over two replicas of Prometheus.
package thanos

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestReleases releases a good and a bad version three times. In the later rounds, one replica stops.
func TestReleases(t *testing.T) {
	s := framework.NewSandbox(t, "thanos", "--scrape-interval=5s")
	t.Cleanup(func() {
		for _, name := range []string{"querier", "sidecar-0", "sidecar-1"} {
			if t.Failed() {
				t.Log(s.Run(context.WithoutCancel(t.Context()), "logs", name))
			}
		}
	})
	run := func(command ...string) {
		t.Helper()
		_, err := s.Run(t.Context(), command...)
		framework.Must(t, err)
	}
	run("stop", "prometheus")
	for _, command := range thanosCommands(t, s) {
		run(append([]string{"start"}, command...)...)
	}
	environment, err := framework.NewEnvironment(t.Context(), s, framework.Options{})
	framework.Must(t, err)
	good, bad := manage(t, environment, "good"), manage(t, environment, "bad")

	for i, trouble := range [][][]string{
		nil,
		// The querier gives partial answers until the sidecar has noticed.
		{{"kill", "prometheus-0"}},
		// No replica answers until the first sidecar has noticed, and that one has a gap.
		{{"start", "prometheus-0"}, {"kill", "sidecar-1"}, {"kill", "prometheus-1"}},
	} {
		number, version := int64(i+1), fmt.Sprint("v", i+2)
		good.Push(version, nil)
		bad.Push(version, map[string]string{"ERROR_RATE": "0.2", "EVEN": "true"})
		bad.Await("the first step", framework.ReleaseAtStep(number, 0))
		for _, command := range trouble {
			run(command...)
		}
		if st := bad.Await("the rollback", framework.RolledBack(number)).Status; st.Analysis.Verdict != v1alpha1.VerdictFail || st.Release.StepIndex > 0 {
			t.Errorf("after %v: rolled back at step %s: %s", trouble, st.Release.Position, st.Release.Message)
		}
		if st := good.Await("the promotion", framework.Promoted(number)).Status; st.Release.UnprovenSteps > 0 {
			t.Errorf("after %v: promoted without a verdict: %s", trouble, st.Analysis.Message)
		}
	}
}

// thanosCommands returns the processes of two replicas, and of a querier at the address of the sandbox's Prometheus.
func thanosCommands(t *testing.T, s *framework.Sandbox) (commands [][]string) {
	t.Helper()
	prometheus, err := framework.Binary("sandbox-prometheus")
	framework.Must(t, err)
	thanos, err := framework.Binary("sandbox-thanos")
	framework.Must(t, err)
	config, err := os.ReadFile(filepath.Join(s.Dir, "config", "prometheus.yaml"))
	framework.Must(t, err)
	querier := []string{
		"querier", "--", thanos, "query", "--query.replica-label=prometheus_replica",
		"--http-address=" + strings.TrimPrefix(framework.PrometheusURL, "http://"), "--grpc-address=127.0.0.1:0",
	}
	for i := range 2 {
		name, web, store := fmt.Sprint("prometheus-", i), fmt.Sprint("127.0.0.1:", 19090+i), fmt.Sprint("127.0.0.1:", 19190+i)
		file, data := filepath.Join(s.Dir, "config", name+".yaml"), filepath.Join(s.Dir, name)
		labeled := strings.Replace(string(config), "global:", "global:\n  external_labels: {cluster: eu-1, prometheus_replica: "+name+"}", 1)
		framework.Must(t, os.WriteFile(file, []byte(labeled), 0o600))
		commands = append(commands,
			[]string{name, "--", prometheus, "--config.file=" + file, "--storage.tsdb.path=" + data, "--web.listen-address=" + web},
			[]string{fmt.Sprint("sidecar-", i), "--", thanos, "sidecar", "--prometheus.url=http://" + web, "--tsdb.path=" + data, "--grpc-address=" + store, "--http-address=127.0.0.1:0"})
		querier = append(querier, "--endpoint="+store)
	}
	return append(commands, querier)
}

// manage deploys a shop under load, gives it a Rollout, and waits until check is content.
func manage(t *testing.T, environment *framework.Environment, namespace string) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = 6 * time.Minute
	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.LoadGateway(50)
	succeeds := func(command string) {
		f.Eventually(command+" to succeed", func(ctx context.Context) error {
			out, code, err := f.CLI(ctx, framework.Admin, command, framework.Name, "--prometheus", f.PrometheusURL)
			return framework.Expect(err == nil && code == 0, "exit code %d, %v: %s", code, err, out)
		})
	}
	succeeds("init")
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Analysis: f.ErrorAnalysis(), Steps: []v1alpha1.Step{framework.Weight(50), framework.Weight(100)}})
	succeeds("check")
	return f
}
