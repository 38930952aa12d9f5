package ring

import (
	"cmp"
	"strconv"
	"testing"
)

func TestWhyLacksData(t *testing.T) {
	const kib, mib = 1 << 10, 1 << 20
	for name, tc := range map[string]struct {
		before int64
		// loads begins with that of the restarted node.
		loads []int64
		want  Kind
	}{
		"Same":          {10 * mib, []int64{10 * mib, 10 * mib, 10 * mib}, ""},
		"Hidden":        {10 * mib, []int64{200 * kib, 10 * mib, 10 * mib}, DataMissing},
		"MostIsGone":    {90 * mib, []int64{40 * mib, 90 * mib, 90 * mib}, DataMissing},
		"SomeIsGone":    {90 * mib, []int64{50 * mib, 90 * mib, 90 * mib}, ""},
		"SecondNode":    {10 * mib, []int64{200 * kib, 200 * kib, 10 * mib}, DataMissing},
		"OnlyNode":      {10 * mib, []int64{200 * kib}, DataMissing},
		"Truncated":     {10 * mib, []int64{200 * kib, 300 * kib, 250 * kib}, ""},
		"PeerUnknown":   {10 * mib, []int64{200 * kib, 300 * kib, 0}, DataMissing},
		"AlwaysSmaller": {2 * mib, []int64{2 * mib, 90 * mib, 90 * mib}, ""},
		"Tiny":          {900 * kib, []int64{100 * kib, 900 * kib, 900 * kib}, ""},
		"NotYetKnown":   {10 * mib, []int64{0, 10 * mib, 10 * mib}, LoadUnknown},
		"NeverKnown":    {0, []int64{0, 0, 0}, ""},
	} {
		r := New(Normal)
		var poll Poll
		for i, load := range tc.loads {
			id := strconv.Itoa(i)
			gossip := []Gossip{{HostID: id, Generation: 2, Load: load}}
			if i > 0 { // The others still know the load before the restart.
				gossip = append(gossip, Gossip{HostID: "0", Generation: 2, Load: tc.before})
			}
			poll.Nodes = append(poll.Nodes, Node{Datacenter: "eu", Pod: id, Ready: true, Answer: &Answer{HostID: id, Generation: 2, Gossip: gossip}})
		}
		r.Update(poll)
		if got := cmp.Or(r.WhyLacksData("eu", "0", tc.before), &Obstacle{}); got.Kind != tc.want {
			t.Errorf("%s: got %+v, want %q", name, got, tc.want)
		}
	}
}
