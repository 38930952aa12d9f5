// Package decide chooses which Cassandra node restarts next, and when. It is one pure function from the
// observed state to a status and a list of effects.
//
//	Decide(Input) Decision
//
// The package has no client, clock or logger. The reconciler records each decision in the status of the
// CassandraRollout before it acts, so it can resume after a crash between any two writes.
//
// # Terms
//
// A node is a Cassandra process and its pod. It is new if the pod has the newest template of its
// StatefulSet (its set), and old otherwise. A StatefulSet is held while its partition is 1000000, which
// keeps all pods from updating. The restarting node is the node that Weir is taking down. It enters the
// status before it can go down, and stays there until it is back and no pending write can affect it.
// Weir therefore takes down at most one node, despite crashes and late writes. With spec.restartBy:
// Rack, several nodes of one rack and StatefulSet are recorded together and tracked separately.
//
// # How a node gets a template
//
// For an update, Weir lowers the partition to the node's ordinal, and the StatefulSet controller
// replaces the pod. For a rollback, or the recovery restart of a down node, the StatefulSet stays held:
// Weir writes the desired revision to status.currentRevision and deletes the pod.
//
// # Where to read
//
//	decide.go       the entry point
//	nodes.go        StatefulSets, nodes and new templates
//	guard.go        holding StatefulSets and stopping a release
//	follow.go       the restart of one node
//	starts.go       failed starts across pods, and after an update
//	crashes.go      updated nodes that exit after they were ready
//	crashloop.go    nodes that keep crashing, and their neighbors
//	evidence.go     whether crashes hold a release or roll it back
//	findings.go     what only a person can judge
//	load.go         nodes that have yet to show their data
//	loss.go         updated nodes and datacenters that lose data later
//	rack.go         the restart of a whole rack
//	obstacle.go     the preconditions of a restart
//	overdue.go      restart deadlines
//	idle.go         starting and finishing a release; deletion
//	progressing.go  choosing the next datacenter and node
//	steps.go        steps, gates and analysis
//	passed.go       the gates that a release has passed, and edits of them
//	jobs.go         the Jobs for each node
//	between.go      the gates between datacenters
//	updates.go      what each datacenter got last, in any release
//	withdrawn.go    changes that an earlier datacenter no longer has
//	fields.go       each field of a change, and the datacenter that had it first
//	memory.go       what outlasts the CassandraRollout
//	freeze.go       what a Freeze stops
//	queue.go        frozen templates that wait behind a release
//	config.go       restarts after the revert of a ConfigMap or Secret
//	scaling.go      nodes that are added during a release
//	regions.go      unreachable datacenters
//	unread.go       requests that have failed
//	missing.go      missing StatefulSets
//	upgrade.go      major versions and the schema freeze
//	down.go         down nodes and recovery restarts
//	stop.go         rollbacks and aborted releases
//	fallback.go     the template to which a node goes back
//	relabel.go      failed templates that come again with other labels
//	operator.go     advice for users of cass-operator
//	approvals.go    approvals and safety gates
//	wait.go         what a release waits for
//	age.go          when a wait needs a person
//	health.go       rings that are down or degraded
//	conditions.go   the state and the conditions
//	display.go      informational status fields, and when to write them
//
// # What the reconciler does
//
//  1. Call Decide. The input may be cached, and the ring may be from the last poll.
//  2. If Decision.ReadLive is set, read every object live, poll all nodes, set Input.Fresh
//     and call Decide again. A decision on cached input can only hold StatefulSets.
//  3. Write Decision.Status, if set, by compare-and-swap. On a conflict, perform no effects:
//     read live and decide again.
//  4. Perform the effects in order. Each reads its object live, checks its preconditions
//     (see EffectKind), and confirms the CassandraRollout's resourceVersion before it writes.
//  5. Send the events and update the Approvals, best effort.
//  6. Reconcile again on any change, at Decision.WakeAt, and every 10 seconds during a
//     release or a restart.
package decide
