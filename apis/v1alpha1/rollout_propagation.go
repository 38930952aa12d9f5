package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DefaultPropagationDelay is the default of spec.propagationDelay behind a cloud load balancer.
const DefaultPropagationDelay = time.Minute

// PropagationDelayBehind returns propagationDelay or its default. loadBalancer is empty if there is none.
func (s *RolloutSpec) PropagationDelayBehind(loadBalancer string) time.Duration {
	if loadBalancer == "" {
		return s.PropagationDelay.Or(0)
	}
	return s.PropagationDelay.Or(DefaultPropagationDelay)
}

// IsAbortable reports whether an abort or a failed analysis would roll the release back.
func (s *ReleaseStatus) IsAbortable() bool {
	return s.Stage.GoesUp() || s.Stage == StageAdopting && s.Reversible
}

// Propagation records what the data plane has to follow, and since when.
type Propagation struct {
	// backends says whether the routes name the canary's Services.
	// +optional
	Backends ObservedState `json:"backends,omitzero"`
	// weights are the canary's weights and routing rules.
	// +optional
	Weights ObservedState `json:"weights,omitzero"`
	// services are the Services whose endpoints the release has changed.
	// +optional
	// +listType=atomic
	Services []ObservedSelector `json:"services,omitempty"`
	// pods are the revisions that have available pods.
	// +optional
	// +listType=atomic
	Pods []ObservedPods `json:"pods,omitempty"`
}

// ObservedState is a value and its age.
type ObservedState struct {
	// value identifies the state.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Value string `json:"value,omitempty"`
	// since is when Weir first saw the state confirmed, by the routes' status or by EndpointSlices.
	// +optional
	Since *metav1.MicroTime `json:"since,omitempty"`
}

// ObservedSelector is the revision that a Service selects.
type ObservedSelector struct {
	// name of the Service.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Name          string `json:"name"`
	ObservedState `json:",inline"`
	// kept is a revision that the data plane already used before the selector changed, and still does.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Kept string `json:"kept,omitempty"`
}

// ObservedPods counts the pods of a revision.
type ObservedPods struct {
	// revision of the pods.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision"`
	// available is the highest number of available pods at the current size.
	// +optional
	Available int32 `json:"available,omitempty"`
	// since is when that number last changed. It is unset for pods that are older than the release.
	// +optional
	Since *metav1.MicroTime `json:"since,omitempty"`
	// kept is how many of the pods the data plane already used before that.
	// +optional
	Kept int32 `json:"kept,omitempty"`
}
