package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Kinds that have releases.
const (
	KindRollout          = "Rollout"
	KindCassandraRollout = "CassandraRollout"
)

// Kinds of workloads that a Rollout can release.
const (
	KindDeployment  = "Deployment"
	KindStatefulSet = "StatefulSet"
)

// Key identifies a Rollout or a CassandraRollout. Objects of different kinds may have the same name.
// +kubebuilder:object:generate=false
type Key struct {
	Kind string
	types.NamespacedName
}

// RolloutKey returns the key of a Rollout.
func RolloutKey(name types.NamespacedName) Key { return Key{Kind: KindRollout, NamespacedName: name} }

// TargetOf returns the reference by which an Approval names owner.
func TargetOf(kind string, owner metav1.Object) ApprovalTarget {
	return ApprovalTarget{Kind: kind, Name: owner.GetName(), UID: owner.GetUID()}
}
