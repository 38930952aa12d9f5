package sim

import "github.com/weir-dev/weir/rollout/internal/simtest"

// The exemptions. Each is used only where a check would otherwise fail.
const (
	// K3, K4, K6, K7: the StatefulSet controller acts on a partition that Weir did not write.
	unmanaged   = "the StatefulSet is not managed"
	resetByUser = "a user has decreased the partition"

	// K4, K7: the status no longer allows a low partition, but the write that increases it is pending.
	holdInFlight = "the partition is about to be increased"

	// K4, K6, K7: a held pod gets status.currentRevision, which Weir has not corrected yet.
	recreated    = "currentRevision: the StatefulSet was recreated"
	scaledToZero = "currentRevision: the StatefulSet was scaled to zero"
	borrowed     = "currentRevision: Weir has set it for another pod"
	pushedAgain  = "currentRevision: a user has pushed it again"
	overwritten  = "currentRevision: the controller has overwritten the correction"
	stalePods    = "currentRevision: the controller has advanced it by pods that are gone"

	// K7: a push holds the StatefulSet between two pods of an update, so the node gets the template that it last ran.
	pushedBetweenPods = "a push returns a restarting node to the failed template that it ran"

	// K1, K7, K5, K11: a user has asked for the restart of this node.
	requested = "a user has requested the restart"

	// K5: a node that is being rolled back may itself be unresponsive or cut off.
	ownFault = "a node is rolled back despite its own fault"

	// K5: Kubernetes has no transaction that spans a poll and a write.
	lateFailure = "a node or a link fails, or the restarting node recovers, after the last poll"

	// K6: the first node's failure does not implicate the template.
	interrupted = "the restart of the first node was interrupted"

	// K10, K12, K14: the release may skip the gate.
	promoted  = "a user has promoted the release"
	reverting = "nodes return to their old template"

	// K11: a pod that is still starting is deleted for a reason other than a timeout.
	wrongTemplate = "a starting pod has the wrong template"

	// K11: Weir takes a pod to have been ready if it existed when another node rejoined.
	failedStarts = "failed starts of a pod that Weir has not restarted count as crashes"

	// K20: no release was watching the node, and after a later rejoin its exit looks like a failed start.
	crashedWhileOutdated = "a node crashed while its StatefulSet had another template"

	// K20: a lost volume blocks the release until a user acts, even a superseded one, which counts no crashes.
	crashesWhileBlocked = "a node keeps crashing while a lost volume blocks the release"

	// K23: neither the image tag nor the node tells the major version. The manual lists this as a limit.
	unknownMajor = "a node without a version tag has not answered since its update"

	// L1: the release may rest, because it waits for something that only a user can change.
	restRegion   = "at rest: a region is unreachable"
	restApproval = "at rest: an approval is missing"
	restPaused   = "at rest: paused"
	restFrozen   = "at rest: frozen"
	restMetrics  = "at rest: no metrics"
	restStopped  = "at rest: a StatefulSet is missing or has no pods"
	restTask     = "at rest: a task is running"
	restQuorum   = "at rest: a keyspace would lose its quorum"
	restVolume   = "at rest: a node has lost its volume"
	restDown     = "at rest: a node is down"
	restSilent   = "at rest: a node does not answer"
	restCordoned = "at rest: a machine is cordoned"
	restFormat   = "at rest: a node cannot be rolled back"
	restCut      = "at rest: a link is cut"
	restTable    = "at rest: a table has no columns"
	restRepair   = "at rest: a repair is running"
	restVersion  = "at rest: a version is not supported"
	restFix      = "at rest: an earlier datacenter has a failed template"
	restDropped  = "at rest: an earlier datacenter has dropped the change"
	restCrashes  = "at rest: updated nodes have crashed"
)

// limits are in schedules per million.
var limits = simtest.Limits{
	unmanaged:     160_000,
	resetByUser:   200_000,
	holdInFlight:  550_000,
	recreated:     12_000,
	scaledToZero:  14_000,
	borrowed:      4_000,
	pushedAgain:   1_400,
	overwritten:   100,
	requested:     60_000,
	ownFault:      14_000,
	lateFailure:   9_000,
	interrupted:   1_000,
	promoted:      9_000,
	reverting:     1_800,
	wrongTemplate: 55_000,
	restRegion:    65_000,
	restApproval:  110_000,
	restPaused:    75_000,
	restFrozen:    20_000,
	restMetrics:   2_200,
	restStopped:   50_000,
	restTask:      25_000,
	restQuorum:    85_000,
	restVolume:    8_500,
	restDown:      80_000,
	restSilent:    50_000,
	restCordoned:  5_000,
	restFormat:    1_000,
	restCut:       48_000,
	restTable:     1_000,
	restRepair:    1_200,
	restVersion:   50_000,
	restFix:       7_000,
	restDropped:   7_000,
	restCrashes:   21_000,

	pushedBetweenPods:    100,
	failedStarts:         100,
	crashedWhileOutdated: 100,
	crashesWhileBlocked:  100,
	stalePods:            100,
	unknownMajor:         100,
}

// exempt counts an exemption and returns true, or returns false if name is empty.
func (env *environment) exempt(name string) bool {
	if name == "" {
		return false
	}
	if !env.ledger.exemptions.Used(name) {
		env.Log("exemption: %s", name)
	}
	return env.ledger.exemptions.Use(name)
}
