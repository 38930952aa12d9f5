// Package capacity releases Deployments with capacity.type Replace, under a real ResourceQuota and with
// metrics that a real Prometheus scrapes from pods under load.
package capacity

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "capacity", framework.Options{}))
}

// timeout bounds each wait. A rolling update under a quota waits for one pod after another to terminate.
const timeout = 150 * time.Second

// deploy starts a shop under load and under a quota of pods.
func deploy(t *testing.T, namespace string, quota int, opts framework.ShopOptions) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = timeout
	f.MustKubectl(framework.Admin, "", "create", "quota", "pods", fmt.Sprintf("--hard=pods=%d", quota))
	f.Eventually("the quota to be enforced", func(context.Context) error {
		var q corev1.ResourceQuota
		f.Get("pods", &q)
		return framework.Expect(len(q.Status.Used) > 0, "it has no status")
	})
	if opts.Native {
		f.Deploy(opts)
		f.LoadService(framework.GatewayRate) // The analysis has no other requests.
	} else {
		f.DeployUnderLoad(opts)
	}
	return f
}

// withoutSurge returns a function that gives a Deployment the strategy from the manual.
func withoutSurge(t *testing.T) func(*appsv1.Deployment) {
	t.Helper()
	block, err := framework.ManualBlock("workloads/capacity.md", "kind: Deployment")
	framework.Must(t, err)
	var manual appsv1.Deployment
	framework.Must(t, yaml.UnmarshalStrict([]byte(block), &manual))
	return func(d *appsv1.Deployment) { d.Spec.Strategy = manual.Spec.Strategy }
}

// applyExample creates the example's Rollout with a short drain. Steps, if any, replace the example's.
func applyExample(f *framework.Fixture, routed bool, steps ...v1alpha1.Step) {
	f.T.Helper()
	text, err := os.ReadFile("../../../docs/examples/24-replace.yaml")
	f.Must(err)
	rollout, template, _ := strings.Cut(string(text), "---\n")
	f.ApplyYAML(template)
	var r v1alpha1.Rollout
	f.Must(yaml.UnmarshalStrict([]byte(rollout), &r))
	r.Spec.Capacity.ScaleDownDelay = "2s"
	if !routed {
		r.Spec.Traffic = nil
	}
	if len(steps) > 0 {
		r.Spec.Steps = steps
	}
	f.Manage(r.Spec)
}

// awaitPods waits until the stable version and the canary of a release have these numbers of pods.
func awaitPods(f *framework.Fixture, r *v1alpha1.Rollout, stable, canary int) {
	f.T.Helper()
	f.Eventually(fmt.Sprintf("%d stable and %d canary pods", stable, canary), func(context.Context) error {
		s, c := len(f.PodsOf(r.Status.Stable.Revision)), len(f.PodsOf(r.Status.Canary.Revision))
		return framework.Expect(s == stable && c == canary, "there are %d and %d", s, c)
	})
}

// expectAvailable fails the test if the ReplicaSets have fewer available pods at any time until it ends.
func expectAvailable(f *framework.Fixture, least int32) {
	f.T.Helper()
	w, err := framework.Watch[*appsv1.ReplicaSet](f.T.Context(), f.Admin, &appsv1.ReplicaSetList{}, client.InNamespace(f.Namespace))
	f.Must(err)
	f.T.Cleanup(func() {
		available, sum := map[string]int32{}, int32(0)
		for _, set := range w.Stop() {
			pods := min(set.Status.AvailableReplicas, *set.Spec.Replicas)
			sum += pods - available[set.Name]
			available[set.Name] = pods
			if sum < least {
				framework.Unsafe(f.T, "the available pods were %v, want at least %d in all", available, least)
				return
			}
		}
		f.Must(w.Gap())
	})
}

// expectRollback checks that the analysis rolls release 1 back, and that v1 then has all pods and requests.
func expectRollback(f *framework.Fixture, replicas int32) {
	f.T.Helper()
	r := f.Await("the rollback", framework.RolledBack(1))
	if release := r.Status.Release; release.Cause != v1alpha1.CauseFailed || !strings.Contains(release.Message, "the analysis failed: errors: ") {
		f.T.Errorf("want a rollback by the analysis, got %s: %s", release.Cause, release.Message)
	}
	f.Must(f.AwaitDeployment(f.T.Context(), "all pods to be stable", func(d *appsv1.Deployment) bool {
		return d.Spec.Paused && d.Status.UpdatedReplicas == 0 && d.Status.AvailableReplicas == replicas
	}))
	awaitPods(f, r, int(replicas), 0)
	f.TrafficRestored()
	expectOnly(f, "v1")
}

// expectOnly checks that one version answers all requests.
func expectOnly(f *framework.Fixture, version string) {
	f.T.Helper()
	from, to := f.Sample(time.Second)
	for name := range f.Loads {
		f.ShareIs(name, version, 1, from, to)
	}
}

// says is met in a state whose message contains a text.
func says(state, text string) framework.Condition {
	return func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == state && strings.Contains(framework.Message(r), text)
	}
}
