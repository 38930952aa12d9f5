// Package v1alpha1 is the API of Weir, group weir.dev.
//
// A Rollout releases new versions of a workload in steps, and a CassandraRollout does so for a Cassandra
// ring. An AnalysisTemplate lists the metrics that a release must pass, and a MetricSource says where to
// read them. An Approval records one decision of a user.
//
// The schemas validate objects with CEL when they are applied. Errors that involve other objects are
// reported in the conditions.
//
// Rules test an int-or-string with "type(self) in [string]". Before Kubernetes 1.34,
// the estimated cost of "==" ignores maxLength, and exceeds the limit in nested lists.
//
// +kubebuilder:object:generate=true
// +groupName=weir.dev
package v1alpha1
