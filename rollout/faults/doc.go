// Package faults injects faults into a model of a Kubernetes controller, at thousands of runs a second.
// It simulates stale caches, writes between two reads, lost responses, crashes between any two steps,
// and late writes by processes that have lost their lease.
//
// The package knows no object types. A model provides the objects, the actors that write them, and a
// [Reconciler], which splits one reconcile of its controller into steps.
//
//	type cluster struct {
//		*faults.Environment
//		owner faults.Versions[Owner] // holds the status
//		sets  faults.Versions[[]set]
//	}
//
//	c := &cluster{Environment: faults.New(seed)}
//	c.Begin(func(p *faults.Process) faults.Reconciler { return &reconciler{p, c} }, &c.owner, &c.sets)
//	c.RunSchedule(c, 400)
//
// A schedule is one run, generated from a seed: a fault phase of random events, then a recovery phase in
// which the system must settle. It uses simulated time and one goroutine. The model reports broken
// invariants with Violate. [Search] tries many seeds in parallel, and [Shrink] minimizes a failing
// schedule. [CheckTranscripts] runs scripted scenarios and compares their output.
package faults
