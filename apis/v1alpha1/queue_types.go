package v1alpha1

// NewVersionPolicy says what a version that is pushed during a release does to that release.
//
// +kubebuilder:validation:Enum=Supersede;Queue
type NewVersionPolicy string

// What a new version does to the release in progress.
const (
	NewVersionSupersede NewVersionPolicy = "Supersede"
	NewVersionQueue     NewVersionPolicy = "Queue"
)
