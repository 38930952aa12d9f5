package sim

import (
	"strconv"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

var versionNames = [...]string{4: "4.1.10", 5: "5.0.6", 6: "6.0.0"}

// The versions of the tables, healthy and with one that has no columns.
var healthyTables, bareTables = func() (healthy, bare [8]ring.Tables) {
	for i := range healthy {
		healthy[i] = ring.Tables{Hash: strconv.Itoa(i), Columns: map[string]uint64{"shop.orders": uint64(i + 1)}}
		bare[i] = healthy[i]
		bare[i].Bare = []string{"shop.orders"}
	}
	return healthy, bare
}()

// tag is the major version that the image of a template shows.
func (w *World) tag(t template) int32 {
	if w.cfg.Untagged {
		return 0
	}
	return w.majors[t]
}

// alter changes the schema through a node. Only nodes of its major version get the change. A
// harmful one leaves older nodes with a table without columns.
func (w *World) alter(through int, harmful bool) {
	by := w.nodes[through]
	for i := range w.places {
		if c := &w.nodes[i]; c.major == by.major {
			c.tables = (by.tables + 1) % len(healthyTables)
		} else if harmful && c.major < by.major {
			c.bare = true
		}
	}
	w.Log("user: alters a table through %s", w.podName(through))
}

// answerUpgrade adds tables and repairs to the answer of a node.
func (s *shell) answerUpgrade(c *cassandra, a *ring.Answer) {
	a.Tables, a.Repairs = &healthyTables[c.tables], ring.RepairsUnknown
	if c.bare {
		a.Tables = &bareTables[c.tables]
	}
	if s.w.owner.At(s.View[kindOwner]).Status.Upgrade != nil {
		if a.Repairs = ring.RepairsNone; c.repairing {
			a.Repairs = ring.RepairsRunning
		}
	}
}

// checkVersion checks the update of a healthy node to another major version.
func (w *World) checkVersion(s *shell, node int, st *v1alpha1.CassandraRolloutStatus) {
	from, to := w.tag(w.pods.At(s.View[kindPods])[node].template), w.tag(templateNamed(st.Restarting.Revision))
	if k := w.known(w.places[node].set); from != to && k.From != k.Revision && (from != 4 || to != 5 || st.Upgrade == nil) {
		w.Violate("K12", "%s goes from Cassandra %d to %d, schema frozen: %t", w.podName(node), from, to, st.Upgrade != nil)
	}
}

// checkFreeze checks that people have agreed to a freeze.
func (w *World) checkFreeze(old, now *v1alpha1.CassandraRolloutStatus) {
	if now.Upgrade == nil || now.Upgrade == old.Upgrade {
		return
	}
	w.ledger.freezes++
	if !w.hasApproval(v1alpha1.GateSchemaFrozen, now, time.Time{}) && !w.hasApproval(v1alpha1.GateSchemaFrozen, old, time.Time{}) {
		w.Violate("K10", "the schema counts as frozen without an approval")
	}
}

// upgradeTrouble is a true reason for which an upgrade waits.
func (w *World) upgradeTrouble() string {
	for i := range w.places {
		c, to := &w.nodes[i], w.majors[w.sets.Live()[w.places[i].set].template]
		switch {
		case c.bare:
			return "a table without columns"
		case c.repairing && w.status().Upgrade != nil:
			return "a repair"
		case max(c.major, to) == 6, to < w.majors[w.ledger.had[i]], c.major < w.status().Release.MajorVersion:
			return "a version that is not supported"
		}
	}
	return ""
}
