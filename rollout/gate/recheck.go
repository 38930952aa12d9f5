package gate

import (
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// RecheckTime is how long after a rollback the stable version may show that it fails as much.
const RecheckTime = 5 * time.Minute

// LongestOutage is how long after a rollback a version is still released again without a person.
const LongestOutage = 4 * time.Hour

// outageTimes is how many times as much one version may suffer from an outage as the other.
const outageTimes = 3

// millionths is an excess as it is recorded.
func millionths(excess float64) int64 { return int64(min(math.Ceil(excess*1e6), 1<<53)) }

// RecheckOf returns the test of the stable version after a failure. It is empty unless the canary
// has failed with no stable version beside it.
func RecheckOf(failure *Verdict, now time.Time) v1alpha1.RecheckStatus {
	d := failure.FailedDecline()
	if d == nil {
		return v1alpha1.RecheckStatus{}
	}
	return v1alpha1.RecheckStatus{StartTime: new(metav1.NewMicroTime(now.Truncate(time.Microsecond))), Metric: d.Metric, Excess: millionths(d.Excess)}
}

// Outage describes how the stable version fails about as much as the canary did, and is empty if
// it does not. stable is the verdict on it since the rollback, and may be nil.
func Outage(r v1alpha1.RecheckStatus, stable *Verdict) string {
	if stable == nil {
		return ""
	}
	for _, d := range stable.Declines {
		if d.Metric == r.Metric && d.IsProven && outageTimes*millionths(d.Excess) >= r.Excess {
			return d.String()
		}
	}
	return ""
}

// HasRecovered reports whether a verdict, which may be nil, has data and no metric that declines.
func HasRecovered(v *Verdict) bool {
	return v != nil && !v.IsDeclining() && v.MissingSince.IsZero() && !IsInconclusive(v)
}

// IsInconclusive reports whether no metric of a verdict has seen enough to say anything.
func IsInconclusive(v *Verdict) bool {
	return v.Value == v1alpha1.VerdictInconclusive &&
		!slices.ContainsFunc(v.Metrics, func(m v1alpha1.MetricStatus) bool { return m.Verdict != v1alpha1.VerdictInconclusive })
}
