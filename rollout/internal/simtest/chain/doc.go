// Package chain simulates spec.releaseAfter. It runs two or three simulated workloads on one clock. Each keeps
// its own controller, faults and invariants, and reads the status that the core has written for the others.
//
// A team pushes changes to all of them, in any order and up to minutes apart. In half of the schedules, the
// users of each workload also push, delete and restore it as they like. Half of the others begin with a story
// about a revert.
//
// # Invariants
//
// The checks never read status.pushes. They rest on what users have pushed, and on what has become stable.
//
//	N1  a new version gets its first pod only while each predecessor is readable and healthy; it must have promoted and soaked a
//	    commit with that version, or else the quiet time must be over and it must be idle or have promoted since
//	N2  no pod runs a change before the predecessor has run it on all pods, and taking a change back in the
//	    predecessor does not let it begin, nor does a later push there without other images or another annotation
//	N3  a release goes no further while a predecessor is degraded, has reverted the change, or has a push that came late
//	N4  rollbacks, reverts, restarts and expedited versions do not wait, and the status names who expedited
//	N5  once everything is repaired, a good change that reaches all workloads gets past each predecessor
//	N6  at rest, a wait names its predecessor and is true, and is Held unless the predecessor reports the cause;
//	    none is for a later commit than the one that has changed the template
//	N7  the chain comes to rest, and then nothing is written
//	N8  if users take a workload and a predecessor in its cluster back to earlier images, the workload waits for no
//	    predecessor and skips its steps, even if it has never run them or its template has a new stamp
//	N9  a reverted change that lands again takes its steps, and N1 holds for it
//
// Each workload checks by itself that only reverts skip steps. [Member.MayFollowRevert] tells it which versions may
// follow a predecessor: none with new images, and none that comes long after the revert.
package chain
