package people

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// signingKey is one as the documentation makes it.
var signingKey = "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32)))

// TestSystems: the receiver of the documentation refuses one release and lets another go on,
// while others answer badly, which approves nothing and delays nobody.
func TestSystems(t *testing.T) {
	useChat(t)
	bad := newBadSystem(t)
	gates := []string{"hang", "redirect", "error", "huge", "assent"}
	odd, err := environment.NewNamespace(t.Context(), "odd")
	must(t, err)
	for _, name := range append(gates, "events") {
		secretFor(t, name, "http://"+badHost+":8080/"+name)
		apply(t, odd, systemChannel(name))
	}
	release(t, odd, "four", askingRollout("four", gates[:4]))
	release(t, odd, "one", askingRollout("one", gates[4:]))
	bad.await(t, "/hang approval.waiting")

	example, err := os.ReadFile("../../../docs/examples/15-change-board.yaml")
	must(t, err)
	secretFor(t, "change-board", "http://"+boardHost+":8090/")
	frozen, err := environment.NewNamespace(t.Context(), "shop")
	must(t, err)
	release(t, frozen, "pay", string(example))
	explained(t, frozen, "Gate change-board has had no clear answer from Channel change-board since 20", "cannot reach "+boardHost)
	startReceiver(t)
	free, err := environment.NewNamespace(t.Context(), "lab")
	must(t, err)
	release(t, free, "pay", string(example))
	await(t, free, "pay", "the release to go on", framework.AtStep(1))
	answeredAtOnce(t, free)
	await(t, frozen, "pay", "the release to be refused", func(r *v1alpha1.Rollout) bool {
		return strings.Contains(r.Status.Release.Message, "rejected by channel:change-board: stocktaking until Monday")
	})
	reads(t, "Reason: gate change-board was rejected by channel:change-board: stocktaking until Monday")

	explained(t, odd, "Gate hang", "bad.tools.svc does not answer in time")
	explained(t, odd, "Gate redirect", "does not follow redirects")
	explained(t, odd, "Gate error", "answers 500 Internal Server Error")
	explained(t, odd, "Gate huge", "more than 64 KiB")
	explained(t, odd, "Gate assent", `an unknown "answer"`)
	for _, name := range []string{"four", "one"} {
		await(t, odd, name, "the release to wait", framework.InState(v1alpha1.ReasonWaitingForApproval))
	}
	var approvals v1alpha1.ApprovalList
	must(t, environment.Admin.List(t.Context(), &approvals, client.InNamespace(odd.Namespace)))
	if len(approvals.Items) > 0 {
		t.Errorf("no clear answer is an Approval all the same: %+v", approvals.Items)
	}
	if slices.Contains(bad.all(), "/allow") {
		t.Error("the server followed a redirect")
	}
	bad.await(t, "/events ping")
	bad.await(t, "/events release.started")
}

// TestSystemsPort: by the values of the documentation the server may connect to the receiver.
func TestSystemsPort(t *testing.T) {
	var values map[string]any
	must(t, yaml.Unmarshal([]byte(printed(webhooks, "server:")), &values))
	server, _ := values["server"].(map[string]any)
	server["enabled"], server["clusterName"] = true, "prod-eu"
	objects, err := chart.Render(values, chart.Cluster{})
	must(t, err)
	for _, o := range objects {
		if o.GetKind() != "NetworkPolicy" || o.GetName() != serverName {
			continue
		}
		if egress, err := yaml.Marshal(o.Object["spec"]); err != nil || !strings.Contains(string(egress), "port: 8080") {
			t.Errorf("the server may not connect to port 8080: %v\n%s", err, egress)
		}
		return
	}
	t.Error("there is no NetworkPolicy of the server")
}

// useChat lets the chart's Channel post, where no test has done that before.
func useChat(t *testing.T) {
	t.Helper()
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: "slack"},
		StringData: map[string]string{"url": chat.AddWebhook("releases")},
	}
	must(t, client.IgnoreAlreadyExists(environment.Admin.Create(t.Context(), secret)))
}

// answeredAtOnce checks that no other system, of which one hangs for 15 seconds, has kept an
// answer waiting.
func answeredAtOnce(t *testing.T, s *framework.Shop) {
	t.Helper()
	var r v1alpha1.Rollout
	must(t, environment.Admin.Get(t.Context(), client.ObjectKey{Namespace: s.Namespace, Name: "pay"}, &r))
	var approvals v1alpha1.ApprovalList
	must(t, environment.Admin.List(t.Context(), &approvals, client.InNamespace(s.Namespace)))
	if len(approvals.Items) != 1 || approvals.Items[0].Spec.Approver.Username != "channel:change-board" {
		t.Fatalf("want one Approval by the Channel, got %+v; the Rollout is %s", approvals.Items, framework.Describe(&r))
	}
	if took := approvals.Items[0].CreationTimestamp.Sub(r.Status.Release.StartTime.Time); took > 12*time.Second {
		t.Errorf("the release was approved %s after its beginning", took)
	}
}

