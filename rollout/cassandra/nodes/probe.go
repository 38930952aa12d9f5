package nodes

import (
	"context"
	"errors"
	"math/big"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// probeQuery reads one token, which almost certainly has no row. The table is replicated and exists in
// every ring. The read counts as a range read, not among the reads and writes that an analysis compares.
const probeQuery = "SELECT session_id FROM system_traces.sessions WHERE token(session_id) = ?"

// Probe sends probes over the connections that Ask has opened. It returns those that their
// coordinators have served or refused within a few seconds.
func (c *Client) Probe(ctx context.Context, probes []ring.Probe) (answered []ring.Probe) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	var group safe.Group
	isAnswered := make([]bool, len(probes))
	c.mutex.Lock()
	for i, p := range probes {
		if n := c.nodes[p.Coordinator]; n != nil && n.connection != nil {
			open := n.connection
			group.Go(func() error {
				isAnswered[i] = open.probe(ctx, p.Token)
				return nil
			})
		}
	}
	c.mutex.Unlock()
	_ = group.Wait() // A probe that has panicked is unanswered.
	for i, p := range probes {
		if isAnswered[i] {
			answered = append(answered, p)
		}
	}
	return answered
}

// probe reads a token from all its replicas, and reports whether the node has served or refused the read.
func (c *cqlConnection) probe(ctx context.Context, token string) bool {
	number, ok := new(big.Int).SetString(token, 10)
	if !ok {
		return true // The node would refuse it.
	}
	var value any = number // The tokens of RandomPartitioner have 127 bits.
	if number.IsInt64() {
		value = number.Int64()
	}
	err := c.session.Query(probeQuery, value).Consistency(gocql.All).ExecContext(ctx)
	// Unavailable counts as a refusal: it lasts if the keyspace has more replicas than the datacenter has
	// nodes. If the cause is a cut instead, the attempts to reconnect show it.
	var refusal gocql.RequestError
	return err == nil || errors.As(err, &refusal) && refusal.Code() != gocql.ErrCodeReadTimeout && refusal.Code() != gocql.ErrCodeOverloaded
}
