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
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestK8ssandra follows the manual for k8ssandra-operator: it hands a running ring to Weir, pushes twice,
// aborts, and reverts the K8ssandraCluster.
func TestK8ssandra(t *testing.T) {
	const first, second, third = "eu-1/shop-eu-1-r1-sts-0", "eu-1/shop-eu-1-r2-sts-0", "eu-1/shop-eu-1-r3-sts-0"
	f := empty(t, testring.Layout{Datacenters: oneDatacenter, Nodes: 3})
	f.startK8ssandra()
	guide, err := framework.ManualBlock("cassandra/operators.md", "# A ring in two regions")
	f.Must(err)
	f.MustKubectl(framework.Admin, guide, "create", "--dry-run=server", "-f", "-")
	manifest, err := os.ReadFile("testdata/k8ssandra.yaml")
	f.Must(err)
	f.MustKubectl(framework.Admin, strings.ReplaceAll(string(manifest), "$DATA", f.Data()), "create", "-f", "-")
	f.awaitK8ssandra()
	f.Must(f.Prepare(t.Context()))

	f.Logf("the label restarts all nodes, one at a time")
	// The operator updates one rack every 20s. Weir normally waits long enough for that, but the tests
	// shorten its waits.
	f.Object.Spec.Paused = true
	f.Object.Spec.Steps = slices.Insert(f.Object.Spec.Steps, 0, v1alpha1.CassandraStep{
		Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "rest"}}},
	})
	f.begin()
	f.editK8ssandra(`"op": "add", "path": "/spec/cassandra/datacenters/0/metadata/commonLabels/weir.dev~1rollout", "value": "shop"`)
	f.awaitK8ssandra()
	f.ExpectRestarts()
	f.weir("resume")
	f.awaitApprovalRequest("rest", "then revert the K8ssandraCluster")
	if why := f.weir("why"); strings.Contains(why, "node-state") {
		t.Errorf("why names a label that the change has not touched: %s", why)
	}
	f.approve("rest")
	f.AwaitEnd()
	f.expectOrder(first, second, third)

	f.Logf("a second push arrives during the first step")
	const variable = `"path": "/spec/cassandra/containers/0/env/0"`
	for _, push := range []struct{ op, value string }{{"add", "a"}, {"replace", "b"}} {
		f.editK8ssandra(fmt.Sprintf(`"op": %q, %s, "value": {"name": "SETTING", "value": %q}`, push.op, variable, push.value))
		f.AwaitNodes(first+" to run "+push.value, func(nodes map[string]testring.Node) bool {
			return nodes[first].IsReady() && nodes[first].Env("SETTING") == push.value
		})
	}
	f.awaitK8ssandra()
	f.awaitApprovalRequest("rest")

	f.Logf("abort and a revert undo it")
	f.weir("abort")
	f.awaitAborted()
	f.expectWhy("revert the K8ssandraCluster")
	f.editK8ssandra(`"op": "remove", ` + variable)
	f.awaitK8ssandra()
	f.AwaitReason(v1alpha1.ReasonStable)
	f.expectOrder(first, second, third, first)
	for _, n := range f.nodes("") {
		if !n.IsReady() || n.Env("SETTING") != "" {
			t.Errorf("%s is not back with the old template", n.ID())
		}
	}
	service := &corev1.Service{}
	if f.Get("shop-eu-1-service", service); service.Labels[v1alpha1.RolloutLabel] != "shop" {
		t.Errorf("the Service has lost the label: %v", service.Labels)
	}
}

func (f *fixture) startK8ssandra() {
	f.T.Helper()
	f.startOperator()
	// The released CRD has this patch. The generated one refuses what k8ssandra-operator writes.
	f.MustKubectl(framework.Admin, "", "patch", "crd/cassandradatacenters.cassandra.datastax.com", "--type=json", "-p", `[{"op": "replace",
		"path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/config", "value": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}]`)
	dir, err := framework.Binary("k8ssandra-operator")
	f.Must(err)
	f.MustKubectl(framework.Admin, "", "create", "-f", filepath.Join(dir, "crds"))
	f.AwaitCRDs(f.T, 2*time.Minute, "-f", filepath.Join(dir, "crds"))
	f.Control("start", "k8ssandra-operator", "--user", string(framework.Admin), "--env", "WATCH_NAMESPACE="+testring.Namespace,
		"--env", "K8SSANDRA_CONTROL_PLANE=true", "--env", "REQUEUE_DEFAULT_DELAY=1s",
		"--", filepath.Join(dir, "operator"), "--health-probe-bind-address=0", "--metrics-bind-address=0")
}

// editK8ssandra applies one operation of a JSON patch to the K8ssandraCluster.
func (f *fixture) editK8ssandra(operation string) {
	f.T.Helper()
	f.MustKubectl(framework.Admin, "", "patch", "k8ssandracluster/shop", "--type=json", "-p", "[{"+operation+"}]")
}

// awaitK8ssandra waits until both operators consider the newest spec done.
func (f *fixture) awaitK8ssandra() {
	f.T.Helper()
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion("k8ssandra.io/v1alpha1")
	list.SetKind("K8ssandraClusterList")
	var now map[string]any
	_, err := framework.Await(f.T.Context(), f.Admin, list, f.Key("shop"), f.Timeout, func(cluster *unstructured.Unstructured) bool {
		now, _ = cluster.Object["status"].(map[string]any)
		return now["observedGeneration"] == cluster.GetGeneration()
	})
	if err != nil {
		f.Must(fmt.Errorf("cannot wait for k8ssandra-operator: %w; its error is %v", err, now["error"]))
	}
	f.awaitOperator()
	f.Logf("the operators are done")
}
