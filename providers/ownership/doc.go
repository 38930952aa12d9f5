// Package ownership returns the fields that Weir writes to their previous field managers.
//
// The API server makes the writer of a field its owner, and rejects a conflicting server-side apply
// unless it is forced. During a release Weir changes a few fields of users' objects: the rules of a
// route (one atomic field), a Service's selector, and a Deployment's spec.paused and template. If Weir
// kept owning them, tools that do not force, such as Helm, could no longer apply these objects.
//
// In clusters with MutatingAdmissionPolicy, the chart's policies return the fields within the same write.
// Elsewhere [GiveBack] does so in a second write, milliseconds later. An unforced apply between the two writes
// fails without changing the object, and succeeds on retry. Weir may keep its own labels and annotations.
//
// A [Sweeper] cleans up after a process that exited between the two writes.
package ownership
