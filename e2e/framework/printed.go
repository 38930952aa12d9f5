package framework

import (
	"bytes"
	"context"
	"fmt"
	"strings"
)

// Printed returns the manifests that 'kubectl weir init' prints for a workload under load, unchanged. It returns
// an error until Prometheus has enough samples for init to see the latency and to fit the steps.
func (s *Shop) Printed(ctx context.Context, workload string) (string, error) {
	cmd, err := command(ctx, "weir", "init", workload, "--prometheus", s.PrometheusURL, "--namespace", s.Namespace, "--kubeconfig", s.Kubeconfig(Admin))
	if err != nil {
		return "", err
	}
	var out, warnings bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &warnings
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("cannot run init: %w: %s", err, &warnings)
	}

	manifests := out.String()
	isComplete := strings.Contains(manifests, "type: Latency") && strings.Contains(manifests, "steps:")
	return manifests, Expect(isComplete, "init has too few samples:\n%s%s", manifests, &warnings)
}
