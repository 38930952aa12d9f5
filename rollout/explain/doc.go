// Package explain words where a Rollout stands, for the command line, the chat, the web page
// and whatever else people read. It knows the Rollout alone, so that everybody who may
// read that is told the same.
//
//	subject.go     one view of a Rollout and a CassandraRollout
//	kinds.go       what each kind puts into that view
//	explain.go     why a Rollout is where it is
//	parts.go       the explanation, part by part
//	next.go        what would change that: what Weir waits for, what a person can do
//	notes.go       what got past the gates, and what happened to pods
//	command.go     commands that people can paste
//	summary.go     the same in a few words, and how much it needs people
//	notice.go      the message about one event
//	ring.go        why a CassandraRollout is where it is
//	decisions.go   what people can decide now
//	applicable.go  why a decision would have no effect
//	rights.go      which right a decision needs, and what became of it
//	history.go     how the last releases ended
//	cannot.go      what the API server refuses, and the remedy
package explain
