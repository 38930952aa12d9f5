package cassandra

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestUpgradeWithJobs follows the manual from 4.1 to 5.0 and its new format, in two clusters. Users only push and approve.
func TestUpgradeWithJobs(t *testing.T) {
	us := testring.Datacenter{Name: "us-1", Region: "us"}
	f := own(t, testring.Layout{Version: "4.1.10", Datacenters: []testring.Datacenter{{Name: "eu-1"}, us}, Nodes: 3, JMX: true})
	f.Timeout = 20 * time.Minute // A release also starts twelve JVMs for nodetool.
	f.register(us, v1alpha1.PodAccessDirect)
	f.Object.Spec.Datacenters[1].ClusterRef = &v1alpha1.ClusterReference{Name: us.Region}
	f.useUpgradeJobs()
	f.writeRows(func() string { return "from 4.1" })
	f.begin()

	f.push(version("5.0.6"))
	f.approveUntilEnd(1)
	f.push(env("CONFIG", "storage_compatibility_mode: UPGRADING"))
	f.approveUntilEnd(2)
	f.push(env("CONFIG", "storage_compatibility_mode: NONE"))
	f.approveUntilEnd(3)

	all := []string{eu1, eu2, eu3, us1, us2, us3}
	f.ExpectRestarts(slices.Repeat(all, 3)...)
	f.expectVersion("5.0.6", all...)
	f.expectRows()
	for _, id := range all {
		if snapshots := f.ordersFiles(id, "snapshots/*"); len(snapshots) != 3 {
			t.Errorf("%s has the snapshots %v, want one for each restart", id, snapshots)
		}
		if len(f.ordersFiles(id, "snapshots/*/nb-*-Data.db")) == 0 {
			t.Errorf("%s has no snapshot in the format of 4.1", id)
		}
		if old, current := f.ordersFiles(id, "nb-*-Data.db"), f.ordersFiles(id, "oa-*-Data.db"); len(old) > 0 || len(current) == 0 {
			t.Errorf("%s has %v in the old format and %v in the new one", id, old, current)
		}
	}
}

// TestAbortUpgrade checks that an abort takes a node back to 4.1, with the rows that it wrote as 5.0.
func TestAbortUpgrade(t *testing.T) {
	f := own(t, testring.Layout{Version: "4.1.10", Datacenters: oneDatacenter, Nodes: 3})
	f.stopAfter(1)
	f.begin()
	f.push(version("5.0.6"))
	f.awaitApprovalRequest(v1alpha1.GateSchemaFrozen)
	f.approve(v1alpha1.GateSchemaFrozen)
	f.awaitApprovalRequest("rest")
	f.expectVersion("5.0.6", eu1)

	session, err := f.Connect("eu-1", f.nodes(""))
	f.Must(err)
	defer session.Close()
	for id := firstRow; id < firstRow+largeRows; id++ {
		f.Must(session.Query("INSERT INTO shop.orders (id, note) VALUES (?, 'from 5.0')", id).Consistency(gocql.All).ExecContext(t.Context()))
	}

	f.weir("abort")
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.expectVersion("4.1.10", eu1)
	f.expectOnly(eu1, maxPods)
	if rows := f.countOwnRows(eu1); rows != largeRows {
		t.Errorf("%s has %d of %d rows", eu1, rows, largeRows)
	}
}

// TestOldImageGone aborts a release whose old image has been withdrawn. That costs one node, also after an eviction.
func TestOldImageGone(t *testing.T) {
	const tag = "5.0.4-withdrawn"

	program, err := framework.Binary("weir-cassandra")
	framework.Must(t, err)
	image := filepath.Join(filepath.Dir(program), "cassandra", tag)
	framework.Must(t, os.Symlink("5.0.4", image))
	t.Cleanup(func() { _ = os.Remove(image) }) // The test removes it too.

	f := own(t, testring.Layout{Version: tag, Datacenters: oneDatacenter, Nodes: 3})
	f.stopAfter(2)
	f.ManageRing()
	f.AwaitReason(v1alpha1.ReasonStable)
	f.push(version("5.0.4"))
	f.awaitApprovalRequest("rest")

	f.Must(os.Remove(image))
	f.weir("abort")
	f.awaitEvent("OldTemplateFailed", title(eu1))
	f.expectWhy(title(eu1), "cannot start with its old template", "kubectl weir retry")

	evicted := f.node(eu2).UID
	f.kill(eu2)
	f.AwaitNodes(eu2+" to be back", func(nodes map[string]testring.Node) bool { return nodes[eu2].IsReady() && nodes[eu2].UID != evicted })

	f.weir("retry")
	f.awaitAborted()
	for _, n := range f.nodes("") {
		if !n.IsReady() {
			t.Errorf("%s is down with %s", n.ID(), n.Spec.Containers[0].Image)
		}
	}
}

