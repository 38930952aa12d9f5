package people

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestUsedRights comes last: the other tests together use all rights of the server, and it
// has asked for no others.
func TestUsedRights(t *testing.T) {
	unused := map[audit.Right]string{
		"list weir.dev/channels": "informers of an API server older than 1.34 list before they watch",
		"list namespaces":        "the same",
	}
	objects, err := chart.Render(map[string]any{"server": map[string]any{"enabled": true, "clusterName": "prod-eu", "page": map[string]any{"enabled": true}}}, chart.Cluster{})
	must(t, err)
	granted, err := audit.Granted(objects, "weir-server", "weir-server-work")
	must(t, err)
	end := time.Now()
	var used, refused map[audit.Right]bool
	framework.Eventually(t, patience, "the audit log to be written", func(context.Context) error {
		var newest time.Time
		used, refused, newest, err = audit.Used(environment.AuditLog, serverUser)
		if err == nil && !newest.After(end) { // Its lease is renewed all the time.
			err = fmt.Errorf("it goes to %s, not to %s", newest, end)
		}
		return err
	})
	for _, r := range slices.Sorted(maps.Keys(refused)) {
		t.Errorf("the server asks for %q and is refused: grant it, or do not ask", r)
	}
	for _, r := range slices.Sorted(maps.Keys(granted)) {
		if _, argued := unused[r]; !used[r] && !argued {
			t.Errorf("the chart grants %q, which the server does not use: take it away, or say here why it is needed", r)
		}
	}
}
