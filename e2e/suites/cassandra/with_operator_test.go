package cassandra

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestOperator: the real cass-operator writes the StatefulSets and starts Cassandra in the pods,
// while Weir decides when a node restarts.
func TestOperator(t *testing.T) {
	const first, second, third = "eu-1/shop-eu-1-r1-sts-0", "eu-1/shop-eu-1-r2-sts-0", "eu-1/shop-eu-1-r3-sts-0"
	f := empty(t, testring.Layout{Datacenters: oneDatacenter, Nodes: 3})
	f.startOperator()
	manifest, err := os.ReadFile("testdata/datacenter.yaml")
	f.Must(err)
	f.MustKubectl(framework.Admin, strings.ReplaceAll(string(manifest), "$DATA", f.Data()), "create", "-f", "-")
	f.Must(f.Prepare(t.Context()))
	// The operator writes a rack every 20 s. Weir usually waits that out, but here it is in a hurry.
	f.Object.Spec.Paused = true
	f.begin()
	f.awaitOperator()

	f.Logf("a new version is held in all racks, and then released")
	f.MustKubectl(framework.Admin, "", "patch", "cassdc/eu-1", "--type=merge", "-p", `{"spec": {"serverVersion": "5.0.6", "serverImage": "weir.dev/cassandra:5.0.6"}}`)
	f.awaitOperator()
	f.ExpectRestarts()
	f.weir("resume")
	f.AwaitEnd()
	f.ExpectRestarts(first, second, third)
	f.expectVersion("5.0.6", first, second, third)

	f.Logf("the operator does not undo kubectl weir restart")
	f.weir("restart", "--rack", "r2")
	f.AwaitStatus("the next release", func(now *status) bool { return now.Release.Stage == v1alpha1.StageProgressing })
	f.AwaitEnd()
	f.expectStandstill(first, second, third, second)

	f.Logf("an abort takes back a node that cannot start")
	const variable = "/spec/podTemplateSpec/spec/containers/0/env/0"
	f.weir("pause")
	f.MustKubectl(framework.Admin, "", "patch", "cassdc/eu-1", "--type=json", "-p", `[{"op": "add", "path": "`+variable+`", "value": {"name": "HEAP", "value": "1K"}}]`)
	f.awaitOperator()
	f.weir("resume")
	// The operator deletes the pod after each crash, so Weir never counts three and does not act.
	before := len(f.Recorder.Restarts())
	f.AwaitNodes("the operator to replace the pod", func(map[string]testring.Node) bool { return len(f.Recorder.Restarts()) >= before+2 })
	f.weir("abort")
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.AwaitReady(first)
	f.expectOrder(first, second, third, second, first)
}

func (f *fixture) startOperator() {
	f.T.Helper()
	dir, err := framework.Binary("cass-operator")
	f.Must(err)
	f.MustKubectl(framework.Admin, "", "create", "-f", filepath.Join(dir, "crds"))
	f.AwaitCRDs(f.T, 2*time.Minute, "-f", filepath.Join(dir, "crds"))
	f.MustKubectl(framework.Admin, "", "create", "configmap", "images", "--from-file", filepath.Join(dir, "image_config.yaml"))
	f.MustKubectl(framework.Admin, "", "label", "configmap", "images", "k8ssandra.io/config=image")
	f.Control("start", "cass-operator", "--user", string(framework.Admin), "--env", "WATCH_NAMESPACE="+testring.Namespace,
		"--", filepath.Join(dir, "operator"), "--health-probe-bind-address=0")
}

// awaitOperator waits until the operator considers the newest spec done.
func (f *fixture) awaitOperator() {
	f.T.Helper()
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion("cassandra.datastax.com/v1beta1")
	list.SetKind("CassandraDatacenterList")
	_, err := framework.Await(f.T.Context(), f.Admin, list, f.Key("eu-1"), f.Timeout, func(datacenter *unstructured.Unstructured) bool {
		now, _ := datacenter.Object["status"].(map[string]any)
		return now["observedGeneration"] == datacenter.GetGeneration() && now["cassandraOperatorProgress"] == "Ready"
	})
	if err != nil {
		f.Must(fmt.Errorf("cannot wait for cass-operator: %w", err))
	}
}
