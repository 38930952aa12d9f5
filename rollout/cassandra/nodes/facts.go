package nodes

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// defaultHintWindow is Cassandra's default, used if max_hint_window cannot be parsed.
const defaultHintWindow = 3 * time.Hour

// maxLoad is a pebibyte. It keeps the sum over all nodes from overflowing.
const maxLoad = 1 << 50

func answerOf(r *rows) *ring.Answer {
	a := &ring.Answer{
		HostID: r.Local.HostID, Generation: int64(r.Local.Generation),
		Datacenter: r.Local.Datacenter, Rack: r.Local.Rack, Version: r.Local.Version, Schema: r.Local.Schema,
		// Cassandra 5.0 renamed this setting.
		Authenticator: cmp.Or(r.Settings["authenticator"], r.Settings["authenticator.class_name"]),
		MaxHintWindow: defaultHintWindow,
		Inbound:       r.Inbound,
		Outbound:      r.Outbound,
		Hints:         r.Hints,
		Streams:       r.Streams,
		Keyspaces:     r.Keyspaces,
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
		if load, err := strconv.ParseFloat(g.Load, 64); err == nil && load >= 0 && load < maxLoad {
			row.Load = max(1, int64(load))
		}
		if g.Formats != "" {
			row.Formats = strings.Split(g.Formats, ",")
		}
		a.Gossip = append(a.Gossip, row)
	}
	return a
}

// duration parses a duration in the format of cassandra.yaml: an integer with a unit, which defaults to
// milliseconds.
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
