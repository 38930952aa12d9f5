package v1alpha1

// CountersMetric compares every counter that the pods export. If the new version counts far more errors,
// the release is held for a decision. Other changes are only reported. No finding rolls a release back.
//
// Its selectors can match the metric's name and the labels that hold an outcome, such as code, status,
// level and result. Weir sums over all other labels.
type CountersMetric struct {
	// work selects counters that must not stop, such as jobs_completed_total. The release is held if
	// one of them falls below a third of its rate on the stable pods.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=8
	Work []Selector `json:"work,omitempty"`
	// ignore selects counters that are not compared, such as cache_retries_total or
	// logback_events_total{level="warn"}.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	Ignore []Selector `json:"ignore,omitempty"`
}

// Limits of CanaryCounters, and of the number of releases for which it is kept.
const (
	MaxCounterDifferences = 48
	MaxCounterName        = 128
	MaxPromotedCounters   = 3
)

// CanaryCounters records how the counters of one release's canary differed from the stable version's.
type CanaryCounters struct {
	// release is the number of the release.
	// +required
	Release int64 `json:"release"`
	// differences lists the counters that looked different at some time, with or without proof.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=48
	Differences []CounterDifference `json:"differences,omitempty"`
}

// CounterDifference is a counter in which a canary differed from the stable version.
type CounterDifference struct {
	// name of the counter, with the labels that hold an outcome.
	// +required
	// +kubebuilder:validation:MaxLength=128
	Name string `json:"name"`
	// trouble is true if the counter counts errors or the like. Such entries take precedence in a full list.
	// +optional
	Trouble bool `json:"trouble,omitempty"`
	// peakPerHour is the canary's highest rate over two minutes, in events per pod and hour. It is set
	// if the canary counted more than the stable version.
	// +optional
	PeakPerHour int64 `json:"peakPerHour,omitempty"`
	// lower is true if the canary counted less than the stable version.
	// +optional
	Lower bool `json:"lower,omitempty"`
}
