package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Approval records one decision: to approve or reject a gate, or to promote, abort, retry or
// expedite a release. It is immutable and applies only to the release that it names.
// Admission checks that the approver is the requesting user and that RBAC allows the
// action.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:selectablefield:JSONPath=`.spec.targetRef.name`
// +kubebuilder:resource:shortName=wap,categories=weir
// +kubebuilder:printcolumn:name="Target",type=string,JSONPath=`.spec.targetRef.name`
// +kubebuilder:printcolumn:name="Release",type=integer,JSONPath=`.spec.release`
// +kubebuilder:printcolumn:name="Action",type=string,JSONPath=`.spec.action`
// +kubebuilder:printcolumn:name="Gate",type=string,JSONPath=`.spec.gate`
// +kubebuilder:printcolumn:name="By",type=string,JSONPath=`.spec.approver.username`
// +kubebuilder:printcolumn:name="Counted",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type Approval struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the decision.
	// +required
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="an Approval cannot be changed: create another"
	Spec ApprovalSpec `json:"spec"`
	// status reports whether the decision was accepted.
	// +optional
	Status ApprovalStatus `json:"status,omitzero"`
}

// ApprovalList is a list of Approvals.
//
// +kubebuilder:object:root=true
type ApprovalList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Approval `json:"items"`
}

// ApprovalAction is the decision of an approver.
//
// +kubebuilder:validation:Enum=Approve;Reject;Promote;Abort;Retry;Expedite
type ApprovalAction string

// Values of ApprovalAction.
const (
	// ActionApprove passes a gate.
	ActionApprove ApprovalAction = "Approve"
	// ActionReject fails a gate, which ends the release.
	ActionReject ApprovalAction = "Reject"
	// ActionPromote skips the remaining steps.
	ActionPromote ApprovalAction = "Promote"
	// ActionAbort rolls the release back.
	ActionAbort ApprovalAction = "Abort"
	// ActionRetry restarts a release that was rolled back.
	ActionRetry ApprovalAction = "Retry"
	// ActionExpedite exempts a release from Freezes, windows and the queue. It skips no step.
	ActionExpedite ApprovalAction = "Expedite"
)

// ApprovalSpec is one decision of one person.
//
// +kubebuilder:validation:XValidation:rule="has(self.gate) == (self.action in ['Approve', 'Reject'])",message="Approve and Reject name a gate; other actions must not. To end the whole release, use action Abort"
// +kubebuilder:validation:XValidation:rule="self.action != 'Reject' || (has(self.reason) && size(self.reason) > 0)",message="a Reject needs a reason: set spec.reason"
type ApprovalSpec struct {
	// targetRef names the Rollout or CassandraRollout.
	// +required
	TargetRef ApprovalTarget `json:"targetRef"`
	// release is the target's status.release.number. To expedite or promote status.next, it is one more.
	// +required
	// +kubebuilder:validation:Minimum=1
	Release int64 `json:"release"`
	// revision is the version that the decision is about.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision"`
	// action is the decision.
	// +required
	Action ApprovalAction `json:"action"`
	// gate is the name of the gate to approve or reject. To accept a difference that holds the release,
	// approve the name that 'kubectl weir why' prints, such as finding-3f9c01b2de. That needs the verb promote.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="write the name of an approval gate, such as release-manager: it has lowercase letters, digits and hyphens, and begins and ends with a letter or digit"
	Gate string `json:"gate,omitempty"`
	// reason explains the decision. It is required for Reject.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Reason string `json:"reason,omitempty"`
	// approver is the user who made the decision. It must be the user who creates the
	// Approval. Clusters with MutatingAdmissionPolicy fill it in.
	// +optional
	Approver *Approver `json:"approver,omitempty"`
}

// ApprovalTarget names a Rollout or CassandraRollout in the Approval's namespace.
type ApprovalTarget struct {
	// kind of the target.
	// +required
	// +kubebuilder:validation:Enum=Rollout;CassandraRollout
	Kind string `json:"kind"`
	// name of the target.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// uid is the target's metadata.uid. It keeps the decision from applying to a later object
	// with the same name.
	// +required
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	UID types.UID `json:"uid"`
}

// ChannelApprover is the prefix of an approver's name if a Channel has answered.
const ChannelApprover = "channel:"

// Approver is the user who made a decision.
type Approver struct {
	// username is the Kubernetes user name. For an answer from another system, it is
	// "channel:" followed by the name of the Channel.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Username string `json:"username"`
}

// ApprovalStatus reports whether a decision counted.
type ApprovalStatus struct {
	// conditions holds the Accepted condition. It is True with the reason Counted, or False
	// with the reason WrongRelease, NotAsked, Expired, SameUser or ChangeAuthor.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ConditionAccepted reports whether an Approval counted.
const ConditionAccepted = "Accepted"

// Reasons of the Accepted condition of an Approval.
const (
	ReasonCounted      = "Counted"
	ReasonWrongRelease = "WrongRelease"
	ReasonNotAsked     = "NotAsked"
	ReasonExpired      = "Expired"
	ReasonSameUser     = "SameUser"
	ReasonChangeAuthor = "ChangeAuthor"
)
