package ring_test

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

func TestSchemaWithinMajor(t *testing.T) {
	for second, agree := range map[string]bool{"old": true, "other": false} {
		c := newCluster()
		c.change(2, func(a *ring.Answer) { a.Version, a.Schema = "4.1.10", "old" })
		c.change(3, func(a *ring.Answer) { a.Version, a.Schema = "4.1.9", second })
		c.poll(3)
		if o := c.ring.WhyUnhealthy(-1); (o == nil) != agree || o != nil && o.Kind != ring.SchemaDiffers {
			t.Errorf("with schemas old and %s on 4.1: %+v", second, o)
		}
	}
}

// TestRepairStream checks that a running repair blocks only upgrades.
func TestRepairStream(t *testing.T) {
	c := newCluster()
	for i := range c.nodes {
		c.change(i, func(a *ring.Answer) { a.Repairs = ring.RepairsNone })
	}
	for status, blocks := range map[string]bool{"start": true, "success": false} {
		c.change(1, func(a *ring.Answer) { a.Streams = []ring.Stream{{Operation: "Repair", Status: status}} })
		c.poll(3)
		if o := c.ring.WhyRepairing(); (o != nil) != blocks || c.ring.WhyUnhealthy(-1) != nil {
			t.Errorf("status %s: %+v, %+v", status, o, c.ring.WhyUnhealthy(-1))
		}
	}
}

// TestFormatsOfSilentNode checks that gossip supplies the SSTable formats of a node that has never answered.
func TestFormatsOfSilentNode(t *testing.T) {
	r := ring.New(ring.Normal)
	r.Update(ring.Poll{At: begin, Nodes: []ring.Node{
		{Datacenter: "eu", Pod: "a", Ready: true, AnsweredAt: begin, Answer: &ring.Answer{HostID: "a", Gossip: []ring.Gossip{
			{HostID: "a", Formats: []string{"big-nb"}}, {HostID: "b", Formats: []string{"big-oa", "bti-da"}},
		}}},
		{Datacenter: "eu", Pod: "b", RecordedHostID: "b"},
	}})
	if got, old := r.Find("eu", "b").Formats, r.WithOldFormats(); len(got) != 2 || !slices.Equal(old, []string{"a (eu)"}) {
		t.Errorf("b has formats %q, and %q have old ones", got, old)
	}
}
