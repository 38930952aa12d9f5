// Package cassandra restarts the nodes of Cassandra rings one by one. It reconciles CassandraRollouts by
// carrying out the decisions of package decide.
//
// Each reconcile has these parts:
//
//	observe.go    reads StatefulSets, pods and Approvals live, and polls the nodes
//	reconcile.go  calls package decide
//	act.go        writes the status, then performs the effects
//	analysis.go   tells the analysis runner which nodes to compare
//	checks.go     runs package check, normally once an hour
//
// Poll results are kept only in memory. A restarted controller needs two polls before it restarts any node.
package cassandra
