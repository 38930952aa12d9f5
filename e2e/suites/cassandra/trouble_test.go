package cassandra

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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

// TestRecovery makes two of three nodes crash for lack of heap. After one approval, they restart with more
// heap one at a time, before the healthy node does.
func TestRecovery(t *testing.T) {
	const first, second, healthy = "eu-1/cassandra-0", "eu-1/cassandra-1", "eu-1/cassandra-2"
	f := own(t, testring.Layout{Version: "5.0.6", Datacenters: oneDatacenter, Nodes: 3, OneSet: true})
	f.ManageRing()
	f.AwaitReason(v1alpha1.ReasonStable)
	for _, id := range []string{first, second} {
		// The JVM refuses to start with a smaller maximum.
		f.Must(os.WriteFile(filepath.Join(f.Data(), id, "jvm.options"), []byte("-Xms400M"), 0o600))
		f.kill(id)
	}
	f.AwaitNodes("both nodes to crash", func(nodes map[string]testring.Node) bool {
		return nodes[first].Crashes() >= 3 && nodes[second].Crashes() >= 3
	})
	f.push(env("HEAP", "448M"))
	f.awaitEvent(v1alpha1.ConditionDegraded, "down")
	f.awaitApprovalRequest(v1alpha1.GateUnhealthy, title(first), title(second))
	f.expectNoMoreRestarts()
	proceed := f.DelayStart(first)
	f.approve(v1alpha1.GateUnhealthy)
	f.AwaitRestart(first)
	f.ConsistentlyRing("the second node waits", restartWindow, func() error { return only(f.Recorder.Restarts(), first, 2) })
	proceed()
	f.AwaitReady(second)
	f.LoadRing()
	f.AwaitEnd()
	f.awaitEvent("Recovered")
	f.expectOrder(first, second, healthy)
}

// TestDayAfter checks that leftovers of maintenance do not block a release: a decommissioned node,
// finished streams, and hints for a removed host.
func TestDayAfter(t *testing.T) {
	const seventh = "eu-1/cassandra-eu-1-r4-0"
	layout := defaultLayout
	layout.JMX = true
	f := own(t, layout)
	f.ManageRing()
	rack := f.NewRack("eu-1", "r4")
	env("CONFIG", "auto_bootstrap: true")(rack)
	env("JVM_OPTIONS", "-Dcassandra.ring_delay_ms=10000")(rack)
	f.Must(f.Admin.Create(t.Context(), rack))
	f.AwaitReady(seventh)
	host := fmt.Sprint(f.cql(seventh, "SELECT host_id FROM system.local")[0]["host_id"])
	f.LoadRing()

	// Nodes delete the hints for a host when they see it leave. Save some, as a backup would.
	hints, saved := filepath.Join(f.Data(), eu3, "data", "hints"), t.TempDir()
	hasHints := func() bool {
		return len(f.cql(eu3, "SELECT files FROM system_views.pending_hints WHERE host_id = "+host)) > 0
	}
	proceed := f.DelayStart(seventh)
	f.kill(seventh)
	f.pollNodes("hints for the seventh node", hasHints)
	f.Must(os.CopyFS(saved, os.DirFS(hints)))
	hintsAreOld := time.After(fastTiming.Hints)
	proceed()
	f.AwaitReady(seventh)
	f.pollNodes("the hints to be delivered", func() bool { return !hasHints() })
	// If the node left now, a restarting peer would mistake its former address for a member that is down.
	f.pollNodes("gossip to forget the former address", func() bool {
		return !slices.ContainsFunc(f.nodes(""), func(n testring.Node) bool {
			return strings.Count(fmt.Sprint(f.cql(n.ID(), "SELECT host_id FROM system_views.gossip_info")), host) > 1
		})
	})
	f.nodetool(seventh, "decommission", "--force")
	f.Must(f.Admin.Delete(t.Context(), rack))

	proceed = f.DelayStart(eu3)
	f.kill(eu3)
	f.Must(os.RemoveAll(hints))
	f.Must(os.CopyFS(hints, os.DirFS(saved)))
	proceed()
	f.AwaitReady(eu3)
	f.nodetool(eu1, "rebuild", "--keyspace", "shop", "us-1")
	<-hintsAreOld
	if !hasHints() {
		t.Fatal("no hints are left for the node that is gone")
	}
	f.expectText(fmt.Sprint(f.cql(eu1, "SELECT status_with_port FROM system_views.gossip_info")), "LEFT")
	f.expectText(fmt.Sprint(f.cql(eu1, "SELECT operation FROM system_views.streaming")), "Rebuild")

	f.restartTwo()
	f.AwaitEnd()
	f.ExpectRestarts(eu1, eu2)
}

