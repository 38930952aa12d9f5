// Package v1alpha1 is the API of Weir, group weir.dev.
//
// A Rollout makes the releases of one workload progressive; the workload stays
// the user's own. A CassandraRollout does so for a ring of Cassandra nodes. An AnalysisTemplate says which metrics a release must keep.
// An Approval records one human decision. A MetricSource says where metrics
// are read.
//
// Validation lives in the schemas (CEL), so that a bad object is refused when
// it is applied. What a schema cannot know (other objects) is reported in the
// Stalled condition.
//
// Rules test an int-or-string with "type(self) in [string]". Before Kubernetes 1.34,
// the estimated cost of "==" ignores maxLength, and exceeds the limit in nested lists.
//
// +kubebuilder:object:generate=true
// +groupName=weir.dev
package v1alpha1
