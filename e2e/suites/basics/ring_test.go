package basics

import (
	"fmt"
	"maps"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/fakering"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestRing takes the CassandraRollout of the manual through two datacenters of simulated nodes.
// A person approves each datacenter in Slack, and a calendar approves the move to the second.
func TestRing(t *testing.T) {
	t.Parallel()
	f := weirServer.NewFixture(t, "data")
	receive(f, "calendar", func(q approvalRequest) string {
		if q.Kind == "CassandraRollout" && q.Datacenter == "us-1" {
			return `{"answer": "allow"}`
		}
		return `{"answer": "deny"}`
	})
	example, err := framework.ManualBlock("operate/notifications.md", "# A ring")
	f.Must(err)
	f.ApplyYAML(datacenter("eu-1") + datacenter("us-1") + "---\n" + example)
	f.MustKubectl(framework.Admin, "", "patch", "wcr/orders", "--type=merge", "-p", `{"spec": {"notifications": [{"channelRef": {"name": "`+server.AppChannel+`"}}]}}`)
	f.MustKubectl(framework.Admin, "", "create", "rolebinding", "dba", "--role=orders-dba", "--group=sre-leads")
	f.GrantApprove("devs", "rollouts/dba") // This permission is for Rollouts, not CassandraRollouts.
	ring := fakering.Reconcile(f, "orders", 250*time.Millisecond)
	ring.Await("the ring to be stable", func(r *v1alpha1.CassandraRollout) bool {
		ready := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady)
		return ready != nil && ready.Reason == v1alpha1.ReasonStable
	})
	f.MustKubectl(framework.Admin, "", "set", "image", "statefulset/eu-1", "statefulset/us-1", "cassandra=cassandra:v2")

	const asks = "prod-eu: CassandraRollout data/orders waits for approval "
	oldButton := weirServer.AwaitButton(t, asks+"dba in eu-1, 0 of 1\nRelease 1: cassandra v1 to v2", "Approve dba")
	weirServer.Press(t, server.Carol, asks+"dba in eu-1", "Approve dba")
	weirServer.AwaitReply(t, server.Carol, "you may not answer gate dba of CassandraRollout orders: it needs verb approve on cassandrarollouts/dba")
	checkImages(f, "cassandra:v2", "cassandra:v1")
	weirServer.Press(t, server.Alice, asks+"dba in eu-1", "Approve dba")

	// The new version writes another format, so Weir asks before it updates the last datacenter.
	weirServer.AwaitButton(t, asks+"irreversible in us-1", "Approve irreversible")
	weirServer.AwaitMessage(t, "big-oa")
	checkImages(f, "cassandra:v2", "cassandra:v1")
	server.UntilAcknowledged(t, func() error { return weirServer.Chat.Forge(server.Bob, oldButton) })
	weirServer.Press(t, server.Alice, asks+"irreversible in us-1", "Approve irreversible")

	weirServer.Press(t, server.Alice, asks+"dba in us-1", "Approve dba")
	weirServer.AwaitMessage(t, "CassandraRollout data/orders has promoted release 1")
	checkImages(f, "cassandra:v2", "cassandra:v2")
	// Bob's press of the button for eu-1 has not counted in us-1.
	f.AwaitApprovals("dba by alice", "calendar by channel:calendar", "dba by bob, not accepted", "irreversible by alice", "dba by alice")
}

// datacenter returns a StatefulSet with one pod, in which no Cassandra runs.
func datacenter(name string) string {
	return fmt.Sprintf(`---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: %s, labels: {dc: %[1]s}}
spec:
  selector: {matchLabels: {dc: %[1]s}}
  template:
    metadata: {labels: {dc: %[1]s}}
    spec:
      containers: [{name: cassandra, image: "cassandra:v1", command: [sleep, "3600"]}]
`, name)
}

// checkImages checks what the node of each datacenter runs.
func checkImages(f *framework.Fixture, eu, us string) {
	f.T.Helper()
	var pods corev1.PodList
	f.Must(f.Admin.List(f.T.Context(), &pods, client.InNamespace(f.Namespace)))
	got := map[string]string{}
	for i := range pods.Items {
		got[pods.Items[i].Name] = pods.Items[i].Spec.Containers[0].Image
	}
	if want := map[string]string{"eu-1-0": eu, "us-1-0": us}; !maps.Equal(got, want) {
		framework.Unsafe(f.T, "the nodes run %v, want %v", got, want)
	}
}