// startReceiver runs the receiver of the documentation as it is printed. An API server takes the
// Deployment for it, which the sandbox has no image for.
func startReceiver(t *testing.T) {
	t.Helper()
	_, _, err := environment.Kubectl(t.Context(), framework.Admin, printed(webhooks, "apiVersion: apps/v1"), "apply", "--dry-run=server", "-f", "-")
	must(t, err)
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Fatalf("the receiver of the documentation needs Python 3: %v", err)
	}
	file := filepath.Join(environment.Dir, "receiver.py")
	must(t, os.WriteFile(file, []byte(printed(webhooks, "import base64")), 0o600))
	_, err = environment.Run(t.Context(), "start", "change-board", "--env", "SECRET="+signingKey, "--env", "PORT=8090", "--", python, file)
	must(t, err)
}

// secretFor stores where a system is, as the documentation says.
func secretFor(t *testing.T, name, url string) {
	t.Helper()
	kubectl(t, framework.Admin, "-n", chart.Namespace, "create", "secret", "generic", name, "--from-literal=url="+url, "--from-literal=secret="+signingKey)
}

func systemChannel(name string) string {
	return fmt.Sprintf("{apiVersion: weir.dev/v1alpha1, kind: Channel, metadata: {name: %s}, spec: {type: Webhook, webhook: {secretRef: {name: %[1]s}}}}", name)
}

// askingRollout has a step with gates that Channels of their names answer.
func askingRollout(name string, gates []string) string {
	var approvals []string
	for _, gate := range gates {
		approvals = append(approvals, fmt.Sprintf("{name: %s, channelRef: {name: %[1]s}}", gate))
	}
	return fmt.Sprintf(`apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: %s}
spec:
  workloadRef: {kind: Deployment, name: %[1]s}
  notifications: [{channelRef: {name: events}}]
  steps: [{replicas: 1, gates: {approvals: [%s]}}]
`, name, strings.Join(approvals, ", "))
}

// explained waits for an Event that begins with a text and has another.
func explained(t *testing.T, s *framework.Shop, begin, text string) {
	t.Helper()
	framework.Eventually(t, patience, fmt.Sprintf("an Event %q with %q", begin, text), func(ctx context.Context) error {
		var list eventsv1.EventList
		if err := environment.Admin.List(ctx, &list, client.InNamespace(s.Namespace)); err != nil {
			return err
		}
		var notes []string
		for i := range list.Items {
			e := &list.Items[i]
			if e.Reason == "NoClearAnswer" && strings.HasPrefix(e.Note, begin) && strings.Contains(e.Note, text) {
				return nil
			}
			notes = append(notes, e.Note)
		}
		return fmt.Errorf("there are %q", notes)
	})
}

// badSystem is a server whose answers are no clear ones, but for /allow.
type badSystem struct {
	mutex sync.Mutex
	// requests are their paths, and those of events with the types.
	requests []string
}

func newBadSystem(t *testing.T) *badSystem {
	t.Helper()
	bad := &badSystem{}
	serve(t, badIP+":8080", bad)
	return bad
}

// serve answers requests at an address in the sandbox until the test ends.
func serve(t *testing.T, address string, handler http.Handler) {
	t.Helper()
	listener, err := control.NewClient(environment.Dir).Listen(t.Context(), "tcp", address)
	must(t, err)
	server := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // It ends with the test.
	t.Cleanup(func() { _ = server.Close() })
}

func (b *badSystem) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var message struct{ Type string }
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	b.mutex.Lock()
	b.requests = append(b.requests, r.URL.Path, r.URL.Path+" "+message.Type)
	b.mutex.Unlock()
	const allow = `{"answer": "allow"}`
	switch r.URL.Path {
	case "/hang":
		<-r.Context().Done()
	case "/redirect":
		http.Redirect(w, r, "/allow", http.StatusTemporaryRedirect)
	case "/error":
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, allow)
	case "/huge":
		_, _ = io.WriteString(w, strings.Repeat(" ", 2<<20)+allow)
	case "/assent":
		_, _ = io.WriteString(w, `{"answer": "yes"}`)
	case "/allow":
		_, _ = io.WriteString(w, allow)
	}
}

func (b *badSystem) all() []string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return slices.Clone(b.requests)
}

// await waits for a request.
func (b *badSystem) await(t *testing.T, request string) {
	t.Helper()
	framework.Eventually(t, patience, "the request "+request, func(context.Context) error {
		if all := b.all(); !slices.Contains(all, request) {
			return fmt.Errorf("there are %q", all)
		}
		return nil
	})
}