func (f *fixture) nodetool(id string, args ...string) {
	f.T.Helper()
	program, err := framework.Binary("weir-cassandra")
	f.Must(err)
	f.Logf("nodetool %s", args[0])
	f.Control(append([]string{"exec", "--", program, "nodetool", f.Layout.Version, "--port", f.node(id).Env("JMX_PORT")}, args...)...)
}

// TestMissingGrant checks that Weir reports a missing grant, and that the guide's grants are sufficient.
// Before Cassandra 5.0.5, they cannot be given for the whole keyspace.
func TestMissingGrant(t *testing.T) {
	f := own(t, testring.Layout{Version: "5.0.4", Datacenters: oneDatacenter, Nodes: 1, Env: []corev1.EnvVar{
		{Name: "CONFIG", Value: "authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\npermissions_validity: 0ms"},
	}})
	f.cql(eu1, "CREATE ROLE weir WITH LOGIN = true AND PASSWORD = 'test'")
	f.Must(f.Admin.Create(t.Context(), &corev1.Secret{ObjectMeta: testring.Named("login"), StringData: map[string]string{"username": "weir", "password": "test"}}))
	f.grant("login", "system:serviceaccount:weir-system:weir", rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"secrets"}, ResourceNames: []string{"login"}, Verbs: []string{"get"}})
	f.Object.Spec.CQL = &v1alpha1.CassandraCQL{CredentialsSecretRef: &v1alpha1.LocalSecretReference{Name: "login"}}
	f.Object.Spec.AllowUnavailable = []string{"*"}
	f.ManageRing()
	guide, err := framework.ManualBlock("cassandra/README.md", "CREATE ROLE")
	f.Must(err)
	grants := regexp.MustCompile(`GRANT .*;`).FindAllString(guide, -1)
	f.expectRefusal(append([]string{title(eu1)}, grants...)...)
	f.cql(eu1, grants...)
	f.weir("check")
}

// TestAbortCutOff checks that an abort rolls back a node that is ready but cut off from its peers by
// internode encryption.
func TestAbortCutOff(t *testing.T) {
	f := own(t, testring.Layout{Version: "5.0.4", Datacenters: oneDatacenter, Nodes: 3})
	keystore := filepath.Join(f.Data(), "keystore")
	f.Control("exec", "--", "keytool", "-genkeypair", "-keyalg", "RSA", "-dname", "CN=shop", "-storepass", "cassandra", "-keystore", keystore)
	f.ManageRing()
	f.AwaitReason(v1alpha1.ReasonStable)
	f.push(env("CONFIG", fmt.Sprintf("server_encryption_options: {internode_encryption: all, optional: false, "+
		"keystore: %q, keystore_password: cassandra, truststore: %[1]q, truststore_password: cassandra}", keystore)))
	f.AwaitRestart(eu1)
	f.AwaitReady(eu1)
	f.expectWhy(title(eu1), "has received nothing", "kubectl weir abort")
	f.weir("abort")
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	if n := f.node(eu1); !n.IsReady() || n.Env("CONFIG") != "" {
		t.Errorf("%s is not back with the old template", eu1)
	}
	f.expectOnly(eu1, maxPods)
	f.cql(eu1, "SELECT note FROM shop.orders WHERE id = 0")
}
