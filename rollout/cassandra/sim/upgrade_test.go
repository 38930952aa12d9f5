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

// healthyTables and brokenTables hold the schema versions. In brokenTables, a table has no columns.
var healthyTables, brokenTables = func() (healthy, emptyTable [8]ring.Tables) {
	for i := range healthy {
		healthy[i] = ring.Tables{Hash: strconv.Itoa(i), Columns: map[string]uint64{"shop.orders": uint64(i + 1)}}
		emptyTable[i] = healthy[i]
		emptyTable[i].Bare = []string{"shop.orders"}
	}
	return healthy, emptyTable
}()

// tag returns the major version in the image tag of t, or 0 if images are untagged.
func (env *environment) tag(t template) int32 {
	if env.cfg.Untagged {
		return 0
	}
	return env.majors[t]
}

// alter changes the schema through a node. Only nodes of its major version get the change. A
// harmful one leaves older nodes with a table without columns.
func (env *environment) alter(through int, harmful bool) {
	by := env.nodes[through]
	for i := range env.places {
		if c := &env.nodes[i]; c.major == by.major {
			c.tables = (by.tables + 1) % len(healthyTables)
		} else if harmful && c.major < by.major {
			c.emptyTable = true
		}
	}
	env.Log("user: alters a table through %s", env.podName(through))
}

// answerUpgrade adds tables and repairs to the answer of a node.
func (s *reconciler) answerUpgrade(c *cassandra, a *ring.Answer) {
	a.Tables, a.Repairs = &healthyTables[c.tables], ring.RepairsUnknown
	if c.emptyTable {
		a.Tables = &brokenTables[c.tables]
	}
	if s.env.owner.At(s.View[kindOwner]).Status.Upgrade != nil {
		if a.Repairs = ring.RepairsNone; c.repairing {
			a.Repairs = ring.RepairsRunning
		}
	}
}

// checkVersion checks the update of a healthy node to another major version. Without tags, the
// versions that the nodes report show the change from the second node on.
func (env *environment) checkVersion(s *reconciler, node int, st *v1alpha1.CassandraRolloutStatus) {
	from, to := env.tag(s.readPods[node].template), env.tag(templateNamed(st.Restarting.Revision))
	if env.cfg.Untagged {
		from = int32(len(versionNames))
		for i := range env.places {
			major := int32(slices.Index(versionNames[:], s.answers.list[i].Version))
			from, to = min(from, major), max(to, major)
		}
	}
	if from == to || from == 4 && to == 5 && st.Upgrade != nil {
		return
	}
	if k := env.known(env.places[node].set); k.From != k.Revision || !env.exempt(reverting) {
		env.Violate("K12", "%s goes from Cassandra %d to %d, schema frozen: %t", env.podName(node), from, to, st.Upgrade != nil)
	}
}

// checkSchemaFreeze checks that users have agreed to a freeze, and again after the schema has changed.
func (env *environment) checkSchemaFreeze(old, now *v1alpha1.CassandraRolloutStatus) {
	if now.Upgrade == nil || now.Upgrade == old.Upgrade {
		return
	}
	env.ledger.freezes++
	var since time.Time
	if old.Upgrade != nil {
		since = old.Upgrade.FrozenAt.Add(-clockSkew)
	}
	if !env.isApproved(v1alpha1.GateSchemaFrozen, now, since) && !env.isApproved(v1alpha1.GateSchemaFrozen, old, since) {
		env.Violate("K10", "the schema counts as frozen without an approval")
	}
}

// hasUnsupportedVersion reports whether a node has, or is to get, a version that Weir refuses.
func (env *environment) hasUnsupportedVersion() bool {
	for i, at := range env.places {
		to := env.majors[env.released(at.set, env.sets.Live()[at.set].template)]
		// Weir knows only the version that the node last reported.
		from := int32(slices.Index(versionNames[:], cmp.Or(env.lead.answers.list[i].Version, versionNames[env.nodes[i].major])))
		if max(from, to) == 6 || to < env.majors[env.ledger.had[i]] || from < env.status().Release.MajorVersion {
			return true
		}
	}
	return false
}
