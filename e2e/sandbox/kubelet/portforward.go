package kubelet

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"k8s.io/cri-streaming/pkg/streaming/portforward"
)

// The timeouts of the real kubelet.
const (
	streamIdleTimeout     = 4 * time.Hour
	streamCreationTimeout = 30 * time.Second
)

// handlePortForward serves the pods/portforward subresource with the code that
// container runtimes use.
func (k *kubelet) handlePortForward(w http.ResponseWriter, r *http.Request) {
	worker, ok := k.find(r.PathValue("namespace"), r.PathValue("pod"))
	if !ok {
		http.Error(w, "no such pod on this node", http.StatusNotFound)
		return
	}
	options, err := portforward.NewV4Options(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	pod := worker.current()
	portforward.ServePortForward(w, r, podIP(pod.Status.PodIP), pod.Name, string(pod.UID), options,
		streamIdleTimeout, streamCreationTimeout, portforward.SupportedProtocols)
}

// podIP forwards to a pod's address. A real runtime uses the pod's loopback
// address, which pods here do not have.
type podIP string

// PortForward copies in both directions until one side closes.
func (ip podIP) PortForward(ctx context.Context, _, _ string, port int32, stream io.ReadWriteCloser) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(string(ip), strconv.Itoa(int(port))))
	if err != nil {
		return fmt.Errorf("cannot connect to the pod: %w", err)
	}
	defer func() { _ = conn.Close() }()
	ended := make(chan error, 2)
	go func() { _, err := io.Copy(conn, stream); ended <- err }()
	go func() { _, err := io.Copy(stream, conn); ended <- err }()
	return <-ended
}
