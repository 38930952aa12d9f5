package v1alpha1

// FindingType is the way in which the versions differ.
//
// +kubebuilder:validation:MaxLength=32
type FindingType string

// Values of FindingType.
const (
	FindingUncounted     FindingType = "Uncounted"     // The canary counts less than its share of the requests.
	FindingRenamed       FindingType = "Renamed"       // It counts them under the name in the subject, which the template does not select.
	FindingRedirected    FindingType = "Redirected"    // It redirects requests that stable answers.
	FindingNotRedirected FindingType = "NotRedirected" // It answers requests that stable redirects.
	FindingRefused       FindingType = "Refused"       // It refuses requests that stable answers.
	FindingCounter       FindingType = "Counter"       // A counter shows more trouble or less work.
	FindingVersionSkew   FindingType = "VersionSkew"   // The versions refuse requests for each other's files.
	FindingLooksWorse    FindingType = "LooksWorse"    // A metric is worse than tolerated, without proof.
	FindingUnserved      FindingType = "Unserved"      // The canary seems to leave requests unserved, without proof.
	FindingCrashes       FindingType = "Crashes"       // Updated nodes of a ring crash, without proof that the change is the cause.
	FindingWithdrawn     FindingType = "Withdrawn"     // An earlier datacenter of a ring no longer has the change.
	FindingDataLoss      FindingType = "DataLoss"      // Updated nodes of a ring have much less data than before.
)

// Finding identifies a difference between the versions that only a person can judge.
type Finding struct {
	// type is Uncounted, Renamed, Redirected, NotRedirected, Refused, Counter, VersionSkew, LooksWorse or Unserved. For a ring,
	// it can also be Crashes, Withdrawn or DataLoss.
	// +required
	Type FindingType `json:"type"`
	// metric names the template and the metric that show the difference.
	// +optional
	// +kubebuilder:validation:MaxLength=384
	Metric string `json:"metric,omitempty"`
	// subject is the slice or the counter that differs. It is empty for all requests together.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Subject string `json:"subject,omitempty"`
	// percent is the share of the requests that are missing or get another status.
	// +optional
	Percent int32 `json:"percent,omitempty"`
}

// Acceptance records that a user has accepted the findings that held a release.
type Acceptance struct {
	// gate is the name under which the user approved the findings.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Gate string `json:"gate"`
	// username is the user who accepted them.
	// +required
	// +kubebuilder:validation:MaxLength=512
	Username string `json:"username"`
	// findings no longer hold this release, unless they come to affect far more requests.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=3
	Findings []Finding `json:"findings,omitempty"`
}
