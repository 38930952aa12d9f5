package cassandra

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/weir-dev/weir/e2e/framework/testring"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// TestProbe checks that a probe makes two real nodes exchange messages, and times out across a cut.
// It calls the client, because the controller probes only rings that are too large for one machine.
func TestProbe(t *testing.T) {
	const count = 100 // Far more messages than gossip sends meanwhile.
	f := shared(t)
	client, pair := nodes.New(f.Dialer()), [2]testring.Node{f.node(eu1), f.node(eu2)}
	var token string
	received := func() (counts [2]int64) {
		f.Eventually("both nodes to answer", func(ctx context.Context) error {
			answers := client.Ask(ctx, []nodes.Target{
				{Pod: pair[0].UID, IP: pair[0].Status.PodIP, Port: 9042}, {Pod: pair[1].UID, IP: pair[1].Status.PodIP, Port: 9042},
			})
			for i, n := range pair {
				answer := answers[n.UID]
				if answer.Answer == nil || answer.Err != nil {
					return errors.Join(errors.New(n.ID()+" has not answered"), answer.Err)
				}
				for _, row := range answer.Inbound {
					if row.Address == pair[1-i].Status.PodIP {
						counts[i] = row.Received
					}
				}
			}
			token = answers[pair[1].UID].Tokens[0]
			return nil
		})
		return counts
	}
	before := received()
	probe := []ring.Probe{{Coordinator: pair[0].UID, Token: token}}
	f.Eventually("a probe to be answered", func(ctx context.Context) error {
		if len(client.Probe(ctx, slices.Repeat(probe, count))) < count {
			return errors.New("some have timed out")
		}
		return nil
	})
	for i, after := range received() {
		if after-before[i] < count {
			t.Errorf("%s has received %d messages during %d probes", pair[i].ID(), after-before[i], count)
		}
	}
	f.Must(f.Cut(t.Context(), pair[:1], pair[1:]))
	f.Eventually("a probe to time out", func(context.Context) error { // Cut lets the first packet of each connection pass.
		if len(client.Probe(t.Context(), probe)) > 0 {
			return errors.New("it is answered across the cut")
		}
		return nil
	})
	f.Must(f.Heal(t.Context()))
	f.Eventually("the nodes to connect again", func(ctx context.Context) error {
		_, err := f.Query(ctx, pair[0], "SELECT note FROM shop.orders WHERE id = 0")
		return err
	})
}
