package cassandra

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestWholeRacks runs the guide's example on three racks of two nodes, under load. The first node
// restarts alone, and both nodes of each later rack are down at the same time.
func TestWholeRacks(t *testing.T) {
	f := own(t, testring.Layout{Version: "5.0.4", Datacenters: oneDatacenter, Nodes: 3, RackSize: 2})
	f.useExample("21-cassandra-racks.yaml")
	f.Object.Spec.PauseAfterNode = "5s"
	f.begin()
	f.cql(eu1, "CREATE KEYSPACE simple WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
	f.expectText(f.weir("check"), "Warn whole-racks", "token ranges of keyspace simple have no quorum")
	f.cql(eu1, "DROP KEYSPACE simple")
	f.expectText(f.weir("check"), "Pass whole-racks")

	node := func(name string) string { return "eu-1/cassandra-eu-1-" + name }
	rounds := [][]string{{node("r1-1")}, {node("r1-0")}, {node("r2-0"), node("r2-1")}, {node("r3-0"), node("r3-1")}}
	proceed := map[string]func(){}
	for _, id := range slices.Concat(rounds...) {
		proceed[id] = f.DelayStart(id)
	}
	f.push(env("CONFIG", "concurrent_compactors: 1"))
	restarts := 0
	for _, round := range rounds {
		for _, id := range round {
			f.AwaitRestart(id)
		}
		restarts += len(round)
		f.expectNoMoreRestarts(f.Recorder.Restarts()[:restarts]...)
		for _, id := range round {
			proceed[id]()
		}
	}
	f.AwaitEnd()
	if all := f.Recorder.Restarts(); len(all) != restarts {
		t.Errorf("restarted %v, want each node once", all)
	}
}
