package v1alpha1

// IllNode is the former name of DownNode.
//
// Deprecated: Use [DownNode].
//
// +kubebuilder:object:generate=false
type IllNode = DownNode

// Former names of restart purposes.
const (
	// Deprecated: Use [RestartRollback].
	RestartTakeBack = RestartRollback
	// Deprecated: Use [RestartRecovery].
	RestartCure = RestartRecovery
)
