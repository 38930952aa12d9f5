// Package explain turns the status of a Rollout or CassandraRollout into the [View] that the command line, chats
// and the dashboard lay out. It reads nothing from the cluster, and concludes nothing from a message.
package explain