// stopAfter adds a first step that waits for the approval rest.
func (f *fixture) stopAfter(nodes int32) {
	f.Object.Spec.Steps = slices.Insert(f.Object.Spec.Steps, 0, v1alpha1.CassandraStep{
		Nodes: intstr.FromInt32(nodes), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "rest"}}},
	})
}

// useUpgradeJobs takes the Jobs from the manual, and gives them the sandbox's image.
func (f *fixture) useUpgradeJobs() {
	f.T.Helper()
	jobs, err := framework.ManualBlock("cassandra/upgrades.md", "jobs:")
	f.Must(err)
	f.Must(yaml.UnmarshalStrict([]byte(jobs), &f.Object.Spec))

	cronJobs, err := framework.ManualBlock("cassandra/upgrades.md", "# The commands of an upgrade.")
	f.Must(err)
	for _, cluster := range f.Clusters {
		for text := range strings.SplitSeq(cronJobs, "---\n") {
			cronJob := &batchv1.CronJob{}
			f.Must(yaml.UnmarshalStrict([]byte(text), cronJob))

			cronJob.Namespace = testring.Namespace
			c := &cronJob.Spec.JobTemplate.Spec.Template.Spec.Containers[0]
			c.Image, c.Env = "weir.dev/"+c.Image, []corev1.EnvVar{{Name: "DATA", Value: f.Data()}}
			f.Must(cluster.Admin.Create(f.T.Context(), cronJob))
		}
	}
}

// approveUntilEnd approves the gates that the manual names, until a release has been promoted.
func (f *fixture) approveUntilEnd(release int64) {
	f.T.Helper()
	approved := ""
	for {
		f.AwaitStatus("an approval or the end of the release", func(now *status) bool {
			isAsked := now.Wait.Gate == v1alpha1.GateSchemaFrozen || now.Wait.Gate == v1alpha1.GateIrreversible
			hasEnded := len(now.History) > 0 && now.History[0].Number == release
			return hasEnded || isAsked && now.Datacenter+now.Wait.Gate != approved
		})

		now := &f.Object.Status
		if now.Release.Stage != v1alpha1.StageProgressing {
			break
		}

		approved = now.Datacenter + now.Wait.Gate
		f.approve(now.Wait.Gate)
	}

	if last := f.Object.Status.History[0]; last.Result != v1alpha1.ResultPromoted {
		f.T.Fatalf("release %d has ended as %s: %s", last.Number, last.Result, last.Message)
	}
}

// ordersFiles returns the files of the table shop.orders on a node that match a pattern.
func (f *fixture) ordersFiles(id, pattern string) []string {
	f.T.Helper()
	files, err := filepath.Glob(filepath.Join(f.Data(), id, "data", "data", "shop", "orders-*", pattern))
	f.Must(err)

	return files
}

// countOwnRows counts the rows of the tests that one node has. It has a replica of each, and asks no other node.
func (f *fixture) countOwnRows(id string) (count int) {
	f.T.Helper()
	session, err := f.ConnectTo(f.node(id))
	f.Must(err)
	defer session.Close()

	for row := firstRow; row < firstRow+largeRows; row++ {
		if session.Query("SELECT id FROM shop.orders WHERE id = ?", row).Consistency(gocql.One).ScanContext(f.T.Context(), new(int)) == nil {
			count++
		}
	}

	return count
}
