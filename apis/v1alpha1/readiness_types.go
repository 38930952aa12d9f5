package v1alpha1

// ReadyWhen controls when a release counts as ready.
//
// +kubebuilder:validation:Enum=Started;Promoted
type ReadyWhen string

// Values of ReadyWhen.
const (
	ReadyWhenStarted  ReadyWhen = "Started"
	ReadyWhenPromoted ReadyWhen = "Promoted"
)

// ConditionReleased is True if the workload runs the desired version, Unknown while a release is
// in progress, and False after a rollback or if Weir cannot release. It does not depend on readyWhen.
const ConditionReleased = "Released"

// Reasons that only ConditionReleased has.
const (
	// ReasonNotManaged means that a user has told Weir to stop managing the workload.
	ReasonNotManaged = "NotManaged"
	// ReasonScaledToZero means that a StatefulSet has no pods, and would start all of them with an
	// unreleased template.
	ReasonScaledToZero = "ScaledToZero"
)

// ReadyWhenLabel is on a Deployment whose Rollout is ready only when promoted. Health checks of the
// Deployment read it, because the Rollout's status is out of date right after a push.
const ReadyWhenLabel = "weir.dev/ready-when"
