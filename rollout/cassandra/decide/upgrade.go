package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// The one upgrade that Weir supports. 6.0 migrates the cluster metadata, which needs other rules.
const upgradeFrom, upgradeTo int32 = 4, 5

// noDowngrade tells users why a failure has caused no rollback.
const noDowngrade = "Weir returns no healthy node to an older major version by itself"

// isUpgrading reports whether a rollback could take a node to an older major version.
func (d *decider) isUpgrading() bool {
	_, highest := d.in.Ring.Majors()
	return d.st.Upgrade != nil || d.st.Release.MajorVersion > 0 && highest > d.st.Release.MajorVersion
}

// majors returns the major versions before and after the update of n. They are equal if no change is known.
func (d *decider) majors(n *node) (from, to int32) {
	lowest, highest := d.in.Ring.Majors()
	// Tags count only if the running one matches what nodes report: some images have their own numbers.
	if tag := n.pod.Major; tag > 0 && (tag == lowest || tag == highest) && n.set.Major > 0 && n.set.Major != tag {
		return tag, n.set.Major
	}
	if before := d.st.Release.MajorVersion; lowest > 0 && lowest < before {
		return before, lowest
	}
	return lowest, highest
}

// acceptVersion reports whether n may get the major version of its new template. For an upgrade, it
// first requests the schema freeze.
func (d *decider) acceptVersion(n *node) bool {
	from, to := d.majors(n)
	switch k := d.statusOf(n.set); {
	case from == to, k.Revision == k.From: // For a revert, canRollBack decides.
		return true
	case from != upgradeFrom || to != upgradeTo:
		d.waiting = wait{
			reason: WaitHeld, short: "a supported version", pods: n.pods(), obstacle: v1alpha1.RingObstacle{Type: "UnsupportedUpgrade"},
			summary:  fmt.Sprintf("The new image would take %s from Cassandra %d to %d", n.title(), from, to),
			detail:   "The only change of major version that Weir supports is from 4.1 to 5.0.",
			remedy:   "Correct the image in StatefulSet " + n.set.Name + ".",
			decision: "To restore the old one, revert it in Git if it comes from there, or else run " + d.command("abort", "--revert") + ".",
		}
		return false
	}
	message := "This release upgrades Cassandra from 4.1 to 5.0. Until all datacenters are done, do not change the schema, run repairs, or add or remove nodes."
	if d.in.Rollout.Spec.Jobs.At(v1alpha1.BeforeRestart) == nil {
		message += " Take a snapshot now: a node that has written the new SSTable format cannot go back."
	}
	return d.st.Upgrade != nil || d.freezeSchema(message)
}

// freezeSchema requests approval of a schema freeze. Once approved, it records the schemas and returns true.
func (d *decider) freezeSchema(message string) bool {
	if !d.requireApproval(v1alpha1.GateSchemaFrozen, message) {
		return false
	}
	d.edit().Upgrade = &v1alpha1.CassandraUpgrade{FrozenAt: *gate.Second(d.in.Now), Schemas: d.in.Ring.Schemas()}
	return true
}

// ensureSchemaFrozen returns false if an upgrade must wait, for example because the schema has changed.
// Waiting cannot fix that, so it is reported at once, even during the soak time.
func (d *decider) ensureSchemaFrozen() bool {
	if d.st.Upgrade == nil {
		// If the image tag did not reveal the upgrade, the version of the first updated node does.
		lowest, highest := d.in.Ring.Majors()
		if lowest == highest {
			return true
		}
		next := slices.IndexFunc(d.nodes, func(n node) bool { return d.isOld(&n) })
		return next < 0 || d.acceptVersion(&d.nodes[next])
	}
	bare, change := d.in.Ring.WhyBare(), d.in.Ring.SchemaChange(d.st.Upgrade.Schemas)
	if bare != nil || change == "" {
		d.withdrawGate(v1alpha1.GateSchemaFrozen)
		if bare != nil {
			d.awaitRing(bare, "")
		}
		return bare == nil
	}
	message := "The schema changed during the upgrade. " + change + " Stop whatever is changing it: this can leave 4.1 nodes unable to start."
	if g := d.safetyGate(v1alpha1.GateSchemaFrozen); g == nil || g.State == v1alpha1.GatePassed {
		d.resetGate(v1alpha1.GateSchemaFrozen) // That approval was for the schema before the change.
		d.loadApprovals()
		d.event(EventWarning, "SchemaChanged", "Hold", message)
	}
	return d.freezeSchema(message)
}

// endUpgrade lifts the freeze when no release is under way and all nodes run one major version.
func (d *decider) endUpgrade() {
	if d.st.Upgrade == nil || d.stage().UnderWay() || len(d.problems) > 0 {
		return
	}
	lowest, highest := d.in.Ring.Majors()
	if lowest != highest || slices.ContainsFunc(d.nodes, func(n node) bool { return !d.fact(&n).IsUp() }) {
		return
	}
	d.edit().Upgrade = nil
	message := fmt.Sprintf("All nodes run Cassandra %d. You can change the schema, run repairs, and add or remove nodes again.", highest)
	if old := d.in.Ring.WithOldFormats(); len(old) > 0 {
		message += " Run nodetool upgradesstables on the nodes with SSTables in an old format: " + words.List(old, 12) + "."
	} else if highest == upgradeTo && d.in.Rollout.Spec.Jobs.At(v1alpha1.AfterRelease) == nil {
		message += " Run nodetool upgradesstables on each node once storage_compatibility_mode is no longer CASSANDRA_4."
	}
	d.event(EventNormal, "SchemaFreezeEnded", "Release", message)
}
