package basics

import (
	"fmt"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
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
	example, err := framework.ManualBlock("notifications.md", "# A ring")
	f.Must(err)
	f.ApplyYAML(datacenter("eu-1") + datacenter("us-1") + "---\n" + example)
	f.MustKubectl(framework.Admin, "", "patch", "wcr/orders", "--type=merge", "-p", `{"spec": {"notifications": [{"channelRef": {"name": "`+server.AppChannel+`"}}]}}`)
	f.MustKubectl(framework.Admin, "", "create", "rolebinding", "dba", "--role=orders-dba", "--group=sre-leads")
	f.GrantApprove("devs", "rollouts/dba") // This permission is for Rollouts, not CassandraRollouts.
	reconcileRing(f, "orders")
	awaitRing(f, "the ring to be stable", func(r *v1alpha1.CassandraRollout) bool {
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

// awaitRing waits for a version of the CassandraRollout for which ok is true.
func awaitRing(f *framework.Fixture, what string, ok func(*v1alpha1.CassandraRollout) bool) {
	f.T.Helper()
	if _, err := framework.Await(f.T.Context(), f.Admin, &v1alpha1.CassandraRolloutList{}, f.Key("orders"), f.Timeout, ok); err != nil {
		f.Must(fmt.Errorf("cannot wait for %s: %w", what, err))
	}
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
