//go:build e2e

package test

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/e2e/sandbox/cluster"
	"github.com/weir-dev/weir/e2e/sandbox/internal/testbox"
)

// TestRegions checks that a region runs its own pods in its own address range.
func TestRegions(t *testing.T) {
	box, err := testbox.Up(t.Context(), "regions", append(small, "--regions=us")...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := box.Down(); err != nil {
			t.Error(err)
		}
	})
	us := "--kubeconfig=" + cluster.Kubeconfig(cluster.RegionDir(box.Dir, "us"), "admin", true)
	box.Run(t, "kubectl", us, "run", "echo", "--image=test", "--restart=Never", "--command", "--", "printenv", "POD_IP")
	box.Run(t, "kubectl", us, "wait", "pod/echo", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=2m")
	if got := box.Run(t, "kubectl", us, "logs", "echo"); !strings.HasPrefix(got, "10.245.") {
		t.Errorf("the region's pod has the address %q, want one in 10.245.0.0/16", got)
	}
	if got := box.Run(t, "kubectl", "get", "pods", "--output=name"); got != "" {
		t.Errorf("the first cluster has pods: %s", got)
	}
}
