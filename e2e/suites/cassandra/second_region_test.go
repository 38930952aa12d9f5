package cassandra

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// The tests write largeRows rows of their own, from the ID firstRow. The load uses lower IDs.
const firstRow, largeRows = 1000, 200

var firstRegion = []string{eu1, eu2, eu3}

// twoRegions returns a fixture whose second datacenter is in another cluster, behind a soak time and an approval.
func twoRegions(t *testing.T) *fixture {
	t.Helper()
	us := testring.Datacenter{Name: "us-1", Region: "us"}
	f := own(t, testring.Layout{Version: "5.0.4", Datacenters: []testring.Datacenter{{Name: "eu-1"}, us}, Nodes: 3, JMX: true})
	f.reusable = true
	if f.Admin.Get(t.Context(), client.ObjectKey{Name: us.Region}, &v1alpha1.RemoteCluster{}) != nil {
		f.register(us, v1alpha1.PodAccessDirect)
	}
	f.Object.Spec.Datacenters[1].ClusterRef = &v1alpha1.ClusterReference{Name: us.Region}
	f.Object.Spec.Between = &v1alpha1.Gates{Hold: "10s", Approvals: []v1alpha1.ApprovalGate{{Name: "next-region"}}}
	return f
}

// TestHiddenData moves the tables to an empty directory. Each node keeps its host ID, and no read fails.
func TestHiddenData(t *testing.T) {
	f := twoRegions(t)
	f.writeLargeRows()
	f.begin()
	f.push(env("CONFIG", "local_system_data_file_directory: data/data\ndata_file_directories: [data/disk2]"))
	f.AwaitReason(v1alpha1.ReasonHeld)
	f.expectWhy(title(eu1), "without most of its data", "kubectl weir abort")
	f.expectNoMoreRestarts(eu1)
	f.weir("abort")
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.expectOnly(eu1, maxPods)
	f.expectRows()
	f.push(env("CONFIG", ""))
	f.AwaitReason(v1alpha1.ReasonStable)
}

// TestCrashingNodes releases, with the default steps, a template whose nodes exit two minutes after each start.
func TestCrashingNodes(t *testing.T) {
	f := twoRegions(t)
	f.Object.Spec.Steps = nil
	f.writeLargeRows()
	f.begin()
	f.push(env("LIFETIME", "2m"))
	for crashes := range int32(3) {
		f.AwaitStatus("another crash", func(now *status) bool { return now.Release.PodFailures.Count > crashes })
	}
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.expectWhy(title(eu1), "crashed 3 times")
	if n := f.node(eu1); !n.IsReady() || n.Env("LIFETIME") != "" {
		t.Errorf("%s is not back with the old template", eu1)
	}
	f.expectOnly(eu1, maxPods)
	f.expectRows()
	f.push(env("LIFETIME", ""))
	f.AwaitReason(v1alpha1.ReasonStable)
}

// TestDamagedDisk damages the commit log of an updated node while the release waits for the second region.
func TestDamagedDisk(t *testing.T) {
	f := twoRegions(t)
	f.reusable = false
	f.writeLargeRows()
	f.begin()
	f.push(env("CONFIG", "concurrent_compactors: 1"))
	f.awaitApprovalRequest("next-region")

	segment := filepath.Join(f.Data(), eu2, "data", "commitlog", "CommitLog-7-1.log")
	f.Must(os.WriteFile(segment, []byte(strings.Repeat("damaged", 10_000)), 0o600))
	f.kill(eu2)
	f.awaitEvent("ChangeNotAtFault", title(eu2))
	f.awaitEvent("NodeLeftDown", title(eu2))
	f.approve("next-region")
	f.expectWhy(title(eu2), "is down")

	f.Must(os.Remove(segment))
	f.AwaitEnd()
	others := slices.DeleteFunc(f.Recorder.Restarts(), func(id string) bool { return id == eu2 })
	if want := []string{eu1, eu3, us1, us2, us3}; !slices.Equal(others, want) {
		t.Errorf("besides %s, %v have restarted, want %v", eu2, others, want)
	}
	for _, n := range f.nodes("") {
		if !n.IsReady() || n.Env("CONFIG") == "" {
			t.Errorf("%s is not up with the new template", n.ID())
		}
	}
	f.expectRows()
}

