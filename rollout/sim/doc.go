// Package sim runs the decision core in a simulated cluster. It models the API server, the Deployment
// controller, pods, endpoints, a gateway, metrics and users. Package faults adds stale caches, crashes
// and late writes by former leaders, and generates random schedules.
//
// The core is real, but the reconciler is a model of packages rollout and workload. The simulation
// cannot find defects in those packages.
//
// # Invariants
//
// W is checked at each write by Weir, S in every state. "At rest" means that the system has settled.
//
//	H1   W  exposure never increases beyond what the newest status allows
//	H3   W  weight increases only with enough available canary pods, and at least one
//	H4   W  a rollback's first write removes the traffic; pods are deleted only after draining
//	H5   S  stable keeps the workload's size until the handover
//	H6      crashes at any two points lead to the same final state
//	H7   W  a step ends only after uninterrupted exposure for its soak time
//	H8   W  a release starts with no canary weight and the next number; stage changes are valid
//	H9   W  a step with an enforced analysis ends only on a sufficient verdict, or as unproven
//	H11  W  an approval gate passes only with Approvals for this release and gate
//	H12  S  every backend with weight, in a route or the data plane, exists and has replicas
//	H13  S  unrouted callers do not reach the canary before the adoption, or before a revert or a fix has the full weight
//	H14  W  the workload is resumed only at a template that may run
//	H15  W  the cause of a rollback really occurred, and is never a report-only analysis
//	H16  W  the progress deadline never fires early, during a pause or at zero replicas
//	H17  W  the preview selects a canary before its pods start, and not when they are deleted
//	H18  W  a step ends unproven only after five minutes, and if valid data showed low traffic
//	H19  W  a report-only analysis reports a failure exactly once
//	H20  W  an enforced Fail verdict ends the release immediately, or waits for a second pod
//	H21  W  no release fails because a drain, an autoscaler or a preemption removed pods
//	H22  S  at rest, the user's Service reaches an available pod
//	H23  S  at rest, the status reports a missing ConfigMap that keeps stable pods from starting
//	H24  W  Weir never ends a user's pause
//	H25  W  a smoke test passes only if a Job for this release and revision completed;
//	        at rest, a failed test has ended its release
//	H26  W  without a route, a selector moves to or from the canary only after it has selected
//	        both versions and the EndpointSlices have shown both
//	H27  S  without a route, the selector matches the weight of a waiting step
//	H28  W  a step ends only if its pods stayed up for its soak time
//	H29  W  a release ends at the third pod failure that its version causes
//	H30  W  if no stable version is recorded, the workload is not resumed while an older version
//	        serves or was restored while held (reported as H14)
//	H31  W  a failed version starts again only after a retry or an outage, also with other restart marks or informational labels
//	H32  W  a revert skips its approvals only if its version was recently stable, and was neither
//	        rolled back nor replaced by a revert
//	H33  W  a failure is attributed to an outage only if stable also failed, and only once
//	H34  S  once the adoption starts, no request reaches the old version, except after a rolling update
//	D1   W  a doubt holds the release at once, a canary that looks worse never advances unproven, and nothing else holds it as harmful
//	D2   W  a release that is held as harmful never goes on without a person, and its promotion keeps a record of the hold
//	D3   S  at rest, its canary serves only if stable has no pod, keeps its pods if they get no work, and the status shows its share
//	D4   W  a release never forgets what its counters did, and only a promotion passes that on, to three later releases
//	D5   W  a user who accepts a finding ends the hold for good, but only for that finding in that release, and skips no gate
//	O1   W  no write moves requests from available pods to a backend without pods
//	O2   W  a rollback never increases the canary's share while stable can take over
//	O3   S  at rest, requests are served if any version that may serve has a pod
//	O4   S  when Weir has only time to wait for, and the workload is gone, replaced or at zero replicas, no pin keeps
//	        the user's Service from ready pods, and no route gives weight to a canary that is gone
//	O5   S  a deleted Rollout whose workload is gone waits for no time, and warns if the workload is back
//	O6   W  renaming a Rollout rolls out no version, and deleting it none that was waiting
//	B1   W  behind a load balancer that follows within the propagation delay, no write makes requests fail,
//	        unless others have just removed pods or objects; docs/traffic/load-balancers.md has the limits
//	B2   W  no soak time begins before that load balancer sends the canary requests
//	B3   W  a wait for it has a stated end within the delay, and holds no release
//	B4   S  however the workload is scaled, a step gets its traffic within a few delays, or is Held
//	P1   S  at rest, a service without pods is reported as down, one that lacks most as degraded, and a whole one as neither
//	E1   W  no step ends, even as unproven, while the canary is idle and stable pods have work
//	E2   S  with Replace, the sizes of a step without routes add up to the replicas
//	E3   W  with Replace, the first reconcile that sees an untested version in all places ends that
//	E4   W  with Replace, a rollback first stops the update and takes the canary from the workload, leaves it
//	        only the pods that stand in for stable, and never gives it more
//	F1   W  no release begins in a Freeze or without a slot, unless it is expedited; a revert needs only
//	        a slot for reverts, and a workload that serves nothing needs no slot
//	F2   W  the weight does not grow under AllProgress, and no Freeze delays a rollback
//	F3   W  only a version that was stable lately passes a Freeze as a revert (reported as H32)
//	F4   W  no share of beforeWeight or more, by weight, pods or matches, without the class's approvals
//	U1   W  no edit takes a release past an approval, a smoke test or a soak time that it has not passed
//	U2   S  at rest after a revert, no stable pod has the configuration of a push that Weir has seen
//	U3   W  a version that may not begin ends no release that serves users, unless it goes back
//	U4   W  AllProgress stops new traffic and promotions, and no Freeze stops the previous stable version
//	U5   W  a release advances only with a slot, and at rest it has none; an old version that a scale-up
//	        from zero starts is removed before it serves
//	R1   S  at rest, a restart has reached the pods that serve, whatever another version waits for, unless new pods do not start
//	R2   W  Weir evicts a pod only for a restart, and a ready one only if the workload can spare it
//	C1   W  no template is released, queued or rolled out before its ConfigMaps are versioned, and nothing
//	        else waits for that, such as a rollback
//	C2   S  at rest, a stable version that has lost its ConfigMap is Degraded, and after a rollback no stable
//	        pod refers to a ConfigMap that the push has replaced, if Weir has a copy
//	T1   W  a release begins with the routes in the spec, and takes no step once spec.traffic has changed
//	I13  S  the promotion deletes no verified pod
//	I14  S  the workload rolls out only promoted templates
//	I15  S  at rest, a held workload with zero replicas would start the stable version
//	L1      the system settles in the recovery phase, any reason to wait is true, and the CRD accepts the status
//	L2      every abort and retry is executed
//	L3      exposure does not flap
//	L4      at rest, Weir has removed all its objects except a requested preview
//	L5      a workload without a Rollout stays paused only on request or at a version that was tried
//	L6      at rest, the stored status is current, and tells a person unless the release is over or users have paused it
//
// Others have names:
//
//	EndedVersionGainsNoTraffic     W  a version that an approval or onStableDown has kept to its weight, or that had none, gets no more after its release
//	EveryServiceCounts             W  in transcripts, a Service that lags delays a write beside another Service as it does alone
//	FailedVersionHasNoTraffic      S  at rest, a rolled-back version gets no request while stable has all its pods
//	RevertedVersionGainsNoTraffic  W  no release goes on once the template has the stable version, whatever its labels and restart marks,
//	                                  unless it is the revert of that version, which has been shown to fail
//	NoCanaryStaysOverloaded        S  at rest, no pod of a release has over twice its usual requests while stable has all its pods
//	NoPromotionWithoutUsers        W  a version gets all traffic after a smaller share, or is promoted, only once it has served users
//	NoStepEndsUnseen               W  a step with traffic ends only while the analysis has samples of the canary
//	UnscrapedCanaryHasNoTraffic    S  at rest, a canary has no traffic while only stable is scraped, and has it back afterward
//	OnlyRevertsSkipSteps           W  a release counts as a revert only if its version was stable and was not reverted, or follows a predecessor
//	PreviousVersionIsRevert        W  the release of the previous stable version counts as a revert
//	RevertWaitsForNoMetrics        W  a revert waits for no metrics, and for no soak time while stable has traffic
//	DegradedUntilServed            W  once a release has shown that stable fails, the Rollout is Degraded while users get it
//	NoVersionStartsBlind           W  while the MetricSource is down and stable serves, no new version may get its first requests unless a user insists
//	UrgentVersionsNeedNoSource     W  no revert, no restart and no version of a service that is down waits for the MetricSource
//	NoWeightForUnmeasuredCanary    W  no ordinary step raises the weight, or rests with any, while an autoscaler measures only the stable Service
//	DrainsTakeNoMore               S  whatever the budget, a drain has no more pods down than between releases
//	DrainsFinish                   S  a drain that finishes between releases does so in one, also while Weir is down
//	NoWriteOverloadsPods           W  no write gives a pod over twice its usual or former requests, except to take them from a version that has to go
//
// Package chain has the invariants N1 to N7 of spec.releaseAfter.
//
// H2 (the weights in each object sum to 100%) and H10 (one Rollout per workload) are checked by the
// tests of the providers and the reconciler.
//
// # Exemptions
//
// A check is waived only for a named reason, and only while that reason holds.
// exemptions_test.go lists them. The tests of random schedules log how many
// schedules have used each, and fail above its limit.
//
// Many are races, because Kubernetes has no transaction over two objects. Most races are one write that
// the next reconcile undoes. Others let the workload run a version that was not promoted, and nothing
// undoes that: see "Races" in docs/reference/behavior.md.
package sim
