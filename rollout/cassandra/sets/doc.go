// Package sets reads the StatefulSets and pods of a Cassandra ring, and performs effects on them.
//
// Every read is live, because a ring has few objects and they matter most while they change. Every write
// is fenced by the status of the CassandraRollout; see package fence.
package sets
