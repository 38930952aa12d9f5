package region

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/gorilla/websocket"
	"k8s.io/client-go/rest"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
)

// Port forwarding over a WebSocket: each message starts with the number of its channel, and the
// server's first message on each channel holds only the port.
const (
	channelProtocol           = "v4.channel.k8s.io"
	dataChannel, errorChannel = 0, 1
	maxMessage                = 1 << 20
)

// Tunnel returns a dialer that reaches a pod through the API server, or nil if the pods of this
// cluster are dialed directly. The dialer takes the pod's IP address and port.
func (c *Cluster) Tunnel(namespace, pod string) DialFunc {
	if c.podAccess != v1alpha1.PodAccessPortForward {
		return nil
	}
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		target, err := netip.ParseAddrPort(address)
		if err != nil {
			return nil, fmt.Errorf("cannot forward to %q: %w", address, err)
		}
		socket, err := c.forward(ctx, namespace, pod, target.Port())
		if err != nil {
			return nil, err
		}
		// Use a pipe, which survives a missed deadline as a TCP connection does. A WebSocket does not.
		near, far := net.Pipe()
		safe.Go(func() { send(socket, far) })
		safe.Go(func() { receive(socket, far) })
		return tunnel{Conn: near, remote: net.TCPAddrFromAddrPort(target)}, nil
	}
}

func (c *Cluster) forward(ctx context.Context, namespace, pod string, port uint16) (*websocket.Conn, error) {
	tlsConfig, err := rest.TLSConfigFor(c.config)
	if err != nil {
		return nil, fmt.Errorf("cannot configure TLS: %w", err)
	}
	path, err := url.JoinPath(c.config.Host, "api/v1/namespaces", namespace, "pods", pod, "portforward")
	if err != nil {
		return nil, fmt.Errorf("cannot forward to pod %s: %w", pod, err)
	}
	header := http.Header{"User-Agent": {c.config.UserAgent}}
	if token := c.config.BearerToken; token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	dialer := websocket.Dialer{NetDialContext: c.config.Dial, TLSClientConfig: tlsConfig, HandshakeTimeout: timeout, Subprotocols: []string{channelProtocol}}
	socket, response, err := dialer.DialContext(ctx, "wss"+strings.TrimPrefix(path, "https")+"?ports="+strconv.Itoa(int(port)), header) //nolint:bodyclose // the library has read and closed it
	switch {
	case err != nil && response != nil:
		return nil, fmt.Errorf("the API server answers pods/portforward for %s with %s", pod, response.Status)
	case err != nil:
		return nil, fmt.Errorf("cannot forward to pod %s: %w", pod, err)
	}
	socket.SetReadLimit(maxMessage)
	return socket, nil
}

// send copies from the pipe to the pod until either is closed.
func send(socket *websocket.Conn, pipe net.Conn) {
	defer func() { _ = socket.Close() }()
	message := make([]byte, 32<<10)
	message[0] = dataChannel
	for {
		n, err := pipe.Read(message[1:])
		if err != nil || socket.WriteMessage(websocket.BinaryMessage, message[:1+n]) != nil {
			return
		}
	}
}

// receive copies from the pod to the pipe until either is closed, or the kubelet reports an error.
func receive(socket *websocket.Conn, pipe net.Conn) {
	defer func() { _ = pipe.Close() }()
	opened := map[byte]bool{}
	for {
		_, message, err := socket.ReadMessage()
		switch {
		case err != nil:
			return
		case len(message) < 2:
		case !opened[message[0]]:
			opened[message[0]] = true
		case message[0] == errorChannel:
			return
		default:
			if _, err := pipe.Write(message[1:]); err != nil {
				return
			}
		}
	}
}

// tunnel reports the pod as its peer, because drivers identify a host by that address.
type tunnel struct {
	net.Conn
	remote net.Addr
}

func (t tunnel) RemoteAddr() net.Addr { return t.remote }
