package v1alpha1

// NewVersionPolicy controls what happens when a version is pushed during a release.
//
// +kubebuilder:validation:Enum=Supersede;Queue
type NewVersionPolicy string

// Values of NewVersionPolicy.
const (
	NewVersionSupersede NewVersionPolicy = "Supersede"
	NewVersionQueue     NewVersionPolicy = "Queue"
)
