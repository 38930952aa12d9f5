package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// VerdictValue is the result of an analysis.
//
// +kubebuilder:validation:Enum=Pass;NoFailure;Fail;Inconclusive;Unproven;NoData
type VerdictValue string

// Values of VerdictValue.
const (
	// VerdictPass means that there is evidence that the version is good.
	VerdictPass VerdictValue = "Pass"
	// VerdictNoFailure means that the data is usable and has no evidence that the version is bad.
	VerdictNoFailure VerdictValue = "NoFailure"
	// VerdictFail means that there is evidence that the version is bad.
	VerdictFail VerdictValue = "Fail"
	// VerdictInconclusive means that there is too little data for a verdict.
	VerdictInconclusive VerdictValue = "Inconclusive"
	// VerdictUnproven means that a step continued without a verdict, because the canary had too few
	// requests or pods, or that no metric can show failures. It appears only in the status.
	VerdictUnproven VerdictValue = "Unproven"
	// VerdictNoData means that the metrics are missing, late or unusable.
	VerdictNoData VerdictValue = "NoData"
)

// AnalysisStatus is the evidence behind a decision.
type AnalysisStatus struct {
	// verdict is the worst verdict among the required metrics.
	// +optional
	Verdict VerdictValue `json:"verdict,omitempty"`
	// reason is a machine-readable cause of the verdict.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason,omitempty"`
	// message is a human-readable explanation of the verdict.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
	// estimatedTime is when the analysis is expected to let the step continue, at the current
	// request rate. If a verdict would take too long, it is when the step continues without
	// one. It is unset if Weir cannot make an estimate.
	// +optional
	EstimatedTime *metav1.Time `json:"estimatedTime,omitempty"`
	// windowEnd is the time of the newest data behind the verdict.
	// +optional
	WindowEnd *metav1.Time `json:"windowEnd,omitempty"`
	// metrics lists the verdict of each metric.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Metrics []MetricStatus `json:"metrics,omitempty"`
	// slices lists the slices in which the canary does worst, worst first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=5
	Slices []SliceStatus `json:"slices,omitempty"`
}

// MetricStatus is the verdict of one metric.
type MetricStatus struct {
	// name of the metric.
	// +required
	// +kubebuilder:validation:MaxLength=320
	Name string `json:"name"`
	// verdict of the metric.
	// +required
	Verdict VerdictValue `json:"verdict"`
	// canary is the value observed for the canary, such as "8/742".
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Canary string `json:"canary,omitempty"`
	// stable is the value observed for the stable version at the same time.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Stable string `json:"stable,omitempty"`
	// message explains the verdict.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Message string `json:"message,omitempty"`
	// canaryValue is the canary's result in the form that is easiest to compare, such as "1.1%".
	// +optional
	// +kubebuilder:validation:MaxLength=64
	CanaryValue string `json:"canaryValue,omitempty"`
	// stableValue is the same for the stable version.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	StableValue string `json:"stableValue,omitempty"`
	// canaryP95 estimates the 95th percentile of a Latency for the canary, such as "42ms" or ">250ms".
	// +optional
	// +kubebuilder:validation:MaxLength=64
	CanaryP95 string `json:"canaryP95,omitempty"`
	// stableP95 is the same for the stable version.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	StableP95 string `json:"stableP95,omitempty"`
	// note qualifies canaryValue and stableValue, as in "limit 1%".
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Note string `json:"note,omitempty"`
	// threshold is the duration above which a Latency counts an event of the canary as slow, such as "250ms".
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Threshold string `json:"threshold,omitempty"`
	// slice is set if the values describe only one slice, such as "POST /checkout".
	// +optional
	// +kubebuilder:validation:MaxLength=96
	Slice string `json:"slice,omitempty"`
	// decisive is true for the one metric that a failed analysis is attributed to.
	// +optional
	Decisive bool `json:"decisive,omitempty"`
}
