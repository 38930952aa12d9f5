package consumers

import (
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// startBroker starts a broker on the sandbox's loopback interface, and returns its address.
func startBroker(t *testing.T) string {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(func(network, address string) (net.Listener, error) {
		l, err := control.NewClient(environment.Dir).Listen(t.Context(), network, address)
		return halfOpenListener{l, t.Context().Done()}, err
	}))
	framework.Must(t, err)
	t.Cleanup(broker.Close)
	return broker.ListenAddrs()[0]
}

// halfOpenListener hides that a client has closed its connection, until done is closed. Unlike Kafka, kfake starts
// a member's session only if it can answer the request to join. A consumer that stops while it joins would
// otherwise never expire, and keep its partitions.
type halfOpenListener struct {
	net.Listener
	done <-chan struct{}
}

func (l halfOpenListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return halfOpenConn{conn, l.done}, err
}

type halfOpenConn struct {
	net.Conn
	done <-chan struct{}
}

func (c halfOpenConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		<-c.done
	}
	return n, err
}
