package v1alpha1

// ExposureStatus is the canary's share of the traffic, from desired to measured, in percent.
type ExposureStatus struct {
	// desired is the share that the release currently allows.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Desired string `json:"desired,omitempty"`
	// configured is the share written in the routes. Without routes, it is the share of pods.
	// With otherCallers set to Shared, it includes the canary's share of the pods behind the
	// Service. It is empty if Weir cannot read the routes.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Configured string `json:"configured,omitempty"`
	// accepted is the share that the data plane has confirmed. It is "unknown" if Weir cannot
	// tell which share the data plane has now.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Accepted string `json:"accepted,omitempty"`
	// measured is the canary's share of the counted requests.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Measured string `json:"measured,omitempty"`
	// measuredRequests is the number of requests behind the measured share.
	// +optional
	MeasuredRequests int64 `json:"measuredRequests,omitempty"`
	// notMeasured says why Weir cannot measure the share of a route, and what to set.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	NotMeasured string `json:"notMeasured,omitempty"`
	// message says why the data plane has not confirmed the configured share.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Message string `json:"message,omitempty"`
	// rejection is why Weir has undone a change of the routes, usually in the data plane's words.
	// The release is blocked until the Rollout's spec changes.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Rejection string `json:"rejection,omitempty"`
	// rejectedGeneration is the Rollout's generation at the time of the rejection.
	// +optional
	RejectedGeneration int64 `json:"rejectedGeneration,omitempty"`
}
