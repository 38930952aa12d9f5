package people

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestUsedRights checks that the server uses every right that the chart grants, and is refused none. As
// the only parallel test it runs last, so it also sees refusals from the other tests.
func TestUsedRights(t *testing.T) {
	t.Parallel()
	f := startRelease(t, "rights", server.AppChannel, approvalStep(v1alpha1.ApprovalGate{Name: "leads"}, bySystem("missing")))
	f.GrantApprove("sre-leads", "rollouts/leads")
	f.AwaitEvent("NoClearAnswer", "there is no such Channel")
	weirServer.Press(t, server.Alice, "rights/shop waits for approval", "Approve leads")
	f.AwaitApprovals("leads by alice")

	unused := map[audit.Right]string{
		"list weir.dev/channels":       "informers of an API server older than 1.34 list before they watch",
		"list weir.dev/rolloutclasses": "the same",
		"list namespaces":              "the same",
	}
	objects, err := chart.Render(map[string]any{"server": map[string]any{"enabled": true, "clusterName": "prod-eu", "page": map[string]any{"enabled": true}}}, chart.Cluster{})
	f.Must(err)
	granted, err := audit.Granted(objects, "weir-server", "weir-server-work")
	f.Must(err)
	if len(granted) == 0 {
		t.Fatal("the chart grants the server no rights")
	}
	end := time.Now()
	var refused map[audit.Right]bool
	f.Eventually("the audit log to show every granted right", func(context.Context) error {
		used, denied, newest, err := audit.Used(environment.AuditLog, server.Username)
		if refused = denied; err != nil {
			return err
		}
		if !newest.After(end) { // The server renews its lease all the time.
			return fmt.Errorf("it goes to %s, not to %s", newest, end)
		}
		idle := slices.DeleteFunc(slices.Sorted(maps.Keys(granted)), func(r audit.Right) bool { return used[r] || unused[r] != "" })
		return framework.Expect(len(idle) == 0, "the server does not use %q: take them away, or say here why they are needed", idle)
	})
	for _, r := range slices.Sorted(maps.Keys(refused)) {
		t.Errorf("the server asks for %q and is refused: grant it, or do not ask", r)
	}
}
