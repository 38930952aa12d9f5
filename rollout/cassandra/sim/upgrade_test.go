package sim

import (
	"cmp"
	"slices"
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

// checkVersion checks the update of a healthy node to another major version. Without tags, the
// versions that the nodes report show the change from the second node on.
func (w *World) checkVersion(s *shell, node int, st *v1alpha1.CassandraRolloutStatus) {
	from, to := w.tag(s.readPods[node].template), w.tag(templateNamed(st.Restarting.Revision))
	if w.cfg.Untagged {
		from = int32(len(versionNames))
		for i := range w.places {
			major := int32(slices.Index(versionNames[:], s.answers.list[i].Version))
			from, to = min(from, major), max(to, major)
		}
	}
	if from == to || from == 4 && to == 5 && st.Upgrade != nil {
		return
	}
	if k := w.known(w.places[node].set); k.From != k.Revision || !w.exempt(reverting) {
		w.Violate("K12", "%s goes from Cassandra %d to %d, schema frozen: %t", w.podName(node), from, to, st.Upgrade != nil)
	}
}

// checkFreeze checks that users have agreed to a freeze, and again after the schema has changed.
func (w *World) checkFreeze(old, now *v1alpha1.CassandraRolloutStatus) {
	if now.Upgrade == nil || now.Upgrade == old.Upgrade {
		return
	}
	w.ledger.freezes++
	var since time.Time
	if old.Upgrade != nil {
		since = old.Upgrade.FrozenAt.Add(-clockSkew)
	}
	if !w.isApproved(v1alpha1.GateSchemaFrozen, now, since) && !w.isApproved(v1alpha1.GateSchemaFrozen, old, since) {
		w.Violate("K10", "the schema counts as frozen without an approval")
	}
}

// hasUnsupportedVersion reports whether a node has, or is to get, a version that Weir refuses.
func (w *World) hasUnsupportedVersion() bool {
	for i, at := range w.places {
		to := w.majors[w.sets.Live()[at.set].template]
		// Weir knows the version that a node has reported last.
		from := int32(slices.Index(versionNames[:], cmp.Or(w.lead.answers.list[i].Version, versionNames[w.nodes[i].major])))
		if max(from, to) == 6 || to < w.majors[w.ledger.had[i]] || from < w.status().Release.MajorVersion {
			return true
		}
	}
	return false
}
