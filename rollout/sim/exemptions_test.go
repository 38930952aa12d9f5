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
	staleIncrease     = limit(140, "H1: a stale process increases a weight")
	staleScaleUp      = limit(110, "H1: a stale process adds canary pods")
	staleCreate       = limit(500, "H1: a stale process creates a canary")
	staleSwitch       = limit(65, "H1, H26: a stale process writes a selector")
	staleFirstWrite   = limit(140, "H4: a stale process writes first in a rollback")
	staleHandover     = limit(65, "H5: a stale process hands over")
	staleResume       = limit(600, "H14: a stale process resumes the workload")
	stalePreview      = limit(170, "H17: a stale process writes a canary that the preview does not fit")
	lateEviction      = limit(170, "O1: a former leader's eviction lands after other pods have gone")
	staleOutage       = limit(170, "O1: a stale process takes requests from pods that serve")
	staleShare        = limit(65, "O2: a stale process increases the share of a rolled-back version")
	tokenLeft         = limit(1300, "L4: a fencing token outlives the Rollout")
	pausedByLateWrite = limit(65, "L5: a late write keeps the workload paused")
)

// An object changes between the check of an effect and its write.
var (
	podsChangedBeforeIncrease = limit(1100, "H3: pods or replicas changed before a weight increase")
	scaledBeforeResize        = limit(3500, "H1, H3: replicas changed before the canary was resized")
	podsChangedBeforeHandover = limit(250, "H5: pods or replicas changed before the handover")
	routeChanged              = limit(65, "H7: a route changed before the status update")
	podsChangedBeforeWrite    = limit(1700, "O1: pods changed before a write")
	recoveredBeforeWrite      = limit(65, "B1: the first pod became available before a write that was decided without any")
	scaledBeforeWrite         = limit(190, "O1: replicas changed before a write")
	pinLostBeforeDelete       = limit(65, "O1: the Service lost its pin before a canary was deleted")
	podsChangedBeforeRollback = limit(400, "O2: pods changed before a write of a rollback")
)

// A version runs that was not promoted. The manual lists these as limits.
var (
	revivedFromZero     = limit(250, "I14: a scale-up from zero starts an older set")
	revivedSecondSet    = limit(140, "I14: the Deployment controller starts a second set by an old cache")
	rejectedPushedAgain = limit(250, "H14: a rolled-back version is pushed again as its Rollout goes")
	rejectedUnmarked    = limit(250, "H14: the Rollout goes before a rolled-back version is marked")
	servedUnconfirmed   = limit(450, "H14: the Rollout is deleted before the first step is confirmed")
	nothingToReturnTo   = limit(400, "H14: the workload is resumed because the stable set is gone")
	stableForgotten     = limit(65, "H14: stable is forgotten because its set is gone")
	endedVersionResumed = limit(1000, "EndedVersionGainsNoTraffic: the workload rolls it out without Weir")
	rollFollowed        = limit(1000, "H7, H8, L2: Weir follows a roll that it did not start")
)

// Users, their tools or the Deployment controller have interfered.
var (
	workloadReplaced       = limit(3000, "H5, H12, O1, H34: the status refers to a deleted workload")
	stableBypassed         = limit(2500, "H5: stable shrinks in a roll that was not held")
	stableDisplaced        = limit(65, "H5: another set started instead of stable")
	stableShared           = limit(65, "H5: stable shares its replicas with a second set")
	stableCleaned          = limit(140, "H5, L4: stable was deleted from the history")
	updateInterrupted      = limit(65, "L4: only the pods of an interrupted rolling update serve")
	backendDeleted         = limit(3000, "H7, H12: a user deleted the canary's set or Service")
	pinStripped            = limit(5000, "H13: the Service lost its pin")
	pauseOverlooked        = limit(14_000, "H24: a user's pause looks like Weir's")
	updatePaused           = limit(50, "U2: a user has paused the rolling update, which also stops a plain Deployment")
	editedToLess           = limit(300, "O1: an edit takes requests from the canary")
	leakClosed             = limit(550, "O1: callers lose a canary that they met past its gates")
	switchOfPorts          = limit(7000, "H26, H27: the versions have different ports")
	portLeftBehind         = limit(400, "H22: a deleted Rollout has left the Service at the stable version's port")
	portInBypass           = limit(400, "H22: the port does not fit in a roll that was not held")
	portInPausedRoll       = limit(65, "H22: the port does not fit in a roll that a user has paused midway")
	scaledInHandover       = limit(65, "I13: the workload was scaled during the handover")
	heldInHandover         = limit(65, "I13: the workload was held during the handover")
	sameAgeInHandover      = limit(65, "I13: the previous release began in the same second")
	adoptionUnplanned      = limit(250, "H34: the adoption follows a roll that Weir did not start")
	oldAfterTemplateChange = limit(65, "H34: the template changed during the handover")
	oldAfterRename         = limit(0, "H34: a renamed route or Service leads to the old version until the next reconcile")
	oldForAMoment          = limit(350, "H34: the old version serves until the next reconcile")
)

