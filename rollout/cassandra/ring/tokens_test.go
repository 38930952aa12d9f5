package ring_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

func TestWhyNotRack(t *testing.T) {
	tokens := []string{"-9000000000000000000", "-100", "-9", "8", "70", "170141183460469231731687303715884105727"}
	for name, tc := range map[string]struct {
		// racks has a letter for the node of each token. The first rack restarts.
		racks, class, factor, want string
	}{
		"three racks":              {"aabbcc", "NetworkTopologyStrategy", "3", ""},
		"two racks":                {"aaabbb", "NetworkTopologyStrategy", "3", "Without rack a of eu, 3 of 6 token ranges of keyspace shop have no quorum"},
		"one rack":                 {"aaaaaa", "NetworkTopologyStrategy", "3", "6 of 6 token ranges"},
		"five replicas":            {"abcabc", "NetworkTopologyStrategy", "5", ""},
		"five in a large rack":     {"aaabcc", "NetworkTopologyStrategy", "5", "token ranges of keyspace shop"},
		"two replicas":             {"abcabc", "NetworkTopologyStrategy", "2", "4 of 6 token ranges"},
		"simple, racks in turn":    {"abcabc", "SimpleStrategy", "3", ""},
		"simple, racks as they go": {"aabbcc", "SimpleStrategy", "3", "2 of 6 token ranges of keyspace shop have no quorum (SimpleStrategy, replication factor 3)"},
		"unknown strategy":         {"abcabc", "EverywhereStrategy", "3", "cannot tell which nodes of eu have the replicas of keyspace shop"},
	} {
		poll := ring.Poll{At: begin}
		keyspaces := []ring.Keyspace{{Name: "shop", Replication: map[string]string{"class": tc.class, "eu": tc.factor, "replication_factor": tc.factor}}}
		for _, i := range []int{0, 4, 2, 5, 1, 3} {
			poll.Nodes = append(poll.Nodes, ring.Node{Datacenter: "eu", Pod: strconv.Itoa(i), Ready: true, AnsweredAt: begin, Answer: &ring.Answer{
				Rack: tc.racks[i : i+1], Tokens: tokens[i : i+1], Keyspaces: keyspaces,
			}})
		}
		r, got := ring.New(ring.Normal), ""
		r.Update(poll)
		if o := r.WhyNotRack(r.Find("eu", "0")); o != nil {
			got = o.Text()
		}
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
