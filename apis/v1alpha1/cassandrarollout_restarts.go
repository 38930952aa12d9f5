package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// RestartPurpose says why Weir restarts a node.
//
// +kubebuilder:validation:Enum=Update;TakeBack;Cure;Request
type RestartPurpose string

// Values of RestartPurpose.
const (
	// RestartUpdate gives the node the new template.
	RestartUpdate RestartPurpose = "Update"
	// RestartRollback gives the node the template from before the release.
	RestartRollback RestartPurpose = "TakeBack"
	// RestartRecovery gives a node that is down the new template.
	RestartRecovery RestartPurpose = "Cure"
	// RestartRequest restarts the node at a user's request, with its current template.
	RestartRequest RestartPurpose = "Request"
)

// RestartingNode is a node that is down, or about to go down, because of Weir.
type RestartingNode struct {
	// datacenter of the node.
	// +required
	// +kubebuilder:validation:MaxLength=48
	Datacenter string `json:"datacenter"`
	// pod of the node.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod"`
	// podUID identifies the pod that is being replaced. It is empty if Weir only waits for the node.
	// +required
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	PodUID types.UID `json:"podUID"`
	// hostID is the host ID that the node must have when it returns.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	HostID string `json:"hostID,omitempty"`
	// load is the size of the node's data before the restart, in bytes. It must return with most of it.
	// +optional
	Load int64 `json:"load,omitempty"`
	// purpose is the reason for the restart.
	// +required
	Purpose RestartPurpose `json:"purpose"`
	// revision is the revision of the replacement pod.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Revision string `json:"revision"`
	// downSince is when the node went down or was allowed to.
	// +required
	DownSince metav1.Time `json:"downSince"`
	// attempt counts the replacement pods.
	// +optional
	Attempt int32 `json:"attempt,omitempty"`
	// cancelled is true if Weir has withdrawn the restart.
	// +optional
	Cancelled bool `json:"cancelled,omitempty"`
	// withRack is true if the restart began together with others of the same rack.
	// +optional
	WithRack bool `json:"withRack,omitempty"`
	// unreachableSince is set while a region is unreachable.
	// +optional
	UnreachableSince *metav1.Time `json:"unreachableSince,omitempty"`
	// unreachableSeconds is how long regions were unreachable before that, during this restart.
	// It extends progressDeadline.
	// +optional
	UnreachableSeconds int64 `json:"unreachableSeconds,omitempty"`
	// pinned is true if an update keeps the partition held, because the StatefulSet has a newer
	// template that waits behind the release.
	// +optional
	Pinned bool `json:"pinned,omitempty"`
	// wasUpdated is true if the node had the new template before it failed to start.
	// +optional
	WasUpdated bool `json:"wasUpdated,omitempty"`
	// lostPods describes the replacement pods that someone other than Weir has deleted.
	// +optional
	LostPods *LostPods `json:"lostPods,omitempty"`
}

// LostPods describes the pods of a restarting node that were deleted before it rejoined the ring.
type LostPods struct {
	// since is when the first of them began to start. progressDeadline counts from then.
	// +required
	Since metav1.Time `json:"since"`
	// podUID identifies the latest of them.
	// +required
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	PodUID types.UID `json:"podUID"`
	// revision of that pod.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Revision string `json:"revision,omitempty"`
	// failedStarts counts the consecutive pods of that revision that were not ready when they were deleted.
	// +optional
	FailedStarts int32 `json:"failedStarts,omitempty"`
}

// ExpectedLoad is the size of the data that a node had before a restart.
type ExpectedLoad struct {
	// pod of the node.
	// +required
	Pod PodReference `json:"pod"`
	// load is the size in bytes.
	// +required
	Load int64 `json:"load"`
}

// DownNode is a node that has been down for 5 minutes or longer.
type DownNode struct {
	// datacenter of the node.
	// +required
	// +kubebuilder:validation:MaxLength=48
	Datacenter string `json:"datacenter"`
	// pod of the node.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod"`
	// since is when the node went down.
	// +required
	Since metav1.Time `json:"since"`
	// triedRevision is the latest revision that also failed to start on this node.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	TriedRevision string `json:"triedRevision,omitempty"`
	// missedWrites is true if the node has returned after more than max_hint_window.
	// +optional
	MissedWrites bool `json:"missedWrites,omitempty"`
}

// UpdatedNode describes the latest update of a node.
type UpdatedNode struct {
	// pod of the node.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod"`
	// previousRevision is the last revision with which the node rejoined before the update. If it is unset, the
	// node goes back to the stable revision.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	PreviousRevision string `json:"previousRevision,omitempty"`
	// previousMajorVersion is the major version of Cassandra that the node ran then.
	// +optional
	PreviousMajorVersion int32 `json:"previousMajorVersion,omitempty"`
	// lastCrashTime is the latest exit of the node that Weir has counted.
	// +optional
	LastCrashTime *metav1.Time `json:"lastCrashTime,omitempty"`
	// load is the size of the node's data in bytes, when it last rejoined or else before the update.
	// +optional
	Load int64 `json:"load,omitempty"`
}

// FailedRollback is the rollback of a node that could not start with its old template.
type FailedRollback struct {
	// pod of the node.
	// +required
	Pod PodReference `json:"pod"`
	// revision is the revision that did not start.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Revision string `json:"revision"`
	// time is when Weir gave up.
	// +required
	Time metav1.Time `json:"time"`
}
