package cassandra

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// expectRefusal expects that check reports some phrases, and that a new template restarts nothing.
func (s *scene) expectRefusal(phrases ...string) {
	s.t.Helper()
	out := s.weirAs(framework.Carol, 3, "check")
	s.log("%s", out)
	s.expectText(out, phrases...)
	s.push(env("REFUSED", "true"), "eu-1")
	s.await("Weir to see the template", func() bool { return s.rollout.Status.Release.Number > 0 })
	s.expectStandstill()
	s.expectWhy(phrases...)
	s.push(env("REFUSED", ""), "eu-1")
}

// TestCheck: people learn on the first day what would keep a release from starting.
func TestCheck(t *testing.T) {
	s := shared(t)
	s.begin()
	s.expectText(s.weir("check"), "Pass nodes-may-restart", "no preStop hook")
	s.cql(eu1, "CREATE KEYSPACE single WITH replication = {'class': 'NetworkTopologyStrategy', 'eu-1': 1}")
	s.expectText(s.weirAs(framework.Carol, 3, "check"), "single", "allowUnavailable")
	s.cql(eu1, "DROP KEYSPACE single")
}

func TestBadInput(t *testing.T) {
	t.Run("datacenter name", func(t *testing.T) {
		s := shared(t)
		s.rollout.Spec.Datacenters[1].Name = "us-east"
		s.create()
		s.expectRefusal("spec.datacenters", `"us-east"`, `"us-1"`, "Use that name")
	})
	t.Run("node not selected", func(t *testing.T) {
		s := shared(t)
		s.rollout.Spec.Datacenters = s.rollout.Spec.Datacenters[:1]
		s.create()
		s.expectRefusal("spec.datacenters", "host ID", "nodetool removenode")
	})
	t.Run("OnDelete", func(t *testing.T) {
		s := shared(t)
		strategy := func(to appsv1.StatefulSetUpdateStrategyType) {
			s.push(func(set *appsv1.StatefulSet) { set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: to} }, "us-1")
		}
		strategy(appsv1.OnDeleteStatefulSetStrategyType)
		s.create()
		s.expectRefusal("spec.updateStrategy.type", "OnDelete", "RollingUpdate")
		strategy(appsv1.RollingUpdateStatefulSetStrategyType)
	})
	t.Run("two CassandraRollouts", func(t *testing.T) {
		s := shared(t)
		s.rollout.Spec.Paused = true // The older one counts, and would release the template.
		s.create()
		s.awaitReason(v1alpha1.ReasonStable)
		s.rollout = s.Rollout()
		s.rollout.Name = "second"
		s.must(s.Admin.Create(t.Context(), s.rollout))
		s.expectRefusal("StatefulSet cassandra-eu-1-r1", "weir.dev/rollout", "shop")
	})
}
