// Package sets reads the StatefulSets and pods of a Cassandra ring, and writes them for
// the decisions about it.
//
// Every read is live: a ring has few objects, and they matter most while they change. Every
// write is fenced by the record of the CassandraRollout, as package fence has it.
package sets
