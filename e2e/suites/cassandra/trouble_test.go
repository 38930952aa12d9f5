package cassandra

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestCure: two of three nodes crash on the heap of their template. After one approval they get
// more heap first, one by one, and then the healthy node does.
func TestCure(t *testing.T) {
	const first, second, healthy = "eu-1/cassandra-0", "eu-1/cassandra-1", "eu-1/cassandra-2"
	s := own(t, testring.Layout{Version: "5.0.6", Datacenters: oneDatacenter, Nodes: 3, OneSet: true})
	s.create()
	s.awaitReason(v1alpha1.ReasonStable)
	for _, id := range []string{first, second} {
		// The JVM refuses to start with a smaller maximum.
		s.must(os.WriteFile(filepath.Join(s.Data(), id, "jvm.options"), []byte("-Xms400M"), 0o600))
		s.kill(id)
	}
	s.await("both nodes to crash", func() bool {
		return len(slices.DeleteFunc(s.nodes(""), func(n testring.Node) bool { return n.Crashes() < 3 })) == 2
	})
	s.push(env("HEAP", "448M"))
	s.awaitQuestion(v1alpha1.GateUnhealthy, title(first), title(second))
	s.expectStandstill()
	proceed := s.delayStart(first)
	s.approve(v1alpha1.GateUnhealthy)
	s.awaitRestart(first)
	time.Sleep(aWhile)
	s.expectOnly(first, 2)
	proceed()
	s.awaitReady(second)
	s.startLoad()
	s.awaitEnd()
	s.expectOrder(first, second, healthy)
}

// TestDayAfter: what maintenance leaves in the nodes' tables does not hold a release up. That is a
// decommissioned node, finished streams, and hints for a host that is gone.
func TestDayAfter(t *testing.T) {
	const seventh = "eu-1/cassandra-eu-1-r4-0"
	layout := usual
	layout.JMX = true
	s := own(t, layout)
	s.create()
	rack := s.NewRack("eu-1", "r4")
	env("CONFIG", "auto_bootstrap: true")(rack)
	env("JVM_OPTIONS", "-Dcassandra.ring_delay_ms=10000")(rack)
	s.must(s.Admin.Create(t.Context(), rack))
	s.awaitReady(seventh)
	host := fmt.Sprint(s.cql(seventh, "SELECT host_id FROM system.local")[0]["host_id"])
	s.startLoad()

	// Nodes delete the hints for a host when they see it leave. Save some, as a backup would.
	hints, saved := filepath.Join(s.Data(), eu3, "data", "hints"), t.TempDir()
	hasHints := func() bool {
		return len(s.cql(eu3, "SELECT files FROM system_views.pending_hints WHERE host_id = "+host)) > 0
	}
	proceed := s.delayStart(seventh)
	s.kill(seventh)
	s.await("hints for the seventh node", hasHints)
	s.must(os.CopyFS(saved, os.DirFS(hints)))
	hintsAreOld := time.After(hurried.Hints)
	proceed()
	s.awaitReady(seventh)
	s.await("the hints to be delivered", func() bool { return !hasHints() })
	// If it left now, a node that restarts would take its former address for a member that is down.
	s.await("gossip to forget the former address", func() bool {
		return !slices.ContainsFunc(s.nodes(""), func(n testring.Node) bool {
			return strings.Count(fmt.Sprint(s.cql(n.ID(), "SELECT host_id FROM system_views.gossip_info")), host) > 1
		})
	})
	s.nodetool(seventh, "decommission", "--force")
	s.must(s.Admin.Delete(t.Context(), rack))

	proceed = s.delayStart(eu3)
	s.kill(eu3)
	s.must(os.RemoveAll(hints))
	s.must(os.CopyFS(hints, os.DirFS(saved)))
	proceed()
	s.awaitReady(eu3)
	s.nodetool(eu1, "rebuild", "--keyspace", "shop", "us-1")
	<-hintsAreOld
	if !hasHints() {
		t.Fatal("no hints are left for the node that is gone")
	}
	s.expectText(fmt.Sprint(s.cql(eu1, "SELECT status_with_port FROM system_views.gossip_info")), "LEFT")
	s.expectText(fmt.Sprint(s.cql(eu1, "SELECT operation FROM system_views.streaming")), "Rebuild")

	began := time.Now()
	s.weir("restart")
	s.awaitRestart(eu1)
	if took := time.Since(began); took > 3*time.Minute {
		t.Errorf("the first node restarted after %s", took)
	}
	s.awaitEnd()
	s.expectRestarts(eu1, eu2, eu3, us1, us2, us3)
}

func (s *scene) nodetool(id string, args ...string) {
	s.t.Helper()
	program, err := framework.Binary("weir-cassandra")
	s.must(err)
	s.log("nodetool %s", args[0])
	s.sandbox(append([]string{"exec", "--", program, "nodetool", s.Layout.Version, "--port", s.node(id).Env("JMX_PORT")}, args...)...)
}

// TestMissingGrant: Weir names the grant that its role lacks, and that grant is enough.
func TestMissingGrant(t *testing.T) {
	s := own(t, testring.Layout{Version: "5.0.6", Datacenters: oneDatacenter, Nodes: 1, Env: []corev1.EnvVar{
		{Name: "CONFIG", Value: "authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\npermissions_validity: 0ms"},
	}})
	s.cql(eu1, "CREATE ROLE weir WITH LOGIN = true AND PASSWORD = 'test'")
	s.must(s.Admin.Create(t.Context(), &corev1.Secret{ObjectMeta: testring.Named("login"), StringData: map[string]string{"username": "weir", "password": "test"}}))
	s.grant("login", "system:serviceaccount:weir-system:weir", rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"secrets"}, ResourceNames: []string{"login"}, Verbs: []string{"get"}})
	s.rollout.Spec.CQL = &v1alpha1.CassandraCQL{CredentialsSecretRef: &v1alpha1.LocalSecretReference{Name: "login"}}
	s.rollout.Spec.AllowUnavailable = []string{"*"}
	s.create()
	s.expectRefusal(title(eu1), "GRANT SELECT ON KEYSPACE system_views")
	s.cql(eu1, "GRANT SELECT ON KEYSPACE system_views TO weir")
	s.weir("check")
}
