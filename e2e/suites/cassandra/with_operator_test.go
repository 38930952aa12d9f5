package cassandra

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestOperator: the real cass-operator writes the StatefulSets and starts Cassandra in the pods,
// while Weir decides when a node restarts.
func TestOperator(t *testing.T) {
	const first, second, third = "eu-1/shop-eu-1-r1-sts-0", "eu-1/shop-eu-1-r2-sts-0", "eu-1/shop-eu-1-r3-sts-0"
	s := empty(t, testring.Layout{Datacenters: oneDatacenter, Nodes: 3})
	s.startOperator()
	manifest, err := os.ReadFile("testdata/datacenter.yaml")
	s.must(err)
	s.kubectl(strings.ReplaceAll(string(manifest), "$DATA", s.Data()), "create", "-f", "-")
	s.must(s.Prepare(t.Context()))
	// The operator writes a rack every 20 s. Weir usually waits that out, but here it is in a hurry.
	s.rollout.Spec.Paused = true
	s.begin()
	s.awaitOperator()

	s.log("a new version is held in all racks, and then released")
	s.kubectl("", "patch", "cassdc/eu-1", "--type=merge", "-p", `{"spec": {"serverVersion": "5.0.6", "serverImage": "weir.dev/cassandra:5.0.6"}}`)
	s.awaitOperator()
	s.expectRestarts()
	s.weir("resume")
	s.awaitEnd()
	s.expectRestarts(first, second, third)
	s.expectVersion("5.0.6", first, second, third)

	s.log("the operator does not undo kubectl weir restart")
	s.weir("restart", "--rack", "r2")
	s.awaitReason(v1alpha1.ReasonReleasing)
	s.awaitEnd()
	s.expectStandstill(first, second, third, second)

	s.log("an abort takes back a node that cannot start")
	const variable = "/spec/podTemplateSpec/spec/containers/0/env/0"
	s.weir("pause")
	s.kubectl("", "patch", "cassdc/eu-1", "--type=json", "-p", `[{"op": "add", "path": "`+variable+`", "value": {"name": "HEAP", "value": "1K"}}]`)
	s.awaitOperator()
	s.weir("resume")
	// The operator deletes the pod after each crash, so Weir never counts three and does not act.
	before := len(s.witness.Restarts())
	s.await("the operator to replace the pod", func() bool { return len(s.witness.Restarts()) >= before+2 })
	s.weir("abort")
	s.awaitReason(v1alpha1.ReasonRolledBack)
	s.awaitReady(first)
	s.expectOrder(first, second, third, second, first)
}

func (s *scene) startOperator() {
	s.t.Helper()
	dir, err := framework.Binary("cass-operator")
	s.must(err)
	s.kubectl("", "create", "-f", filepath.Join(dir, "crds"))
	s.AwaitCRDs(s.t, 2*time.Minute, "-f", filepath.Join(dir, "crds"))
	s.kubectl("", "create", "configmap", "images", "--from-file", filepath.Join(dir, "image_config.yaml"))
	s.kubectl("", "label", "configmap", "images", "k8ssandra.io/config=image")
	s.sandbox("start", "cass-operator", "--user", string(framework.Admin), "--env", "WATCH_NAMESPACE="+testring.Namespace,
		"--", filepath.Join(dir, "operator"), "--health-probe-bind-address=0")
}

// awaitOperator waits until the operator considers the newest spec done.
func (s *scene) awaitOperator() {
	s.t.Helper()
	datacenter := &unstructured.Unstructured{}
	datacenter.SetAPIVersion("cassandra.datastax.com/v1beta1")
	datacenter.SetKind("CassandraDatacenter")
	s.await("cass-operator", func() bool {
		s.must(s.Admin.Get(s.t.Context(), client.ObjectKey{Namespace: testring.Namespace, Name: "eu-1"}, datacenter))
		status, _ := datacenter.Object["status"].(map[string]any)
		return status["observedGeneration"] == datacenter.GetGeneration() && status["cassandraOperatorProgress"] == "Ready"
	})
}

func (s *scene) kubectl(stdin string, args ...string) {
	s.t.Helper()
	_, _, err := s.Kubectl(s.t.Context(), framework.Admin, stdin, append(args, "--namespace", testring.Namespace)...)
	s.must(err)
}
