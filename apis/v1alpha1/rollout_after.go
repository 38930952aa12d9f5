package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Expedite names the releases that skip their steps.
//
// +kubebuilder:validation:MinProperties=1
type Expedite struct {
	// revertsWithin exempts a version from approvals, smoke tests, Freezes and the last soak time if it was
	// stable less than this long ago. Any revert skips the other steps. A version that was rolled back, or
	// that a revert replaced, is not exempt. At most 168h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$') || duration(self) <= duration('168h')",message="revertsWithin may be at most 168h: an older version may no longer fit its data, so let it go through the steps"
	RevertsWithin Duration `json:"revertsWithin,omitempty"`
}

// RevertsWithin returns spec.expedite.revertsWithin, which is zero if it is not set.
func (s *RolloutSpec) RevertsWithin() time.Duration {
	if s.Expedite == nil {
		return 0
	}
	return s.Expedite.RevertsWithin.Or(0)
}

// IsRevert reports whether the release goes back to an earlier version, and skips steps for that.
func (r *ReleaseStatus) IsRevert() bool { return r.GoesBack || r.Revert }

// RecheckStatus is the test of the stable version after a version has failed with all traffic.
// If the stable version fails as much, the cause is an outage and not the new version.
type RecheckStatus struct {
	// startTime is when the traffic returned to the stable version.
	// +optional
	StartTime *metav1.MicroTime `json:"startTime,omitempty"`
	// metric is the metric that the new version failed.
	// +optional
	// +kubebuilder:validation:MaxLength=320
	Metric string `json:"metric,omitempty"`
	// excess is by how much the new version failed, in millionths of the metric's unit.
	// +optional
	Excess int64 `json:"excess,omitempty"`
	// brief is true if the new version did well until shortly before its rollback.
	// That counts as an outage even if it is over before the stable version can show it.
	// +optional
	Brief bool `json:"brief,omitempty"`
	// outage describes the outage, if there is one. Weir releases the new version
	// again when that is over.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Outage string `json:"outage,omitempty"`
}

// WatchStatus is the analysis of a version after its promotion.
type WatchStatus struct {
	// startTime is when the version was promoted. For a version that was degraded when a later release began,
	// it is unset during that release, and then is when the release ended.
	// +optional
	StartTime *metav1.MicroTime `json:"startTime,omitempty"`
	// degraded describes how the service does worse than before the release, while it does.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Degraded string `json:"degraded,omitempty"`
}

// ConditionDegraded is True while a service lacks most of its pods, or while users get a stable
// version that a release has shown to fail, or that does clearly worse than before its promotion.
// It is also True while new stable pods would lack their version's configuration.
// Otherwise it is present only while Weir watches the metrics of a promoted version.
const ConditionDegraded = "Degraded"

// Reasons of the Degraded condition.
const (
	ReasonWatching        = "Watching"
	ReasonWorseThanBefore = "WorseThanBefore"
	ReasonNoData          = "NoData"
	ReasonPodsFailing     = "PodsFailing"
	ReasonPodsUnavailable = "PodsUnavailable"
	ReasonStableFailing   = "StableFailing"
	ReasonConfigLost      = "ConfigLost"
)
