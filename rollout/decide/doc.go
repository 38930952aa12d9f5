// Package decide is Weir's decision core. [Decide] is a pure function from the observed state to a status
// update and a list of effects (all other writes). The reconciler writes the status before it performs
// the effects, so a release survives a crash between any two writes.
//
// A release is one attempt to bring one template to all pods. Weights are in parts per 10,000. A live
// read goes to the API server instead of a cache. A fencing token is the annotation weir.dev/seq on an
// object: the number of the status update that Weir's last write to the object was based on.
//
// # Parts
//
// A decision flows in one direction. No part but the stages and their strategy can see the decider.
//
//	observation  observation.go  answers questions about the input and the status so far, and only reads
//	draft        draft.go        writes the status, events and timers, but no effect and no wait
//	limits       limits.go       is the most that the canary may have; an interruption lowers it
//	decider      decide.go       runs the guard and the stage, which state goals (goal.go)
//	converge     converge.go     turns a goal and the limits into writes and a wait, and knows no stage
//	description  conditions.go   derives the state and its texts from the outcome, and only reads
//	display      display.go      writes those to the status, with what the monitor finds (health.go, watch.go)
//
// A new reason to take the weight of a step goes into limits.go, as an interruption or a prohibition, and decider.restore
// waits until it is over. A new wait before a version's pods go belongs in beforeRemoval (serving.go); restarts, Replace,
// StatefulSets and leftovers have their own pace. A new sentence in the status goes into description.assess, and appears
// with the next status update. The display and decider.setTimers run whatever a stage waits for.
//
// # Layout
//
// The guard runs first. It only decreases exposure and never waits. The current stage runs next. It may
// increase exposure, and waits for live reads, pods, the data plane and the gates (see package gate).
//
//	guard.go        reasons to roll back
//	idle.go         stage Idle: starting a release, with deletion.go
//	progressing.go  stages Progressing and Promoting, with steps.go and exposure.go
//	edits.go        where a release continues after an edit, with passed.go
//	adopting.go     stage Adopting
//	rollingback.go  stages RollingBack and Aborted, with cleanup.go
//	services.go     pins of the user's Services
//	traffic.go      edits of spec.traffic, and Services that come and go
//	propagation.go  when a load balancer has followed, with serving.go and propagation_*.go
//	nopods.go       no pin and no wait for a workload that is gone
//	fallback.go     which revision serves while stable is down
//	leftovers.go    a canary that a former Rollout has left
//	capacity.go     whether a version has the pods for its share
//	unread.go       failed reads
//	unseen.go       no traffic for a canary that the analysis cannot see
//	failed.go       versions that stay held, with version.go
//	restart.go      when Weir replaces stable pods itself, with restart_*.go
//	injected.go     broken containers that admission has added
//	fleet.go        Freezes and classes, with slot.go and classapprovals.go
//	source.go       waits for a MetricSource that is down
//	autoscalers.go  no weight while an autoscaler measures only the stable Service
//	config.go       waits for versioned ConfigMaps
//	replace.go      capacity.type Replace, with replicaset_replace*.go
//	strategy.go     the interface through which these files manage pods
//	replicaset*.go  its implementation: a canary ReplicaSet next to a paused Deployment
//	statefulset*.go the strategy for StatefulSets
//
// Only the strategy handles ReplicaSets and the Deployment's pause. Other code sees revisions and pod
// counts. Methods named ensure... or await... may change the decision, and usually report whether the
// caller can continue. Methods named is..., has... or may... have no side effects.
//
// # One reconcile
//
//  1. Read everything from caches and call Decide. Cached reads can only decrease exposure.
//  2. If Decision.ReadLive is set, read every object live, set Input.Fresh and call Decide again.
//     Describe any read that fails in Input.Unread.
//  3. If Decision.Status is set, write it by compare-and-swap. On a conflict, perform no effects;
//     read live and decide again.
//  4. Perform the effects in order. Each takes its object from live reads, checks its precondition (see
//     [EffectKind]) and writes by compare-and-swap, with Status.Record.Seq as the token. An object with
//     a greater token is not written. After a failure, perform only the effects that are Independent.
//     After a first conflict or failed precondition, perform none, and start over.
//  5. Between each effect's read and write, confirm that the Rollout's resourceVersion is unchanged.
//     With Effect.Raise, also confirm that the Rollout is not being deleted and that the template is
//     still the canary's or the queued one. Confirming before the read would let a stalled process
//     overwrite a newer write. A status update that has just succeeded can confirm the reads of step 2.
//  6. Send the events and answer the Approvals, best effort.
//  7. Reconcile again on any change, and no later than Decision.WakeAt.
//
// # Revisions
//
// A revision is named by a pod-template-hash label. Templates that are semantically equal apart from
// that label are the same revision. Its name is the first of these that applies:
//
//   - the stable revision, if the ReplicaSet with that hash has the template;
//   - the canary or failed revision, if that equals Weir's hash of the template;
//   - the hash of a non-empty ReplicaSet of the workload with the template;
//   - Weir's hash of the template.
//
// So an old, empty ReplicaSet never names a revision. A canary and its ReplicaSet always use Weir's hash.
package decide
