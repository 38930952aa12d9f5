package nodes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// fake is a connection with configurable delays.
type fake struct {
	takes  time.Duration
	err    error
	opened int
	closed atomic.Int32
	// closing is how long it takes to close the connection.
	closing time.Duration
}

func (f *fake) query(ctx context.Context) (*ring.Answer, error) {
	select {
	case <-time.After(f.takes):
		return &ring.Answer{HostID: "a"}, f.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (f *fake) probe(ctx context.Context, _ string) bool {
	_, err := f.query(ctx)
	return err == nil
}

func (f *fake) close() {
	f.closed.Add(1)
	time.Sleep(f.closing)
}

// clientOf returns a Client that connects to the fakes, which are keyed by IP address.
func clientOf(nodes map[string]*fake) *Client {
	return newClient(func(target Target) (connection, error) {
		f := nodes[target.IP]
		if f == nil {
			return nil, errors.New("connection refused")
		}
		f.opened++
		return f, nil
	})
}

// TestSlowNode checks that a poll does not wait for a slow node, and that the next poll returns its answer.
func TestSlowNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &fake{takes: 8 * time.Second}
		c := clientOf(map[string]*fake{"1": {}, "2": slow})
		targets := []Target{{Pod: "a", IP: "1"}, {Pod: "b", IP: "2"}, {Pod: "c", IP: "3"}}
		began := time.Now()
		answers := c.Ask(t.Context(), targets)
		if took := time.Since(began); took != pollTimeout {
			t.Errorf("the poll took %s, want %s", took, pollTimeout)
		}
		if a := answers["a"]; a.Answer == nil || a.Err != nil || !a.At.Equal(began) {
			t.Errorf("the fast node: %+v", a)
		}
		if b := answers["b"]; b.Answer != nil || b.Err != nil {
			t.Errorf("a slow node has neither answered nor failed yet: %+v", b)
		}
		if silent := answers["c"]; silent.Answer != nil || silent.Err == nil {
			t.Errorf("the silent node: %+v", silent)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		slow.takes = time.Hour
		if b := c.Ask(t.Context(), targets)["b"]; b.Answer == nil || !b.At.Equal(began) {
			t.Errorf("the late answer: %+v", b)
		}
		time.Sleep(queryTimeout)
		synctest.Wait()
		if b := c.Ask(t.Context(), targets)["b"]; b.Answer == nil || !errors.Is(b.Err, context.DeadlineExceeded) || slow.closed.Load() != 1 {
			t.Errorf("after a query without an answer: %+v, closed %d times", b, slow.closed.Load())
		}
		time.Sleep(queryTimeout)
	})
}

// TestManyAreSlow checks that slow nodes do not use up all query slots.
func TestManyAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, targets := map[string]*fake{}, []Target{}
		for i := range 2 * parallel {
			ip := fmt.Sprint(i)
			nodes[ip] = &fake{takes: time.Hour}
			targets = append(targets, Target{Pod: types.UID(ip), IP: ip})
		}
		nodes["last"] = &fake{}
		targets = append(targets, Target{Pod: "last", IP: "last"})
		c := clientOf(nodes)
		for range 3 {
			c.Ask(t.Context(), targets)
		}
		if a := c.Ask(t.Context(), targets)["last"]; a.Answer == nil {
			t.Errorf("the last node was not asked: %+v", a)
		}
		time.Sleep(time.Minute)
	})
}

// TestCloseHangs checks that a blocked close does not delay polls.
func TestCloseHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clientOf(map[string]*fake{"1": {closing: time.Hour}, "2": {}})
		began := time.Now()
		c.Ask(t.Context(), []Target{{Pod: "a", IP: "1"}})
		c.Ask(t.Context(), []Target{{Pod: "a", IP: "2"}})
		if took := time.Since(began); took > pollTimeout {
			t.Errorf("the polls took %s", took)
		}
		time.Sleep(2 * time.Hour)
	})
}

// TestIdle checks that idle connections are closed without another call to Ask.
func TestIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &fake{}
		c := clientOf(map[string]*fake{"1": node})
		c.Ask(t.Context(), []Target{{Pod: "a", IP: "1"}})
		time.Sleep(idleTimeout + 2*time.Second)
		synctest.Wait()
		if node.closed.Load() != 1 || len(c.nodes) != 0 {
			t.Errorf("after %s the connection was closed %d times, and %d nodes are known", idleTimeout, node.closed.Load(), len(c.nodes))
		}
	})
}

// TestConnections checks that a connection is reused until it fails, becomes idle or needs new credentials.
func TestConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &fake{}
		c := clientOf(map[string]*fake{"1": node, "2": {}})
		target := Target{Pod: "a", IP: "1"}
		expect := func(opened int, closed int32) {
			t.Helper()
			synctest.Wait()
			if node.opened != opened || node.closed.Load() != closed {
				t.Errorf("opened %d and closed %d, want %d and %d", node.opened, node.closed.Load(), opened, closed)
			}
		}
		c.Ask(t.Context(), []Target{target})
		c.Ask(t.Context(), []Target{target})
		expect(1, 0)
		target.Access = &Access{Username: "weir", Version: "7"}
		c.Ask(t.Context(), []Target{target})
		expect(2, 1)
		node.err = errors.New("connection reset")
		c.Ask(t.Context(), []Target{target})
		expect(2, 2)
		node.err = nil
		c.Ask(t.Context(), []Target{target})
		expect(3, 2)
		time.Sleep(idleTimeout + time.Second)
		c.Ask(t.Context(), []Target{{Pod: "b", IP: "2"}})
		expect(3, 3)
	})
}

// panicking is a connection with a bug.
type panicking struct{}

func (panicking) query(context.Context) (*ring.Answer, error) { panic("query") }
func (panicking) probe(context.Context, string) bool          { panic("probe") }
func (panicking) close()                                      { panic("close") }

// TestPanic checks that a panic in the driver only keeps its node from answering.
func TestPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(func(target Target) (connection, error) {
			switch target.Pod {
			case "open":
				panic("open")
			case "query":
				return panicking{}, nil
			}
			return &fake{}, nil
		})
		got := c.Ask(t.Context(), []Target{{Pod: "open"}, {Pod: "query"}, {Pod: "good"}})
		synctest.Wait()
		if got["open"].Err == nil || got["query"].Err == nil || got["good"].Answer == nil || len(c.slots) > 0 {
			t.Errorf("got %+v, with %d slots in use", got, len(c.slots))
		}
		c.nodes["good"].connection = panicking{}
		if answered := c.Probe(t.Context(), []ring.Probe{{Coordinator: "good"}}); len(answered) > 0 {
			t.Errorf("got the answers %v, want none", answered)
		}
	})
}
