package cassandra

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// expectRefusal checks that "weir check" prints the phrases, and that a new template restarts no node.
func (f *fixture) expectRefusal(phrases ...string) {
	f.T.Helper()
	out := f.weirAs(framework.Carol, 3, "check")
	f.Logf("%s", out)
	f.expectText(out, phrases...)
	f.push(env("REFUSED", "true"), "eu-1")
	f.AwaitStatus("Weir to see the template", func(now *status) bool { return now.Release.Number > 0 })
	f.expectNoMoreRestarts()
	f.expectWhy(phrases...)
	f.push(env("REFUSED", ""), "eu-1")
}

// TestCheck checks that "weir check" reports in advance the problems that would block a release.
func TestCheck(t *testing.T) {
	f := shared(t)
	f.begin()
	f.expectText(f.weir("check"), "Pass nodes-may-restart", "no preStop hook")
	f.cql(eu1, "CREATE KEYSPACE single WITH replication = {'class': 'NetworkTopologyStrategy', 'eu-1': 1}")
	f.expectText(f.weirAs(framework.Carol, 3, "check"), "single", "allowUnavailable")
	f.cql(eu1, "DROP KEYSPACE single")
}

func TestBadInput(t *testing.T) {
	t.Run("datacenter name", func(t *testing.T) {
		f := shared(t)
		f.Object.Spec.Datacenters[1].Name = "us-east"
		f.ManageRing()
		f.expectRefusal("spec.datacenters", `"us-east"`, `"us-1"`, "Use that name")
	})
	t.Run("node not selected", func(t *testing.T) {
		f := shared(t)
		f.Object.Spec.Datacenters = f.Object.Spec.Datacenters[:1]
		f.ManageRing()
		f.expectRefusal("spec.datacenters", "host ID", "nodetool removenode")
	})
	t.Run("OnDelete", func(t *testing.T) {
		f := shared(t)
		strategy := func(to appsv1.StatefulSetUpdateStrategyType) {
			f.push(func(set *appsv1.StatefulSet) { set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: to} }, "us-1")
		}
		strategy(appsv1.OnDeleteStatefulSetStrategyType)
		f.ManageRing()
		f.expectRefusal("spec.updateStrategy.type", "OnDelete", "RollingUpdate")
		strategy(appsv1.RollingUpdateStatefulSetStrategyType)
	})
	t.Run("two CassandraRollouts", func(t *testing.T) {
		f := shared(t)
		f.Object.Spec.Paused = true // The older CassandraRollout wins, and would release the template.
		f.ManageRing()
		f.AwaitReason(v1alpha1.ReasonStable)
		f.Object = f.Rollout()
		f.Object.Name = "second"
		f.Create(f.Object)
		f.expectRefusal("StatefulSet cassandra-eu-1-r1", "weir.dev/rollout", "shop")
	})
}
