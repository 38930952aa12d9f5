// Package queue limits how many Rollouts of a class release at once, and decides which goes next.
//
// A release uses one of the class's slots while it can advance, as its status says. Free slots go
// alternately to the version that has waited longest and to the newest one, so a single change does not
// wait behind a mass update. Reverts have the same number of slots again, and go in order. While many of
// the latest releases are rolled back, the class has only one ordinary slot.
//
// The statuses of the Rollouts are the only lasting state, so a new leader finds the same queue. A former
// leader can start one more release for each of its workers: the limit is not fenced.
//
// The simulation in this package checks two invariants:
//
//   - F5: A leader reserves no slot while all are used, and offers a free slot at once.
//   - F6: A version with k older ones ahead of it gets one of the next 2(k+1) offers.
package queue
