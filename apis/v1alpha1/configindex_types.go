package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ConfigIndexName is the name of the only ConfigIndex of a namespace.
const ConfigIndexName = "weir"

// ConfigIndex records which content of its ConfigMaps belongs to each revision of the workloads in
// a namespace. Only Weir writes it. Its admission policies read it, and give new pods that content.
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=configindexes
// +kubebuilder:validation:XValidation:rule="self.metadata.name == 'weir'",message="the name must be weir"
type ConfigIndex struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// workloads has the kept configuration of each workload, by KIND/NAME.
	// +optional
	// +mapType=atomic
	Workloads map[string]KeptWorkload `json:"workloads"`
	// versioned has spec.versionedConfigMaps of each Rollout that sets it, by the Rollout's name.
	// +optional
	// +mapType=atomic
	Versioned map[string][]string `json:"versioned"`
}

// ConfigIndexList is a list of ConfigIndexes.
//
// +kubebuilder:object:root=true
type ConfigIndexList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ConfigIndex `json:"items"`
}

// KeptWorkload is the kept configuration of a workload.
type KeptWorkload struct {
	// rollout is the name of the workload's Rollout.
	// +required
	Rollout string `json:"rollout"`
	// uid is the UID of the workload, which owns the copies.
	// +required
	UID types.UID `json:"uid"`
	// stable is the stable revision.
	// +optional
	Stable string `json:"stable,omitempty"`
	// revisions has the configuration of each revision, by the value of its pods' revision label.
	// +optional
	Revisions map[string]KeptRevision `json:"revisions,omitempty"`
}

// KeptRevision is the kept configuration of a revision.
type KeptRevision struct {
	// owner is the UID of the pods' controller, if a recreated workload could have a revision of
	// the same name. Its pods must not get the copies, which are deleted with the old workload.
	// +optional
	Owner types.UID `json:"owner,omitempty"`
	// checksum is a hash of the checksum annotations in the pod template.
	// +optional
	Checksum string `json:"checksum,omitempty"`
	// since is when the copies that new pods get last changed.
	// +optional
	Since *metav1.Time `json:"since,omitempty"`
	// revised is true if a copy has taken the place of another one, which pods may still have.
	// +optional
	Revised bool `json:"revised,omitempty"`
	// configMaps has the content of each ConfigMap, by its name.
	// +optional
	ConfigMaps map[string]KeptConfigMap `json:"configMaps,omitempty"`
}

// KeptConfigMap is the content that a revision has of a ConfigMap.
type KeptConfigMap struct {
	// hash is a hash of the content. Its copy has the name of the ConfigMap, a hyphen and this hash.
	// It is empty if a push had replaced the content before Weir saw it.
	// +optional
	Hash string `json:"hash,omitempty"`
	// replacedBy is the hash of what another version's push has left in the ConfigMap.
	// +optional
	ReplacedBy string `json:"replacedBy,omitempty"`
	// useCopy is true if new pods get the copy instead of the ConfigMap.
	// +optional
	UseCopy bool `json:"useCopy,omitempty"`
}
