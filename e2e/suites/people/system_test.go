package people

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestReceiverOfTheManual runs the Python receiver as it is printed. It denies one release and allows another.
func TestReceiverOfTheManual(t *testing.T) {
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Fatalf("the receiver of the manual needs Python 3: %v", err)
	}
	_, _, err = environment.Kubectl(t.Context(), framework.Admin, "", "-n", chart.Namespace, "create", "secret", "generic", "change-board",
		"--from-literal=url=http://"+boardHost+":8090/", "--from-literal=secret="+server.EncodedSigningKey())
	framework.Must(t, err)
	frozen := startExample(t, "shop", "pay", "15-change-board.yaml")
	frozen.AwaitEvent("NoClearAnswer", "cannot reach "+boardHost)

	// The sandbox has no image for the receiver's Deployment, so the API server only validates it.
	frozen.MustKubectl(framework.Admin, manualBlock(t, "gates/webhooks.md", "apiVersion: apps/v1"), "apply", "--dry-run=server", "-f", "-")
	file := filepath.Join(environment.Dir, "receiver.py")
	frozen.Must(os.WriteFile(file, []byte(manualBlock(t, "gates/webhooks.md", "import base64")), 0o600))
	frozen.Control("start", "change-board", "--env", "SECRET="+server.EncodedSigningKey(), "--env", "PORT=8090", "--", python, file)

	free := startExample(t, "lab", "pay", "15-change-board.yaml")
	free.AwaitApprovals("change-board by channel:change-board")
	free.AwaitNamed("pay", "the promotion", framework.Promoted(1))
	frozen.AwaitNamed("pay", "the release to be denied", func(r *v1alpha1.Rollout) bool {
		return strings.Contains(r.Status.Release.Message, "rejected by channel:change-board: stocktaking until Monday")
	})
}

// TestUnclearAnswers covers what depends on the server's own HTTP client: its timeout, and that it
// follows no redirect. Package webhook tests the other answers.
func TestUnclearAnswers(t *testing.T) {
	var requests sync.Map // The keys are "PATH TYPE".
	serve(t, badIP+":8080", func(w http.ResponseWriter, r *http.Request) {
		var message struct{ Type string }
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		requests.Store(r.URL.Path+" "+message.Type, true)
		switch r.URL.Path {
		case "/hang":
			<-r.Context().Done()
		case "/redirect":
			http.Redirect(w, r, "/allow", http.StatusTemporaryRedirect)
		case "/allow":
			_, _ = io.WriteString(w, `{"answer": "allow"}`)
		}
	})
	for _, name := range []string{"hang", "redirect", "events"} {
		framework.Must(t, weirServer.CreateWebhookChannel(t.Context(), name, "http://"+badHost+":8080/"+name))
	}
	f := startRelease(t, "unclear", "events", approvalStep(bySystem("hang"), bySystem("redirect")))
	f.AwaitEvent("NoClearAnswer", "does not follow redirects")
	f.AwaitEvent("NoClearAnswer", badHost+" does not answer in time")
	f.Await("the release to wait", framework.InState(v1alpha1.ReasonWaitingForApproval))
	f.AwaitApprovals()
	if _, followed := requests.Load("/allow approval.waiting"); followed {
		t.Error("the server followed a redirect")
	}
	for _, request := range []string{"/events ping", "/events release.started"} {
		f.Eventually("the request "+request, func(context.Context) error {
			_, arrived := requests.Load(request)
			return framework.Expect(arrived, "it has not arrived")
		})
	}
}

// TestSystemsPort checks that the documented values let the server connect to the receiver.
func TestSystemsPort(t *testing.T) {
	var values map[string]any
	framework.Must(t, yaml.Unmarshal([]byte(manualBlock(t, "gates/webhooks.md", "server:")), &values))
	own, _ := values["server"].(map[string]any)
	own["enabled"], own["clusterName"] = true, server.Cluster
	objects, err := chart.Render(values, chart.Cluster{})
	framework.Must(t, err)
	for _, o := range objects {
		if o.GetKind() != "NetworkPolicy" || o.GetName() != server.Name {
			continue
		}
		if egress, err := yaml.Marshal(o.Object["spec"]); err != nil || !strings.Contains(string(egress), "port: 8080") {
			t.Errorf("the server may not connect to port 8080: %v\n%s", err, egress)
		}
		return
	}
	t.Error("there is no NetworkPolicy of the server")
}
