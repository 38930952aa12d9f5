package node

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
)

// Kill kills the container with an ID from a pod's status.
func (n *Node) Kill(ctx context.Context, containerID string) error {
	return n.ctr(ctx, "tasks", "kill", "--signal=SIGKILL", strings.TrimPrefix(containerID, "containerd://"))
}

// ctr runs a command of the node's containerd.
func (n *Node) ctr(ctx context.Context, args ...string) error {
	flags := []string{"--address", n.path("containerd.sock"), "--namespace", "k8s.io"}
	cmd := exec.CommandContext(ctx, n.Program("ctr"), append(flags, args...)...) //nolint:gosec // The test supplies the arguments.
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot run ctr %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}
