package testring

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// requestInterval is the time between the requests of each reader and writer.
const requestInterval = 500 * time.Millisecond

// Load is a reader and a writer at LOCAL_QUORUM in each datacenter. Like an application, it tries
// another coordinator of the datacenter when one fails.
type Load struct {
	cancel   context.CancelFunc
	running  sync.WaitGroup
	sessions []*gocql.Session

	mutex  sync.Mutex
	served int
	failed []error
}

// StartLoad sends requests until Stop is called.
func (r *Ring) StartLoad(ctx context.Context) (*Load, error) {
	nodes, err := r.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	l := &Load{}
	ctx, l.cancel = context.WithCancel(ctx)
	for _, dc := range r.Layout.Datacenters {
		session, err := r.Connect(dc.Name, nodes)
		if err != nil {
			l.Stop()
			return nil, err
		}
		l.sessions = append(l.sessions, session)
		l.running.Go(func() { l.run(ctx, dc.Name+" write", session, "INSERT INTO shop.orders (id, note) VALUES (?, 'x')") })
		l.running.Go(func() { l.run(ctx, dc.Name+" read", session, "SELECT note FROM shop.orders WHERE id = ?") })
	}
	return l, nil
}

// Connect opens the session that an application in a datacenter would have.
func (r *Ring) Connect(datacenter string, nodes []Node) (*gocql.Session, error) {
	at := slices.IndexFunc(nodes, func(n Node) bool { return n.Datacenter() == datacenter && n.IsReady() })
	if at < 0 {
		return nil, fmt.Errorf("no node of datacenter %s is ready", datacenter)
	}
	config := r.driver(nodes[at])
	// A retry in another datacenter would hide that this one has lost its quorum.
	config.HostFilter, config.Consistency = gocql.DataCenterHostFilter(datacenter), gocql.LocalQuorum
	config.ReconnectInterval = time.Second
	config.RetryPolicy, config.DefaultIdempotence = &gocql.SimpleRetryPolicy{NumRetries: 2}, true
	session, err := config.CreateSession()
	if err != nil {
		return nil, fmt.Errorf("cannot connect to datacenter %s: %w", datacenter, err)
	}
	return session, nil
}

func (l *Load) run(ctx context.Context, name string, session *gocql.Session, query string) {
	for id, tick := 0, time.Tick(requestInterval); ; id++ {
		began := <-tick
		err := session.Query(query, id%1000).ExecContext(ctx)
		if ctx.Err() != nil {
			return
		}
		l.mutex.Lock()
		if err != nil {
			l.failed = append(l.failed, fmt.Errorf("%s %s: %w", began.Format(time.TimeOnly), name, err))
		} else {
			l.served++
		}
		l.mutex.Unlock()
	}
}

// Stop ends the load. It returns the number of requests that were served, and those that failed.
func (l *Load) Stop() (served int, failed []error) {
	l.cancel()
	l.running.Wait()
	for _, session := range l.sessions {
		session.Close()
	}
	return l.served, l.failed
}