// TestWithdrawnChange reverts a change only in the first region. A user lets it go on to the gate of the second.
func TestWithdrawnChange(t *testing.T) {
	f := twoRegions(t)
	f.begin()
	f.push(env("CONFIG", "concurrent_compactors: 1"))
	f.AwaitRestart(eu1)
	f.push(env("CONFIG", ""), "eu-1")
	f.AwaitReason(v1alpha1.ReasonHeld)
	f.expectWhy("eu-1 no longer has the change", "kubectl weir approve")
	f.weirAs(framework.Admin, 0, "approve", regexp.MustCompile(`finding-\w+`).FindString(f.weir("why")), "--yes")
	f.awaitApprovalRequest("next-region")
	f.push(env("CONFIG", ""))
	f.AwaitReason(v1alpha1.ReasonStable)
	f.expectOnly(eu1, maxPods)
}

// TestRegionByRegion pushes a change after a major compaction, and to the second region only when the first
// has finished.
func TestRegionByRegion(t *testing.T) {
	f := twoRegions(t)
	f.writeLargeRows()
	f.writeRows(func() string { return "x" })
	f.begin()
	for _, id := range firstRegion {
		f.nodetool(id, "compact", "shop")
	}
	f.pollNodes("the nodes to report the compaction", func() bool {
		return !slices.ContainsFunc(f.cql(eu1, "SELECT dc, load FROM system_views.gossip_info"), func(row map[string]any) bool {
			load, _ := strconv.ParseFloat(fmt.Sprint(row["load"]), 64)
			return row["dc"] == "eu-1" && load > 5<<20
		})
	})
	change := env("CONFIG", "concurrent_compactors: 1")
	f.push(change, "eu-1")
	f.AwaitEnd()
	f.ExpectRestarts(firstRegion...)

	f.push(change, "us-1")
	f.AwaitStatus("the approval", func(now *status) bool {
		if strings.Contains(now.WaitingFor, "a new template") {
			t.Errorf("the release waits for %s", now.WaitingFor)
		}
		return now.Wait.Gate == "next-region"
	})
	f.expectWhy("eu-1 finished in an earlier release", "Crashes: none", "MiB")
	f.expectNoMoreRestarts(firstRegion...)
	f.approve("next-region")
	f.AwaitEnd()
	f.ExpectRestarts(eu1, eu2, eu3, us1, us2, us3)
	f.expectRows()
	f.reusable = false
}

// writeLargeRows writes 10 MB, and waits until the nodes of the first region report them as their load.
func (f *fixture) writeLargeRows() {
	f.T.Helper()
	const rowSize = 50_000
	f.writeRows(func() string {
		var note strings.Builder
		for note.Len() < rowSize {
			note.WriteString(rand.Text())
		}
		return note.String()
	})
	f.pollNodes("the nodes to report their load", func() bool {
		rows := slices.DeleteFunc(f.cql(eu1, "SELECT dc, load FROM system_views.gossip_info"), func(row map[string]any) bool {
			load, _ := strconv.ParseFloat(fmt.Sprint(row["load"]), 64)
			return row["dc"] != "eu-1" || load < largeRows*rowSize*0.9
		})
		return len(rows) >= len(firstRegion)
	})
}

// writeRows writes the tests' own rows, and flushes them in the first region.
func (f *fixture) writeRows(note func() string) {
	f.T.Helper()
	session, err := f.Connect("eu-1", f.nodes(""))
	f.Must(err)
	defer session.Close()
	// A node stores the text of each prepared statement, so literal values would add to its load.
	for id := firstRow; id < firstRow+largeRows; id++ {
		f.Must(session.Query("INSERT INTO shop.orders (id, note) VALUES (?, ?)", id, note()).Consistency(gocql.All).ExecContext(f.T.Context()))
	}
	for _, id := range firstRegion {
		f.nodetool(id, "flush", "shop")
	}
}

// expectRows checks that each datacenter finds all of the tests' own rows at LOCAL_QUORUM.
func (f *fixture) expectRows() {
	f.T.Helper()
	for _, dc := range f.Layout.Datacenters {
		session, err := f.Connect(dc.Name, f.nodes(""))
		f.Must(err)
		for id := firstRow; id < firstRow+largeRows; id++ {
			if err := session.Query("SELECT id FROM shop.orders WHERE id = ?", id).ScanContext(f.T.Context(), new(int)); err != nil {
				f.T.Errorf("%s, row %d: %v", dc.Name, id, err)
			}
		}
		session.Close()
	}
}
