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

// audited starts a sandbox whose API server logs all that the controller asks of it.
func audited(t *testing.T, name string) *framework.Sandbox {
	t.Helper()
	s := framework.NewSandbox(t, name, "--scrape-interval=1s")
	framework.Must(t, audit.Log(t.Context(), s, chart.ControllerUsername))
	return s
}

// granted are the rights in the chart's roles of the controller. Roles of people,
// which are aggregated or bound by name, have other names.
func granted(t *testing.T, values map[string]any) map[audit.Right]bool {
	t.Helper()
	objects, err := chart.Render(values, chart.Cluster{APIVersions: []string{chart.MutatingAdmissionPolicyV1}})
	framework.Must(t, err)
	all, err := audit.Granted(objects, chart.ReleaseName, chart.ReleaseName+"-work")
	framework.Must(t, err)
	return all
}

// asked are the rights that the controller asked for, and those that it was refused.
func asked(t *testing.T, s *framework.Sandbox) (used, refused map[audit.Right]bool) {
	t.Helper()
	// Leases are renewed all the time: one that is in the log says that all before
	// it is.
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

// compare checks that the rights are those that are used, but for those that are
// argued for by name.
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
