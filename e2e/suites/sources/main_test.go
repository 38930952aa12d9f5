// Package sources releases versions on a real control plane, and judges them with metrics from
// sources other than Prometheus.
package sources

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own. Tests that restart the
// controller are not parallel, and so run alone.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "sources", framework.Options{}))
}

// says waits until the output of kubectl weir why contains text.
func says(f *framework.Fixture, text string) {
	f.T.Helper()
	f.Eventually("the Rollout to say "+text, func(ctx context.Context) error {
		out, _, err := f.CLI(ctx, framework.Admin, "why", framework.Name, "--details")
		if err == nil && !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			err = fmt.Errorf("it says: %s", out)
		}
		return err
	})
}
