// Package explain describes the state of a release for the command line, chat messages and the dashboard. It
// reads only the Rollout or CassandraRollout, so every user who can read that object gets the same description.
package explain
