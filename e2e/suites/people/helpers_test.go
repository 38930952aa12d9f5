package people

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/server"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// approvalStep returns a step that runs one new pod until its gates are approved.
func approvalStep(gates ...v1alpha1.ApprovalGate) v1alpha1.Step {
	return v1alpha1.Step{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Approvals: gates}}
}

// bySystem returns a gate that the Channel of the same name answers.
func bySystem(name string) v1alpha1.ApprovalGate {
	return v1alpha1.ApprovalGate{Name: name, ChannelRef: &v1alpha1.ChannelReference{Name: name}}
}

// startRelease deploys a shop that reports to a Channel, and pushes v2 with Bob as its author.
func startRelease(t *testing.T, namespace, channel string, steps ...v1alpha1.Step) *framework.Fixture {
	t.Helper()
	f := weirServer.NewFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Replicas: 1, Native: true})
	f.Manage(v1alpha1.RolloutSpec{Steps: steps, Notifications: server.Notify(channel)})
	f.MustKubectl(framework.Admin, "", "annotate", "deployment/shop", v1alpha1.ChangeAuthorAnnotation+"=bob")
	f.Push("v2", nil)
	return f
}

// startExample creates a Deployment with a name, applies an example of the manual to it, and pushes v2.
func startExample(t *testing.T, namespace, name, file string) *framework.Fixture {
	t.Helper()
	f := weirServer.NewFixture(t, namespace)
	manifests, err := f.Manifests("v1", false)
	f.Must(err)
	keep := "namespace: " + namespace + "\n" // The namespace may be named like the shop.
	f.ApplyYAML(strings.NewReplacer(keep, keep, ": "+framework.Name+"\n", ": "+name+"\n", "replicas: 4\n", "replicas: 2\n").Replace(manifests))
	f.AwaitDeploymentNamed(name)
	example, err := os.ReadFile("../../../docs/examples/" + file)
	f.Must(err)
	f.ApplyYAML(string(example))
	f.AwaitNamed(name, "the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	f.MustKubectl(framework.Admin, "", "set", "image", "deployment/"+name, name+"=weir.dev/shop:v2")
	return f
}

// manualBlock returns the code block of a page that begins with a text.
func manualBlock(t *testing.T, page, begin string) string {
	t.Helper()
	block, err := framework.ManualBlock(page, begin)
	framework.Must(t, err)
	return block
}

// awaitChannel waits until the Ready condition of a Channel has a text in its message.
func awaitChannel(t *testing.T, name, text string) {
	t.Helper()
	framework.Eventually(t, framework.DefaultTimeout, fmt.Sprintf("Channel %s to say %q", name, text), func(ctx context.Context) error {
		// A new annotation makes the server check the Channel now, and not in a minute.
		channel := &v1alpha1.Channel{}
		channel.Name = name
		patch := fmt.Appendf(nil, `{"metadata": {"annotations": {"at": %q}}}`, time.Now().Format(time.TimeOnly))
		if err := environment.Admin.Patch(ctx, channel, client.RawPatch(types.MergePatchType, patch)); err != nil {
			return err
		}
		ready := meta.FindStatusCondition(channel.Status.Conditions, v1alpha1.ConditionReady)
		return framework.Expect(ready != nil && strings.Contains(ready.Message, text), "it says %v", ready)
	})
}

// serve answers requests at an address in the sandbox until the test ends.
func serve(t *testing.T, address string, handler http.HandlerFunc) {
	t.Helper()
	listener, err := control.NewClient(environment.Dir).Listen(t.Context(), "tcp", address)
	framework.Must(t, err)
	receiver := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}
	go func() { _ = receiver.Serve(listener) }() // It ends with the test.
	t.Cleanup(func() { _ = receiver.Close() })
}
