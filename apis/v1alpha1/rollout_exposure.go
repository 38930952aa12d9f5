package v1alpha1

// ExposureStatus is the share of the traffic that goes to the canary: four
// different facts, as percentages.
type ExposureStatus struct {
	// desired is the share that the release currently allows.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Desired string `json:"desired,omitempty"`
	// configured is the share written in the routes. Without routes, it is the share of pods.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Configured string `json:"configured,omitempty"`
	// accepted is the share that the data plane has confirmed.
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
}
