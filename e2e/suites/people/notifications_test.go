package people

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestNotifications is the first hour with the documentation: a greeting, a question, and
// the command in it, pasted unchanged.
func TestNotifications(t *testing.T) {
	if messages := chat.Messages(); len(messages) > 0 {
		t.Fatalf("the chat shows %+v before anybody has given its URL away", messages)
	}
	framework.Eventually(t, patience, "the Channel to say that there is no Secret", func(context.Context) error {
		return channelSays(t, `Secret "slack" does not exist in namespace "weir-system"`)
	})
	began := time.Now()
	kubectl(t, framework.Admin, "-n", chart.Namespace, "create", "secret", "generic", "slack", "--from-literal=url="+chat.AddWebhook("releases"))
	reads(t, "Weir in cluster prod-eu reports releases here.")
	if took := time.Since(began); took > 75*time.Second {
		t.Errorf("the greeting came after %s, and the manual says within a minute", took)
	}
	framework.Eventually(t, patience, "the Channel to say that the greeting has arrived", func(context.Context) error {
		return channelSays(t, "The chat accepted the last message.")
	})

	hello := newHello(t)
	question := reads(t, "prod-eu: hello/hello waits for approval sre-leads, 0 of 1")
	if want := "Release 1: hello v1 to v2, "; !strings.Contains(question, want) {
		t.Errorf("the question does not name the version by %q:\n%s", want, question)
	}
	command := strings.Split(question, "`")[1]
	paste(t, framework.Alice, command)
	reads(t, "prod-eu: hello/hello has promoted release 1")

	slowChat(t, hello)
	for _, m := range chat.Messages() {
		t.Logf("%s shows:\n%s", m.Channel, m.Text)
	}
}

// slowChat hangs the chat for a whole release: the rollback does not wait for it, and people
// read what is true afterwards.
func slowChat(t *testing.T, hello *framework.Shop) {
	t.Helper()
	answer := chat.Hang()
	defer answer()
	kubectl(t, framework.Admin, "-n", hello.Namespace, "set", "image", "deployment/hello", "hello=weir.dev/shop:v3")
	awaitHello(t, hello, "the question", func(r *v1alpha1.Rollout) bool { return r.Status.WaitingFor == "approval sre-leads 0/1" })
	paste(t, framework.Admin, "kubectl weir abort hello -n hello")
	awaitHello(t, hello, "the rollback", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Stage == v1alpha1.StageAborted })
	before := len(chat.Messages())
	answer()
	text := reads(t, "has rolled back release 2")
	if !strings.Contains(text, "Reason: aborted by admin") {
		t.Errorf("the message does not give the reason:\n%s", text)
	}
	for _, m := range chat.Messages()[before:] {
		if strings.Contains(m.Text, "waits for approval") {
			t.Errorf("the chat shows a question that is over:\n%s", m.Text)
		}
	}
}

// newHello makes the Deployment of the example, and releases its second version.
func newHello(t *testing.T) *framework.Shop {
	t.Helper()
	hello, err := environment.NewNamespace(t.Context(), "hello")
	must(t, err)
	example, err := os.ReadFile("../../../docs/examples/13-ask-in-chat.yaml")
	must(t, err)
	release(t, hello, "hello", string(example))
	return hello
}

// release makes a Deployment and the objects of an example for it, and releases its second
// version.
func release(t *testing.T, s *framework.Shop, name, example string) {
	t.Helper()
	manifests, err := s.Manifests("v1", false)
	must(t, err)
	namespace := "namespace: " + s.Namespace + "\n" // It may have the name that is replaced.
	manifests = strings.NewReplacer(namespace, namespace, ": "+framework.Name+"\n", ": "+name+"\n", "replicas: 4\n", "replicas: 2\n").Replace(manifests)
	apply(t, s, manifests)
	kubectl(t, framework.Admin, "-n", s.Namespace, "rollout", "status", "deployment/"+name, "--timeout=60s")
	apply(t, s, example)
	await(t, s, name, "the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	kubectl(t, framework.Admin, "-n", s.Namespace, "set", "image", "deployment/"+name, name+"=weir.dev/shop:v2")
}

func awaitHello(t *testing.T, hello *framework.Shop, what string, ok framework.Condition) {
	t.Helper()
	await(t, hello, "hello", what, ok)
}

// await waits for a state of a Rollout.
func await(t *testing.T, s *framework.Shop, name, what string, ok framework.Condition) {
	t.Helper()
	framework.Eventually(t, patience, what, func(ctx context.Context) error {
		var r v1alpha1.Rollout
		if err := s.Admin.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: name}, &r); err != nil {
			return err
		}
		if !ok(&r) {
			return fmt.Errorf("%s", framework.Describe(&r))
		}
		return nil
	})
}

func apply(t *testing.T, s *framework.Shop, manifests string) {
	t.Helper()
	_, _, err := s.Kubectl(t.Context(), framework.Admin, manifests, "apply", "-n", s.Namespace, "-f", "-")
	must(t, err)
}

func kubectl(t *testing.T, user framework.User, args ...string) string {
	t.Helper()
	out, _, err := environment.Kubectl(t.Context(), user, "", args...)
	must(t, err)
	return out
}

// paste runs a command in a shell that has kubectl and its plugin, as a user.
func paste(t *testing.T, user framework.User, command string) {
	t.Helper()
	kubectl, err := framework.Binary("sandbox-kubectl")
	must(t, err)
	plugin, err := framework.Binary("kubectl-weir")
	must(t, err)
	dir := t.TempDir()
	must(t, os.Symlink(kubectl, filepath.Join(dir, "kubectl")))
	shell := exec.CommandContext(t.Context(), "sh", "-c", command)
	shell.Env = append(os.Environ(), "KUBECONFIG="+environment.Kubeconfig(user), "PATH="+dir+":"+filepath.Dir(plugin)+":"+os.Getenv("PATH"))
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%s as %s: %v: %s", command, user, err, out)
	}
}

// channelSays checks the message of the chart's Channel.
func channelSays(t *testing.T, want string) error {
	t.Helper()
	out := kubectl(t, framework.Admin, "get", "wch", "releases", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].message}`)
	if !strings.Contains(out, want) {
		return fmt.Errorf("the Channel says %q, not %q", out, want)
	}
	return nil
}

// TestOneMessageForLetGo: the chat reports neither the rollback nor the promotion that the status
// goes through when somebody takes a workload away from Weir during a release.
func TestOneMessageForLetGo(t *testing.T) {
	useChat(t)
	s, err := environment.NewNamespace(t.Context(), "glass")
	must(t, err)
	example, err := os.ReadFile("../../../docs/examples/13-ask-in-chat.yaml")
	must(t, err)
	release(t, s, "hello", string(example))
	reads(t, "glass/hello waits for approval")
	before := len(chat.Messages())
	paste(t, framework.Admin, "kubectl weir letgo hello -n glass")
	reads(t, "glass/hello is no longer managed by Weir")
	awaitHello(t, s, "the end of the release", func(r *v1alpha1.Rollout) bool { return !r.Status.Release.Stage.UnderWay() })
	// A new release is the least urgent news: whatever else there was to send comes before it.
	after, err := environment.NewNamespace(t.Context(), "after")
	must(t, err)
	release(t, after, "next", "{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: next}, spec: {workloadRef: {kind: Deployment, name: next}}}")
	reads(t, "after/next has started release 1")
	for _, m := range chat.Messages()[before:] {
		if strings.Contains(m.Text, "glass/hello") && !strings.Contains(m.Text, "no longer managed") {
			t.Errorf("the chat also shows:\n%s", m.Text)
		}
	}
}
