// Package decide says which Cassandra node restarts next, and when: one pure function from
// what was observed to what is to be recorded and done.
//
//	Decide(Input) Decision
//
// It has no client, no clock and no logger. The shell around it reads, records the decision in
// the status of the CassandraRollout, and only then acts; so a crash between any two writes is
// resumed to the same end.
//
// # Words
//
// A node is a Cassandra process and its pod. It is new if its pod has the newest template of
// its StatefulSet, else old. A StatefulSet is held while its partition is 1000000: then no pod
// takes a new template. The restarting node is the one that is down, or about to go down,
// because of Weir. It is recorded before anything can take it down, and stays on record until
// it is back and nothing that was written for it can still land. So at most one node is down
// because of Weir, whatever crashes and whoever writes late. With spec.restartBy: Rack, several nodes
// of one rack and one StatefulSet are recorded together, and each is followed by itself.
//
// # How a node gets a template
//
// The new one: the partition goes down to its ordinal, and the StatefulSet's controller
// replaces the pod. Its old one, or the new one for a node that is ill: the set stays held, the
// revision of held pods is written into the status of the set, and the pod is deleted.
//
// # Where to read
//
//	decide.go   one decision
//	nodes.go    what is known of sets and nodes; new templates
//	guard.go    first in every pass: what holds pods, and what ends a release
//	follow.go   a restarting node, down and back
//	rack.go     several of them at once
//	obstacle.go why one has to wait
//	overdue.go  what it waits for, and when that has taken too long
//	idle.go     between releases; where one starts, and where Weir lets go
//	walk.go     datacenters: who restarts next
//	steps.go    the steps of a datacenter, their gates and their analysis
//	regions.go  datacenters that cannot be reached
//	missing.go  StatefulSets that are gone, for a while or for good
//	upgrade.go  major versions and the schema freeze
//	ill.go      nodes that are down for long, and their cure
//	stop.go     after an abort or a failure
//	operator.go advice for users of cass-operator
//	asking.go   what people decide
//	display.go  what they read
//
// # One pass of the shell
//
//  1. Read everything from caches and call Decide. The facts about the ring are those of the
//     last poll.
//  2. If Decision.ReadLive, read every object live, ask all nodes, set Input.Fresh and call
//     Decide again; use that decision. What may rest on caches only holds pods.
//  3. If Decision.Status is set, write it by compare-and-swap. On a conflict read live and
//     decide again. There is no effect without the record that it rests on.
//  4. Perform the effects in order. Each reads its object live and checks its precondition
//     (see EffectKind). Then it confirms that the CassandraRollout has the resourceVersion that
//     was recorded, and writes by compare-and-swap, stamped with Status.Record.Seq. An object
//     with a greater stamp is not written. A failed precondition ends the pass.
//  5. Then events and answers to Approvals, best effort.
//  6. Come back at Decision.WakeAt at the latest, when anything changes, and after each poll:
//     every 10 seconds while a release is under way or a node is restarting.
package decide
