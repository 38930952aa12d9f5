// Package sim is a model of a cluster in which the decision core runs: the API
// server, the Deployment controller line by line, pods, endpoints, a gateway,
// metrics, users, and the shell around the core. Package faults lets caches lag,
// processes crash and deposed leaders wake up, and makes schedules of all that.
// Every invariant below is checked at each write or after each event.
//
// The core is the real one. The shell is a model of packages rollout and workload, so
// the simulation finds no defect in those.
//
// # Invariants
//
// W is checked at a write of Weir, S in every state.
//
//	H1  W  nothing is raised above what the newest record allows
//	H3  W  weight is raised only with enough available canary pods, never to none
//	H4  W  after the record of a rollback the first write takes the traffic; pods
//	       go only when they get none and the drain has passed
//	H5  S  stable keeps the workload's size until the handover
//	H6     a crash at any two points leads to the same end
//	H7  W  a step is left only after its hold of uninterrupted exposure
//	H8  W  at a start no data plane sends weight to a canary; the number of the
//	       release grows by one; a rollback ends where it may
//	H9  W  a step with an analysis that decides is left only if it was shown what it
//	       needs, or unproven; a canary without work, beside stable pods that have some,
//	       shows nothing
//	H11 W  a step with an approval only if one names this release and gate
//	H12 S  no backend with weight, in a route or in the data plane, is missing
//	       or has no pods asked for
//	H13 S  no caller beside the routes meets the canary before the adoption
//	H14 W  the workload is resumed only at a template that may run
//	H15 W  no rollback for a cause that never held, nor for what an analysis only reports
//	H16 W  the deadline never fires within its own length
//	H17 W  a canary gets pods only when the preview selects it, and loses them only
//	       when the preview does not
//	H18 W  a step goes on unproven only after sound data that showed too few requests,
//	       and after five minutes of exposure
//	H19 W  an analysis that only reports says once what it would have done
//	H20 W  a failure that is enforced ends the release in the decision that is shown it,
//	       or holds its step while a second pod may clear the version
//	H21 W  no release fails for pods that were taken away: by a drained node, an autoscaler
//	       or a preemption
//	H23 S  at rest people are told of the ConfigMap without which the stable version
//	       cannot start pods
//	H24 W  what somebody else has paused is not resumed
//	H22 S  at rest the user's Service reaches a version that serves
//	O1  W  no write takes requests from pods that serve and gives them to none
//	O2  W  no rollback raises the share of its version while stable has a pod
//	O3  S  at rest nobody is left without an answer while a version that may serve has a pod
//	H25 W  a step with a smoke test is left only when a Job of this release and revision was
//	       complete; at rest no release goes on whose test has failed
//	H26 W  without a route, a selector moves to or from the canary only by way of both
//	       versions, and only after the EndpointSlices have shown both
//	H27 S  without a route, a step that waits has the selector that its weight means
//	H28 W  a step is left only if its pods have stayed up for its hold
//	H29 W  a release ends at the third failure that its version has caused
//	H30 W  without a stable version on record, the workload is not resumed while an older
//	       one serves, or was restored under Weir's hold (reported as H14)
//	H31 W  a version that has failed starts again only after a retry, or after an outage
//	H32 W  a release skips its steps as a revert only if its version was stable lately, and
//	       was neither rolled back nor taken away by a revert
//	H33 W  an outage excuses a version only if stable was shown to fail, and only once
//	E1  S  from the adoption on nobody meets the older version
//	I13 S  no verified pod is lost to the promotion
//	I14 S  no template that was not promoted is rolled out by the workload
//	I15 S  at rest a held workload without replicas would start the stable version
//	L1     in calm everything comes to rest, with a true reason
//	L2     every abort and retry is followed
//	L3     exposure does not flap
//	L5     a workload without a Rollout is not left paused, but for a version that was
//	       tried or if somebody wants it so
//	L4     at rest nothing of Weir's is left but a preview, if one is asked for
//
// H2 (weights sum to the whole in each object) and H10 (one Rollout per
// workload) belong to the providers and to the shell, whose suites check them.
//
// # Exemptions
//
// A check is waived only for a named reason, and only while that reason holds.
// exemptions_test.go lists them. TestSchedules logs how many schedules have used
// each, and fails above its limit.
//
// Many are races, because Kubernetes has no transaction over two objects. Most races
// are one write that the next pass undoes. Others let the workload run a version that
// was not promoted, and nothing undoes that: see Limits in docs/guarantees.md.
package sim