// The Rollout was deleted by force.
var (
	previewAfterForce = limit(65, "H17: the preview also selects a former Rollout's canary that serves for stable")
	routesNotNamed    = limit(65, "L4: a new Rollout is deleted while it names other routes than the former one")
	pausedAfterForce  = limit(1700, "L5: the workload stays paused after a forced deletion")
	splitAfterForce   = limit(350, "L4: a route stays split after a forced deletion")
)

// Pods are missing.
var (
	outageSkipsComparison = limit(14_000, "H9: a step passes without a comparison because stable is down")
	callersAfterOutage    = limit(1200, "H13: callers still meet the canary that served for stable")
	keptFromUsers         = limit(8000, "H22: stable has no pod, and an open approval or onStableDown keeps the canary from serving")
	confinedVersionEnds   = limit(6000, "O1: a version that may not serve for stable loses its share with its release")
	podsMissingAtRest     = limit(1700, "at rest: a transient state lasts because pods are missing")
)

// A write overloads pods.
var (
	podsChangedBeforeShift = limit(1500, "NoWriteOverloadsPods: pods or replicas changed before the write")
	pinLostBeforeShrink    = limit(65, "NoWriteOverloadsPods: the Service lost its pin before a canary was scaled down")
	shareForbidden         = limit(2000, "NoWriteOverloadsPods: a step, an edit, a hold or an approval takes the canary's share")
	handoverInterrupted    = limit(500, "NoWriteOverloadsPods: a push has interrupted the handover")
	podsLostInRollback     = limit(500, "NoWriteOverloadsPods: stable has lost its pods since the rollback was decided")
	neededAfterEnd         = limit(65, "NoWriteOverloadsPods: pods have changed since Weir gave up a canary that stable could do without")
	noRoomForBoth          = limit(3000, "NoWriteOverloadsPods: the versions compete for room")
)

// Requests fail behind a load balancer that follows late.
var (
	failsWithoutLag   = limit(17000, "B1: the requests fail without lag too, which O1 checks")
	balancerDisturbed = limit(6000, "B1: others have removed pods, endpoints, the workload or the Rollout")
	gapOfPorts        = limit(30000, "B1: a Service switches that fits only one version")
)

// An action is deferred until the release continues.
var (
	commandWaits = limit(8500, "L2: a command waits for a pause, a scale-up or stable")
	answerWaits  = limit(65, "L2: an Approval is not answered while a release rests")
)

// These apply only with Replace.
var (
	routesOfLostRelease = limit(0, "H8, H12: the data plane lags while the workload or the Rollout is lost")
	oldPodsTerminate    = limit(0, "H34: the last old pods of a rolling update serve until they terminate")
	onlyPodMakesRoom    = limit(0, "O1, B1: the only pod makes room for a stable one")
	// There is no room for a surge pod. A rolling update would take the pod down, too.
	onlyPodRestarts = limit(0, "O1: the only pod restarts")
)

// replaceLimits returns the limits for schedules with Replace. These have an autoscaler, and most begin during
// a release. Surge has similar rates in such schedules, except for scaledInHandover (a rolling update lasts
// longer) and podsChangedBeforeRollback (a rollback starts pods).
func replaceLimits() simtest.Limits {
	all := maps.Clone(limits)
	for e, perMillion := range map[exemption]int{
		routeChanged:              140,
		rollFollowed:              1500,
		staleOutage:               240,
		tokenLeft:                 2200,
		podsChangedBeforeIncrease: 4600,
		scaledBeforeResize:        7900,
		podsChangedBeforeWrite:    7300,
		scaledBeforeWrite:         2000,
		podsChangedBeforeRollback: 1400,
		revivedFromZero:           4200,
		revivedSecondSet:          600,
		rejectedPushedAgain:       480,
		rejectedUnmarked:          560,
		workloadReplaced:          4900,
		backendDeleted:            15000,
		pinStripped:               11000,
		editedToLess:              520,
		scaledInHandover:          8200,
		adoptionUnplanned:         360,
		oldAfterTemplateChange:    160,
		oldForAMoment:             1600,
		pausedAfterForce:          4600,
		splitAfterForce:           3600,
		callersAfterOutage:        3300,
		podsMissingAtRest:         2900,
		commandWaits:              12000,
		routesOfLostRelease:       140,
		oldPodsTerminate:          2600,
		onlyPodMakesRoom:          240,
	} {
		all[string(e)] = perMillion
	}
	return all
}
