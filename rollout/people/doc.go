// Package people tells people of releases. What there is to tell follows from the
// present status of the Rollouts: there is no queue, so that after an outage people
// read what is true then.
//
// It sees Rollouts and CassandraRollouts alike, as an explain.Subject.
//
//	news.go     what there is to tell of a Rollout, and what was told already
//	message.go  news as the text of a chat
//	memory.go   what a Channel has been told, kept in a ConfigMap
//	sender.go   one pass over a Channel: at most one message
//	outlet.go   what a chat is to the sender
//	card.go     a release as a message with buttons
//	answer.go   a pressed button becomes an Approval
//	asker.go    so does the answer of another system
//
// The controller knows nothing of all this, and no decision waits for it.
package people
