// Package explain describes the state of a release for the command line, chat messages and the dashboard. It
// reads only the Rollout and its class, or the CassandraRollout, so all users get the same description.
package explain
