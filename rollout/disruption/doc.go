// Package disruption keeps a PodDisruptionBudget as strict during a release as it is between releases.
//
// A budget counts the pods of both versions, so the extra pods of a release would let a drain evict more of those that
// serve. Weir can change neither the budget's spec, which a GitOps tool applies again, nor the labels of the pods. It
// cannot add a budget either, because a pod that has two cannot be evicted at all.
//
// # Discounting pods
//
// Kubernetes does not count a pod as healthy while it is listed in the budget's status.disruptedPods. Weir lists as
// many pods there as the release adds, and calls them discounted. No tool applies a status, and the Eviction API goes
// on refusing with the error that makes a drain try again. Kubernetes drops an entry two minutes after its time, so
// each is a lease, which runs out if Weir is gone.
//
// Evicting a discounted pod does not lower the count, so Weir discounts another until that pod is replaced. Kubernetes
// would allow the next eviction before Weir has done so. The admission policy weir-budget refuses that update, on
// budgets that have the condition [ConditionType]. After two minutes, it admits the next update that Kubernetes tries.
//
// [Plan] is a pure function from a budget, its pods and their releases to the budget's status. [Reconciler] applies it.
package disruption
