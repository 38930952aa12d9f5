package decide

import "github.com/weir-dev/weir/rollout/gate"

// WaitReason says why a pass does no more.
type WaitReason string

// The reasons. Those of the first group are waits for people or for evidence,
// and are recorded when they begin; those of the second pass by themselves, and
// are recorded when they have lasted 10 seconds; those of the third are rest.
const (
	WaitApproval                = WaitReason(gate.WaitApproval)
	WaitHold                    = WaitReason(gate.WaitHold)
	WaitAnalysis                = WaitReason(gate.WaitAnalysis)
	WaitMissingData             = WaitReason(gate.WaitMissingData)
	WaitTimedOut                = WaitReason(gate.WaitTimedOut)
	WaitShare                   = WaitReason(gate.WaitShare)
	WaitJob                     = WaitReason(gate.WaitJob)
	WaitJobBarred               = WaitReason(gate.WaitJobBarred)
	WaitPaused       WaitReason = "Paused"
	WaitObstacle     WaitReason = "Obstacle"
	WaitStuck        WaitReason = "Stuck"
	WaitScaledToZero WaitReason = "ScaledToZero"
	WaitProblem      WaitReason = "Problem"
	WaitHoldBypassed WaitReason = "HoldBypassed"
	// WaitRejected is for routes that the data plane rejects, or has rejected with Weir's change.
	WaitRejected WaitReason = "Rejected"
	// WaitStable is for a stable version without pods, while one that is rolled back serves.
	WaitStable WaitReason = "Stable"
	// WaitWrite is for a write that keeps failing.
	WaitWrite WaitReason = "Write"

	WaitPods      WaitReason = "Pods"
	WaitExposure  WaitReason = "Exposure"
	WaitPin       WaitReason = "Pin"
	WaitEndpoints WaitReason = "Endpoints"
	WaitDrain     WaitReason = "Drain"
	WaitHandOver  WaitReason = "HandOver"
	WaitWorkload  WaitReason = "Workload"
	WaitRemoval   WaitReason = "Removal"
	WaitFirst     WaitReason = "FirstVersion"
	WaitNewerRead WaitReason = "NewerRead"
	WaitLiveRead  WaitReason = "LiveRead"

	WaitNothing  WaitReason = "Nothing"
	WaitRevert   WaitReason = "Revert"
	WaitDeletion WaitReason = "Deletion"
)

// Waiting is why a pass does no more than it does.
type Waiting struct {
	Reason WaitReason
	// Message for people, one sentence.
	Message string
}
