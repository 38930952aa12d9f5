package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// CassandraDatacenterUpdate describes how one change has fared in a datacenter. If the change arrives
// rack by rack, it spans several releases.
type CassandraDatacenterUpdate struct {
	// revision is a hash of the datacenter's name and templates. It is unset if the release was stopped.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision,omitempty"`
	// change identifies the change. It is unset if the release was stopped.
	// +optional
	Change TemplateChange `json:"change,omitzero"`
	// revert is true if the change restores the previous templates.
	// +optional
	Revert bool `json:"revert,omitempty"`
	// between is a hash of spec.between, if the change has passed those gates.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Between string `json:"between,omitempty"`
	// betweenTime is when it last did.
	// +optional
	BetweenTime *metav1.Time `json:"betweenTime,omitempty"`
	// startTime is when the first step began.
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`
	// rejoinTime is when an updated node last rejoined the ring.
	// +optional
	RejoinTime *metav1.Time `json:"rejoinTime,omitempty"`
	// endTime is when the datacenter last passed its last step. It is before startTime while the update is unfinished.
	// +optional
	EndTime *metav1.Time `json:"endTime,omitempty"`
	// loadBefore is the size of the data of all nodes at startTime, in bytes. It is unset if unknown.
	// +optional
	LoadBefore int64 `json:"loadBefore,omitempty"`
	// loadAfter is like loadBefore, at endTime.
	// +optional
	LoadAfter int64 `json:"loadAfter,omitempty"`
	// verdict is the result of the analysis in the last step, if there was one.
	// +optional
	Verdict VerdictValue `json:"verdict,omitempty"`
	// crashes is how often an updated node has exited after it had been ready.
	// +optional
	Crashes int32 `json:"crashes,omitempty"`
	// lastCrashTime is when that last happened, in this update or an earlier one.
	// +optional
	LastCrashTime *metav1.Time `json:"lastCrashTime,omitempty"`
	// acceptances is how often a user has declared that the change did not cause those crashes.
	// +optional
	Acceptances int32 `json:"acceptances,omitempty"`
}

// NodeCrash is an exit of a node after it had been ready.
type NodeCrash struct {
	// pod of the node.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Pod string `json:"pod"`
	// revision of the pod.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Revision string `json:"revision"`
	// container is the container that has exited. It is unset if only the loss of the pod is known.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Container string `json:"container,omitempty"`
	// unrelated is true if the exit came before a release that brought another datacenter another change. It counts
	// only against the change of its own datacenter.
	// +optional
	Unrelated bool `json:"unrelated,omitempty"`
	// time of the exit.
	// +required
	Time metav1.Time `json:"time"`
}

// WithdrawnChange is a change that a datacenter no longer has.
type WithdrawnChange struct {
	TemplateChange `json:",inline"`
	// time is when Weir saw that. It is unset if the change had finished and was only followed by the next.
	// Only equal values then identify it.
	// +optional
	Time *metav1.Time `json:"time,omitempty"`
}

// IsFinished reports whether the change has passed the last step of the datacenter.
func (u *CassandraDatacenterUpdate) IsFinished() bool {
	return u.EndTime != nil && !u.EndTime.Before(u.StartTime)
}

// TemplateChange identifies the difference between two pod templates. Both hashes are unset if it is unknown.
type TemplateChange struct {
	// fields is a hash of the fields that differ, and of the new images. Datacenters that get the same change
	// have the same hash, even if their values differ.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Fields string `json:"fields,omitempty"`
	// values is like fields, but also covers all new values.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Values string `json:"values,omitempty"`
}

// ChangedField is a field of a pod template that a change sets or removes.
type ChangedField struct {
	// path of the field, such as spec.containers[cassandra].env[HEAP].value.
	// +required
	// +kubebuilder:validation:MaxLength=128
	Path string `json:"path"`
	// value is a hash of the new value. It is unset if the change removes the field.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Value string `json:"value,omitempty"`
}

// WithdrawnField is a value that a datacenter no longer has.
type WithdrawnField struct {
	ChangedField `json:",inline"`
	// elsewhere is true if the value is what another datacenter was to get when this one took the field back.
	// +optional
	Elsewhere bool `json:"elsewhere,omitempty"`
}

// FirstField is a value that one datacenter had before the others.
type FirstField struct {
	ChangedField `json:",inline"`
	// time is when it began to reach the nodes.
	// +required
	Time metav1.Time `json:"time"`
	// pending names the datacenters that have yet to finish it.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=48
	Pending []string `json:"pending"`
}

// DatacenterLoad is the size of the data of a datacenter's nodes.
type DatacenterLoad struct {
	// name of the datacenter.
	// +required
	// +kubebuilder:validation:MaxLength=48
	Name string `json:"name"`
	// load is the size in bytes.
	// +required
	Load int64 `json:"load"`
}
