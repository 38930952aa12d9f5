// Package sim is a model of a Cassandra ring in one or more clusters, in which the decisions
// about its nodes are tried: the StatefulSet controller line by line and in the four ways in
// which its versions differ, the kubelet, Cassandra with its gossip and its volumes, admission,
// users, and the shell around the decisions. Package faults adds caches that lag, crashes
// between any two steps and leaders that write late.
//
// A schedule is one history, made from a seed: a storm of events in random order, then calm, in
// which everything must come to rest.
//
// # Invariants
//
// W is checked at a write, S in every state.
//
//	K1  W  no node that is up goes down because of Weir while another that did is not back,
//	       unless they restart as one rack
//	K2  W  no keyspace loses LOCAL_QUORUM because of Weir, by what the nodes said
//	K3  W  Weir takes down only the pods that status.restarting and restartingWith name
//	K4  S  no partition is lower than the record allows, but for one write on its way
//	K5  W  a node that did not answer, and a pair without messages, never count as healthy; what is
//	       wrong when a node goes down began too late for the last poll to show it
//	K6  W  a template that starts nowhere reaches one node or rack in a release; or a second one, if the
//	       first does not start with its old template either
//	K7  W  a template that has failed starts nowhere, unless a person wants it again
//	K9     a crash at any two points leads to the same end
//	K10 W  people have approved what goes on, for this release and this datacenter
//	K11 W  no process that may still start is ended because of a clock
//	K12 W  a major version changes only from 4 to 5, and only with the schema frozen
//	K13 W  no node restarts that has reported a table without columns
//	K14 W  an analysed step ends only on a verdict about that step
//	K15 W  the old template of a set stays on record while the set is deleted or has no pods
//	K16 W  nodes restart together only if every token range keeps its quorum without their rack, and
//	       never before another node of their datacenter has its template
//	L1     in calm everything comes to rest, with a true reason: every set is held, and a node
//	       that its new template would cure is cured, or waits for people
//	L2     abort ends a release, whatever it waits for. Its rollback does not wait for a fault of a
//	       node that is to go back, and otherwise says what a person can do
//
// K8, that no template is written, holds by construction: no effect could.
//
// # Exemptions
//
// Some checks have exceptions. For example, Kubernetes has no transaction over two objects, so a
// node may die between the last poll and the write that takes another node down. Each exception
// is named in exemptions_test.go, applies only while its reason lasts, and has a limit on the
// share of schedules that may use it. TestSchedules logs the counts and enforces the limits.
//
// # Planted defects
//
// TestMutants switches on one defect at a time. It passes if the expected invariant fails with the
// defect, and the same history is clean without it.
package sim
