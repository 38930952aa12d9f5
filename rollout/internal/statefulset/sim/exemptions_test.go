package sim

import "github.com/weir-dev/weir/rollout/internal/simtest"

// The exemptions. Each is used only where a check would otherwise fail.
const (
	// W1, W3, W4, G1: a user has let the StatefulSet go, or it had no label or no stable version yet.
	notHeld = "the StatefulSet is not held"
	// U6: admission cannot change the partition in a write to /scale. Weir rolls such a pod back, unless the step asks for it.
	addedInUpdate = "a scale-up adds pods while a step restarts others"
	// U6: a partition that holds added pods would also downgrade an updated pod that is evicted.
	addedUnderHold = "a scale-up adds updated pods, because onFailure is Hold"

	// W1, W3, W4: a pod below the partition gets status.currentRevision, which Weir has not corrected yet.
	// Without mutating policies, it cannot at zero replicas, and rolls the pods back; see currentExemption.
	scaledToZero = "currentRevision: the StatefulSet was scaled to zero"
	completed    = "currentRevision: all pods were updated"
	overwritten  = "currentRevision: the controller has overwritten it"
	// W1: the successor has set it to the version that was stable until that update landed.
	lateStatus = "currentRevision: a former leader's status update has changed the stable version"
	// W1, W4: behind a queued template, the revision that Weir sets for a step applies to every new pod.
	pinned = "currentRevision: Weir has set it for a release"

	// W2: Kubernetes has no transaction that spans two pods.
	lateFailure = "another pod fails between the check and the deletion"

	// W3, with onFailure Hold: the validating policy cannot keep the partition, and a push has to raise it.
	reapplied = "a manifest has raised the partition"
	// W3, with onFailure Hold: a partition cannot keep an updated pod below a stable one.
	outOfOrder = "the update was stopped above a pod that it had reached"

	// W4: the status and the StatefulSet are two objects, and the controller reads a cache.
	holdInFlight = "the controller has not seen the hold close"

	// W4: an older controller can act on its own outdated write after it has corrected that. Weir repeats the restart.
	correctionUnseen = "the controller has not seen its own correction"

	// W5: the controller deletes pods by name, on the word of its caches.
	staleController = "the controller restarts a pod from an outdated cache"
	// W5: a pod has returned with its old version, because a user stopped or held the update meanwhile.
	// Each such action excuses one restart.
	restartUndone = "the partition was raised during a restart"
	// W5: the deletion was already sent. It fails before the successor takes a pod down.
	deletionInFlight = "a former leader's deletion lands before the fence"

	// U3: no partition lets it return as it is. The step updates another pod in its place.
	strayRestarted = "a restart replaces an updated pod below a stable one"
	// U3: an abort counts again if its retry has ended without a result.
	abortedEarlier = "a version that a user has aborted is refused"

	// L1: a relabeled pod keeps its label until the user lowers the partition.
	abandoned = "a user ends a rollback between the relabeling and the deletion"
	// L1: with onFailure Hold, only an abort or a revert deletes an updated pod, which may have changed its data.
	savedByScaleUp = "a scale-up keeps a relabeled pod, because onFailure is Hold"
)

// limits are in schedules per million.
var limits = simtest.Limits{
	notHeld:          180_000,
	addedInUpdate:    8_000,
	addedUnderHold:   20_000,
	scaledToZero:     20_000,
	completed:        85_000,
	overwritten:      1_000,
	lateStatus:       100,
	pinned:           600,
	lateFailure:      3_600,
	reapplied:        12_000,
	outOfOrder:       400,
	holdInFlight:     30_000,
	correctionUnseen: 100,
	staleController:  100,
	restartUndone:    12_000,
	deletionInFlight: 5_000,
	abortedEarlier:   100,
	strayRestarted:   10_000,
	abandoned:        100,
	savedByScaleUp:   100,
}

// exempt counts an exemption and returns true, or returns false if reason is empty.
func (env *environment) exempt(reason string) bool {
	if reason != "" && !env.exemptions.Used(reason) {
		env.Log("exemption: %s", reason)
	}
	return reason != "" && env.exemptions.Use(reason)
}
