package sim

import (
	"maps"

	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// exemption is a reason to waive a check. Its name begins with the invariants that it waives.
type exemption string

// limits has the limit of each exemption.
var limits = simtest.Limits{}

// limit declares an exemption that perMillion schedules in a million may use. That is about twice the
// rate that TestSchedules logs, and more for those that are too rare to measure.
func limit(perMillion int, name string) exemption {
	limits[name] = perMillion
	return exemption(name)
}

// exempt counts an exemption and returns true. Call it last in a condition, and only when the check would
// otherwise fail.
func (env *environment) exempt(e exemption) bool {
	if !env.ledger.exemptions.Used(string(e)) {
		env.log("exemption %s", e)
	}
	return env.ledger.exemptions.Use(string(e))
}

// exemptIf counts an exemption if its reason holds, and reports whether it does.
func (env *environment) exemptIf(reason bool, e exemption) bool { return reason && env.exempt(e) }

// A process acts on a stale status. Its check preceded the newest status update, and its write preceded
// the next fencing token.
var (
	staleIncrease          = limit(140, "H1: a stale process increases a weight")
	staleScaleUp           = limit(110, "H1: a stale process adds canary pods")
	staleCreate            = limit(500, "H1: a stale process creates a canary")
	staleSwitch            = limit(65, "H1, H26: a stale process writes a selector")
	staleFirstWrite        = limit(140, "H4: a stale process writes first in a rollback")
	staleDelete            = limit(65, "H4: a stale process deletes pods that a Service selects")
	staleHandover          = limit(65, "H5: a stale process hands over")
	staleResume            = limit(900, "H14: a stale process resumes the workload")
	stalePreview           = limit(170, "H17: a stale process writes a canary that the preview does not fit")
	staleOutage            = limit(170, "O1: a stale process takes requests from pods that serve")
	staleShare             = limit(65, "O2: a stale process increases the share of a rolled-back version")
	canaryUnseen           = limit(9500, "H4: a rollback does not know of its canary")
	increaseWithoutBackend = limit(170, "H12: a weight increase that lost a race has no backend")
	latePreview            = limit(65, "H17: a preview was created late")
	lateJobLeft            = limit(65, "L4: a Job that was created late stays")
	tokenLeft              = limit(1300, "L4: a fencing token outlives the Rollout")
	pausedByLateWrite      = limit(65, "L5: a late write keeps the workload paused")
)

// An object changes between the check of an effect and its write.
var (
	podsChangedBeforeIncrease     = limit(1100, "H3: pods or replicas changed before a weight increase")
	scaledBeforeResize            = limit(3500, "H1, H3: replicas changed before the canary was resized")
	podsChangedBeforeHandover     = limit(250, "H5: pods or replicas changed before the handover")
	templateChangedBeforeHandover = limit(140, "H5: the template changed before the handover")
	routeChanged                  = limit(65, "H7: a route changed before the status update")
	podsChangedBeforeWrite        = limit(1700, "O1: pods changed before a write")
	scaledBeforeWrite             = limit(190, "O1: replicas changed before a write")
	podsChangedBeforeRollback     = limit(400, "O2: pods changed before a write of a rollback")
	timeoutAfterRewrite           = limit(65, "H9, H15: an analysis times out before the cache shows a rewritten route")
	pauseUnseen                   = limit(250, "H16: a pause was too short to be seen")
)

// A version runs that was not promoted. The manual lists these as limits.
var (
	revivedFromZero     = limit(250, "I14: a scale-up from zero starts an older set")
	revivedSecondSet    = limit(140, "I14: the Deployment controller starts a second set by an old cache")
	rejectedPushedAgain = limit(250, "H14: a rolled-back version is pushed again as its Rollout goes")
	rejectedUnmarked    = limit(250, "H14: the Rollout goes before a rolled-back version is marked")
	servedUnconfirmed   = limit(3500, "H14: the Rollout is deleted before the first step is confirmed")
	nothingToReturnTo   = limit(400, "H14: the workload is resumed because the stable set is gone")
	stableForgottenGone = limit(65, "H14: stable is forgotten because its set is gone")
	rollFollowed        = limit(1000, "H7, H8, L2: Weir follows a roll that it did not start")
)

// Users, their tools or the Deployment controller have interfered.
var (
	workloadReplaced        = limit(3000, "H5, H12, O1, H34: the status refers to a deleted workload")
	stableBypassed          = limit(2500, "H5: stable shrinks in a roll that was not held")
	stableDisplaced         = limit(65, "H5: another set started instead of stable")
	stableShared            = limit(65, "H5: stable shares its replicas with a second set")
	stableCleaned           = limit(140, "H5, L4: stable was deleted from the history")
	backendDeleted          = limit(3000, "H7, H12: a user deleted the canary's set or Service")
	pinStripped             = limit(5000, "H13: the Service lost its pin")
	canaryLeftInBypass      = limit(65, "O1: the routes are restored for a roll that was not held")
	callersInBypass         = limit(140, "H13: callers meet the canary in a roll that was not held")
	callersAtZero           = limit(65, "H13: callers meet the canary at zero replicas")
	failedForDeletedService = limit(65, "H21: a release fails because users deleted its Service")
	deadlineAfterEdit       = limit(65, "H21: the deadline fires after the steps were edited")
	pauseOverlooked         = limit(14_000, "H24: a user's pause looks like Weir's")
	weightOfPods            = limit(400, "L3: a number of pods is a lower weight after the workload was scaled")
	editedToLess            = limit(300, "O1: an edit takes requests from the canary")
	leakClosed              = limit(550, "O1: callers lose a canary that they met past its gates")
	sharedServicePinned     = limit(65, "O1: a Service that selects both versions is pinned for its ports")
	switchOfPorts           = limit(7000, "H26, H27: the versions have different ports")
	portUnknown             = limit(4000, "H22: the port of the stable version is not known")
	portLostInRestore       = limit(4000, "H22: a restore has lost the stable version's port")
	portInBypass            = limit(400, "H22: the port does not fit in a roll that was not held")
	portInPausedRoll        = limit(65, "H22: the port does not fit in a roll that a user has paused midway")
	portLeft                = limit(65, "H22: the port does not fit after the Rollout is gone")
	scaledInHandover        = limit(65, "I13: the workload was scaled during the handover")
	heldInHandover          = limit(65, "I13: the workload was held during the handover")
	adoptionUnplanned       = limit(250, "H34: the adoption follows a roll that Weir did not start")
	oldAfterTemplateChange  = limit(65, "H34: the template changed during the handover")
	oldForAMoment           = limit(350, "H34: the old version serves until the next reconcile")
)

// The Rollout was deleted by force, or the workload lost its label.
var (
	leftoversCleared     = limit(65, "O1: a new Rollout removes what the former one left")
	timeoutBeforeLoss    = limit(65, "H15: the canary loses its pods just as its analysis times out")
	crashOfFormerRollout = limit(65, "H15: the cache shows a crash from the former Rollout")
	pausedAfterForce     = limit(1700, "L5: the workload stays paused after a forced deletion")
	labelMissing         = limit(65, "I14: a set grows while the workload has no label")
	pausedWithoutLabel   = limit(1700, "L5: the workload stays paused without its label")
	splitAfterForce      = limit(350, "L4: a route stays split after a forced deletion")
	lockLeft             = limit(65, "L4: the handover lock stays on a workload without its label")
)

// Pods are missing.
var (
	outageSkipsComparison = limit(30_000, "H9: a step passes without a comparison because stable is down")
	outageSkipsSecondPod  = limit(65, "H20: a step passes without a second pod because stable is down")
	callersAfterOutage    = limit(1200, "H13: callers still meet the canary that served for stable")
	deadlineWithSparePods = limit(65, "H21: the deadline fires on a canary with spare pods")
	decreasedLate         = limit(65, "O1: a recorded weight decrease lands after the pods are back")
	weightBeforePin       = limit(110, "O1: a rollback decreases the weight before it moves the pin")
	shareOfFewerPods      = limit(250, "O2: the share grows because other pods go")
	pinnedWithoutPods     = limit(8000, "H22: the Service selects a stable version that has no pod")
	podsMissingAtRest     = limit(1700, "at rest: a transient state lasts because pods are missing")
	stableWithoutRoom     = limit(65, "L4: stable is short of its size for lack of room")
	configUnreported      = limit(140, "H23: a missing ConfigMap is not reported in a handover or deletion")
	jobFailedAtZero       = limit(65, "H25: a smoke test failed at zero replicas")
)

// An action is deferred until the release continues.
var (
	commandWaits        = limit(8500, "L2: a command waits for a pause, a scale-up or stable")
	answerWaits         = limit(65, "L2: an Approval is not answered while a release rests")
	previewMissing      = limit(140, "L4: no preview is created while failed pods are kept")
	selectorWhilePaused = limit(110, "H27: the selector is not restored while the Rollout is paused")
)

// These apply only with Replace.
var (
	aloneWithoutRollout = limit(0, "E3: the canary has all places when its Rollout is lost")
	routesOfLostRelease = limit(0, "H8, H12: the data plane lags while the workload or the Rollout is lost")
	oldPodsTerminate    = limit(0, "H34: the last old pods of a rolling update serve until they terminate")
	onlyPodMakesRoom    = limit(0, "O1: the only pod makes room for a stable one")
)

// replaceLimits returns the limits for schedules with Replace. These have an autoscaler, and most begin during
// a release. Surge has similar rates in such schedules, except for scaledInHandover (a rolling update lasts
// longer), weightOfPods (each step is a number of pods), podsChangedBeforeRollback (a rollback starts pods) and
// leftoversCleared (see checkAbandoned).
func replaceLimits() simtest.Limits {
	all := maps.Clone(limits)
	for e, perMillion := range map[exemption]int{
		labelMissing:              140,
		routeChanged:              140,
		rollFollowed:              1500,
		staleOutage:               240,
		tokenLeft:                 2200,
		podsChangedBeforeIncrease: 4600,
		scaledBeforeResize:        7900,
		podsChangedBeforeWrite:    7300,
		scaledBeforeWrite:         2000,
		podsChangedBeforeRollback: 1400,
		pauseUnseen:               640,
		revivedFromZero:           4200,
		revivedSecondSet:          600,
		rejectedPushedAgain:       480,
		rejectedUnmarked:          560,
		workloadReplaced:          4900,
		backendDeleted:            15000,
		pinStripped:               11000,
		weightOfPods:              11000,
		editedToLess:              520,
		scaledInHandover:          8200,
		adoptionUnplanned:         360,
		oldAfterTemplateChange:    160,
		oldForAMoment:             1600,
		leftoversCleared:          2400,
		pausedAfterForce:          4600,
		splitAfterForce:           3600,
		callersAfterOutage:        3300,
		decreasedLate:             200,
		podsMissingAtRest:         2900,
		commandWaits:              12000,
		previewMissing:            200,
		aloneWithoutRollout:       140,
		routesOfLostRelease:       140,
		oldPodsTerminate:          2600,
		onlyPodMakesRoom:          240,
	} {
		all[string(e)] = perMillion
	}
	return all
}
