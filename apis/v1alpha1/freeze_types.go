package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Freeze keeps Rollouts and CassandraRollouts from releasing for a time. It never delays a rollback,
// or the return to the previous stable version. Delete it to end it early.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=wfz,categories=weir
// +kubebuilder:printcolumn:name="Hold",type=string,JSONPath=`.spec.hold`
// +kubebuilder:printcolumn:name="From",type=string,JSONPath=`.spec.startTime`
// +kubebuilder:printcolumn:name="Until",type=string,JSONPath=`.spec.endTime`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.spec.reason`
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 63",message="metadata.name may have at most 63 characters: put the details in spec.reason"
type Freeze struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what waits, where, and for how long.
	// +required
	Spec FreezeSpec `json:"spec"`
}

// FreezeList is a list of Freezes.
//
// +kubebuilder:object:root=true
type FreezeList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Freeze `json:"items"`
}

// FreezeScope says what waits during a Freeze or outside the windows of a class.
//
// +kubebuilder:validation:Enum=NewReleases;AllProgress
type FreezeScope string

const (
	// FreezeNewReleases keeps releases from beginning. Those under way finish.
	FreezeNewReleases FreezeScope = "NewReleases"
	// FreezeAllProgress also keeps releases under way at their current step.
	FreezeAllProgress FreezeScope = "AllProgress"
)

// FreezeSpec says what waits, where, and for how long.
//
// +kubebuilder:validation:XValidation:rule="!has(self.startTime) || self.startTime < self.endTime",message="endTime must be later than startTime: correct one of them",fieldPath=".endTime"
type FreezeSpec struct {
	// hold says what waits. With NewReleases, releases under way finish. With AllProgress, they stay
	// at their current step.
	// +optional
	// +default="NewReleases"
	Hold FreezeScope `json:"hold,omitempty"`

	// The format date-time admits times that Go cannot decode, such as those with a lowercase z. One
	// such Freeze would break every list of them, so both times have a rule, which makes CEL decode them.
	// .tools/stricttimes adds what the rule cannot check.

	// startTime is when the Freeze begins. By default it begins at once.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:XValidation:rule="self == self",message="write a time such as 2026-11-30T08:00:00Z or 2026-11-30T09:00:00+01:00"
	StartTime *metav1.Time `json:"startTime,omitempty"`
	// endTime is when the Freeze ends, such as 2026-11-30T08:00:00Z.
	// +required
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:XValidation:rule="self == self",message="write a time such as 2026-11-30T08:00:00Z or 2026-11-30T09:00:00+01:00"
	EndTime metav1.Time `json:"endTime"`
	// reason is shown with every release that waits. Say whom to ask.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Reason string `json:"reason"`
	// namespaceSelector selects the Namespaces to freeze. Defaults to all. An invalid selector
	// selects all, too.
	// +optional
	NamespaceSelector *metav1.LabelSelector `json:"namespaceSelector,omitempty"`
}
