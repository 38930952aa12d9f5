package people

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// TestPage checks that the server's dashboard shows the cluster's releases and is read-only.
func TestPage(t *testing.T) {
	f := startRelease(t, "wall", teamChannel, approvalStep(v1alpha1.ApprovalGate{Name: "leads"}))
	f.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	f.Abort()
	inside := control.NewClient(environment.Dir)
	browser := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return inside.DialContext(ctx, network, pageAddress)
	}}}
	defer browser.CloseIdleConnections()
	read := func(ctx context.Context, url string) (int, string) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
		f.Must(err)
		response, err := browser.Do(request)
		if err != nil {
			return 0, err.Error()
		}
		defer func() { _ = response.Body.Close() }()
		text, err := io.ReadAll(response.Body)
		f.Must(err)
		return response.StatusCode, string(text)
	}
	f.Eventually("the page to show the release", func(ctx context.Context) error {
		status, text := read(ctx, "http://weir.example.com/")
		if status != http.StatusOK || !strings.Contains(text, "wall/shop") || !strings.Contains(text, "prod-eu, all namespaces") {
			return fmt.Errorf("it answers %d: %s", status, text)
		}
		return nil
	})
	f.Eventually("the release's page to show the abort, and no form", func(ctx context.Context) error {
		status, text := read(ctx, "http://weir.example.com/rollouts/wall/shop")
		return framework.Expect(status == http.StatusOK && strings.Contains(text, "aborted by admin") && !strings.Contains(text, `method="post"`), "it answers %d: %s", status, text)
	})
	if status, text := read(t.Context(), "http://weir.example.org/"); status != http.StatusMisdirectedRequest {
		t.Errorf("a foreign name is answered with %d:\n%s", status, text)
	}

	warns := func(want bool) {
		t.Helper()
		f.Eventually(fmt.Sprintf("a warning about the controller: %t", want), func(ctx context.Context) error {
			if status, text := read(ctx, "http://weir.example.com/"); status != http.StatusOK || strings.Contains(text, "The controller has been down") != want {
				return fmt.Errorf("it answers %d: %s", status, text)
			}
			return nil
		})
	}
	restart := f.Suspend("stop", "start", framework.ControllerName)
	// Skip the minute that the dashboard allows for a leader change.
	f.MustKubectl(framework.Admin, "", "-n", chart.Namespace, "patch", "lease/weir", "--type=merge", "-p", `{"spec": {"renewTime": "2020-01-01T00:00:00.000000Z"}}`)
	warns(true)
	restart()
	warns(false)
}
