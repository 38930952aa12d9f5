package nodes

import (
	"cmp"
	"strings"
	"time"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// longestWindow is what a max_hint_window counts as that cannot be read: Cassandra's own.
const longestWindow = 3 * time.Hour

// answerOf turns rows into what the decisions rest on.
func answerOf(r *rows) *ring.Answer {
	a := &ring.Answer{
		HostID: r.Local.HostID, Generation: int64(r.Local.Generation),
		Datacenter: r.Local.Datacenter, Rack: r.Local.Rack, Version: r.Local.Version, Schema: r.Local.Schema,
		// 5.0 has taken the name apart.
		Authenticator: cmp.Or(r.Settings["authenticator"], r.Settings["authenticator.class_name"]),
		MaxHintWindow: longestWindow,
	}
	if p := r.Local.Partitioner; strings.HasSuffix(p, ".Murmur3Partitioner") || strings.HasSuffix(p, ".RandomPartitioner") {
		a.Tokens = r.Local.Tokens
	}
	if window, ok := duration(r.Settings["max_hint_window"]); ok {
		a.MaxHintWindow = window
	}
	for _, g := range r.Gossip {
		status, _, _ := strings.Cut(g.Status, ",") // The tokens follow.
		row := ring.Gossip{Address: g.Address.String(), HostID: g.HostID, Generation: int64(g.Generation), Status: status}
		if g.Formats != "" {
			row.Formats = strings.Split(g.Formats, ",")
		}
		a.Gossip = append(a.Gossip, row)
	}
	for _, i := range r.Inbound {
		a.Inbound = append(a.Inbound, ring.Inbound{Address: i.Address.String(), Received: i.Received})
	}
	for _, o := range r.Outbound {
		a.Outbound = append(a.Outbound, ring.Outbound{
			Address: o.Address.String(), Sent: o.Sent, Pending: o.Pending, Attempts: o.Attempts, Connects: o.Connects,
		})
	}
	for _, h := range r.Hints {
		a.Hints = append(a.Hints, ring.Hints(h))
	}
	for _, s := range r.Streams {
		a.Streams = append(a.Streams, ring.Stream(s))
	}
	for _, k := range r.Keyspaces {
		a.Keyspaces = append(a.Keyspaces, ring.Keyspace(k))
	}
	return a
}

// duration reads one as cassandra.yaml has it: a whole number with a unit, or
// milliseconds without one.
func duration(text string) (time.Duration, bool) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		d, err := time.ParseDuration(days + "h")
		return 24 * d, err == nil
	}
	if d, err := time.ParseDuration(text); err == nil {
		return d, true
	}
	d, err := time.ParseDuration(text + "ms")
	return d, err == nil
}
