// Package cassandra restarts the nodes of Cassandra rings one by one: it is the shell around
// the decisions of package decide, as package rollout is for Deployments.
//
// One pass, in Reconcile:
//
//	observe.go    reads StatefulSets, pods and Approvals, always live: a ring has few objects
//	              asks the nodes, and lets package ring compare what they say with before
//	  decide      says what to record and what to do
//	record.go     writes the decision into the CassandraRollout's status
//	              and performs the effects, each on its object as it is now
//	analysis.go   tells the analysis runner which nodes to compare
//	checks.go     looks for what would keep a release from starting, once an hour
//
// What the nodes said is kept in memory. After a restart of the controller it takes two polls
// until anything is known again, and no node restarts before.
package cassandra
