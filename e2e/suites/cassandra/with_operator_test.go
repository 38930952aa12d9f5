package cassandra

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestOperator checks that the real cass-operator writes the StatefulSets and starts Cassandra in the
// pods, while Weir decides when a node restarts.
func TestOperator(t *testing.T) {
	const first, second, third = "eu-1/shop-eu-1-r1-sts-0", "eu-1/shop-eu-1-r2-sts-0", "eu-1/shop-eu-1-r3-sts-0"
	f := empty(t, testring.Layout{Datacenters: oneDatacenter, Nodes: 3})
	f.startOperator()
	// Validate the guide's datacenter, but run a variant adapted to the sandbox.
	guide, err := framework.ManualBlock("cassandra/operators.md", "# A datacenter")
	f.Must(err)
	f.MustKubectl(framework.Admin, guide, "create", "--dry-run=server", "-f", "-")
	guide, err = framework.ManualBlock("cassandra/operators.md", "# Its CassandraRollout")
	f.Must(err)
	var documented v1alpha1.CassandraRollout
	f.Must(yaml.UnmarshalStrict([]byte(guide), &documented))
	manifest, err := os.ReadFile("testdata/datacenter.yaml")
	f.Must(err)
	f.MustKubectl(framework.Admin, strings.ReplaceAll(string(manifest), "$DATA", f.Data()), "create", "-f", "-")
	f.Must(f.Prepare(t.Context()))
	f.awaitOperator()

	f.Logf("kubectl weir init prints the guide's CassandraRollout, and its steps work as printed")
	printed := f.shell("kubectl weir init wcr/shop -n shop")
	steps := f.Object.Spec.Steps
	f.Object = &v1alpha1.CassandraRollout{}
	f.Must(yaml.UnmarshalStrict([]byte(printed), f.Object))
	if diff := cmp.Diff(documented.Spec, f.Object.Spec); diff != "" {
		t.Fatalf("the spec differs (-guide +printed):\n%s", diff)
	}
	f.Object.Spec.Steps = steps // They have a shorter soak time.
	// The operator updates one rack every 20s. Weir normally waits long enough for that, but the tests
	// shorten its waits.
	f.Object.Spec.Paused = true
	f.begin()
	for _, command := range regexp.MustCompile(`(?m)^#     (.*)$`).FindAllStringSubmatch(printed, -1) {
		f.Logf("%s\n%s", command[1], f.shell(command[1]))
	}
	f.awaitOperator()

	f.Logf("a new version is held in all racks, and then released")
	f.MustKubectl(framework.Admin, "", "patch", "cassdc/eu-1", "--type=merge", "-p", `{"spec": {"serverVersion": "5.0.6", "serverImage": "weir.dev/cassandra:5.0.6"}}`)
	f.awaitOperator()
	f.ExpectRestarts()
	f.weir("resume")
	f.AwaitEnd()
	// The operator labels pods by name. If a label lands on a replacement pod, the operator never starts
	// that pod, and Weir replaces it.
	f.expectOrder(first, second, third)
	f.expectVersion("5.0.6", first, second, third)
	if label := f.node(first).Labels[v1alpha1.RolloutLabel]; label != "shop" {
		t.Errorf("the operator sets the label %s to %q, want shop", v1alpha1.RolloutLabel, label)
	}

	f.Logf("the operator does not undo kubectl weir restart")
	f.weir("restart", "--rack", "r2")
	f.AwaitStatus("the next release", func(now *status) bool { return now.Release.Stage == v1alpha1.StageProgressing })
	f.AwaitEnd()
	f.expectOrder(first, second, third, second)
	f.expectNoMoreRestarts(f.Recorder.Restarts()...)

	f.Logf("a stop is refused while a template is held")
	const variable = "/spec/podTemplateSpec/spec/containers/0/env/0"
	stop := []string{"patch", "cassdc/eu-1", "-n", testring.Namespace, "--dry-run=server", "--type=merge", "-p", `{"spec": {"stopped": true}}`}
	f.MustKubectl(framework.Admin, "", stop...)
	f.weir("pause")
	f.MustKubectl(framework.Admin, "", "patch", "cassdc/eu-1", "--type=json", "-p", `[{"op": "add", "path": "`+variable+`", "value": {"name": "HEAP", "value": "1K"}}]`)
	f.awaitOperator()
	_, _, err = f.Kubectl(t.Context(), framework.Admin, "", stop...)
	f.expectText(fmt.Sprint(err), "spec.stopped may not be true", "Finish the release")
	f.expectWhy("kubectl weir abort", "then revert the CassandraDatacenter")

	f.Logf("a node that cannot start comes back by itself, although the operator replaces its pod after each attempt")
	f.weir("resume")
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.expectWhy(title(first), "3 pods in a row", "server-system-logger", "revert the CassandraDatacenter")
	if n := f.node(first); !n.IsReady() || n.Env("HEAP") != "" {
		t.Errorf("%s is not back with the old template", first)
	}
	f.MustKubectl(framework.Admin, "", "patch", "cassdc/eu-1", "--type=json", "-p", `[{"op": "remove", "path": "`+variable+`"}]`)
	f.awaitOperator()
	f.AwaitReason(v1alpha1.ReasonStable)
	// The operator's template for the second rack lacks the restart annotation, so it counts as a new revision.
	f.expectOrder(first, second, third, second, first, second)
}

// shell runs a command as an administrator who has kubectl and the plugin, and returns its standard output.
func (f *fixture) shell(command string) string {
	f.T.Helper()
	dir := f.T.TempDir()
	for name, binary := range map[string]string{"kubectl": "sandbox-kubectl", "kubectl-weir": "weir"} {
		path, err := framework.Binary(binary)
		f.Must(err)
		f.Must(os.Symlink(path, filepath.Join(dir, name)))
	}
	var messages strings.Builder
	sh := exec.CommandContext(f.T.Context(), "sh", "-c", command)
	sh.Env, sh.Stderr = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "KUBECONFIG="+f.Kubeconfig(framework.Admin)), &messages
	out, err := sh.Output()
	if err != nil {
		f.T.Fatalf("%s: %v\n%s%s", command, err, out, &messages)
	}
	return string(out)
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
