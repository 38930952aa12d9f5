package install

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

// audited starts a sandbox whose API server logs all of the controller's requests.
func audited(t *testing.T, name string) *framework.Sandbox {
	t.Helper()
	s := framework.NewSandbox(t, name, "--scrape-interval=1s")
	framework.Must(t, audit.Log(t.Context(), s, chart.ControllerUsername))
	return s
}

// granted returns the rights in the controller's roles. It excludes the chart's user roles, which have
// other names.
func granted(t *testing.T, values map[string]any) map[audit.Right]bool {
	t.Helper()
	objects, err := chart.Render(values, chart.Cluster{APIVersions: []string{chart.MutatingAdmissionPolicyV1}})
	framework.Must(t, err)
	all, err := audit.Granted(objects, chart.ReleaseName, chart.ReleaseName+"-work")
	framework.Must(t, err)
	return all
}

// requestedRights returns the rights that the controller used and those that it was refused.
func requestedRights(t *testing.T, s *framework.Sandbox) (used, refused map[audit.Right]bool) {
	t.Helper()
	// Leases are renewed constantly. Once a later renewal is in the log, so are all earlier requests.
	end := time.Now()
	framework.Eventually(t, framework.DefaultTimeout, "the audit log to be written", func(context.Context) error {
		var newest time.Time
		var err error
		used, refused, newest, err = audit.Used(s.AuditLog, chart.ControllerUsername)
		if err == nil && !newest.After(end) {
			err = fmt.Errorf("it goes to %s, not to %s", newest, end)
		}
		return err
	})
	return used, refused
}

// compare checks that the granted rights match the used rights, except for the listed exemptions.
func compare(t *testing.T, granted, used, refused map[audit.Right]bool) {
	t.Helper()
	unused, occasional := unused(), occasional()
	for _, r := range slices.Sorted(maps.Keys(refused)) {
		if !granted[r] {
			t.Errorf("the controller asks for %q and is refused: grant it, or do not ask", r)
		}
	}
	for _, r := range slices.Sorted(maps.Keys(granted)) {
		if !used[r] && unused[r] == "" && occasional[r] == "" {
			t.Errorf("the chart grants %q, which nothing used: take it away, or say here why it is needed", r)
		}
	}
	for _, r := range slices.Sorted(maps.Keys(unused)) {
		if !granted[r] || used[r] {
			t.Errorf("this test argues for %q, which is used, or not granted at all", r)
		}
	}
}
