package gate

import (
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// RecheckTime is how long after a rollback stable is checked for the same failure.
const RecheckTime = 5 * time.Minute

// LongestOutage is how long after a rollback a revision may still be retried automatically.
const LongestOutage = 4 * time.Hour

// briefRecheckTime is how long stable must do well after a brief failure.
const briefRecheckTime = 3 * time.Minute

// outageFactor is the factor by which a shared outage may hit the canary harder than stable.
const outageFactor = 3

func millionths(excess float64) int64 { return int64(min(math.Ceil(excess*1e6), 1<<53)) }

// RecheckOf returns the test of stable after a failure. It is empty unless the canary had all traffic.
func RecheckOf(failure *Verdict, now time.Time) v1alpha1.RecheckStatus {
	d := failure.FailedDecline()
	if d == nil {
		return v1alpha1.RecheckStatus{}
	}
	for _, other := range failure.Declines { // Stable shows the outage of a slice soonest where it is largest.
		if d.Slice != "" && other.Slice == d.Slice && other.IsProven && other.Excess > d.Excess {
			d = &other
		}
	}
	hasLasted := slices.ContainsFunc(failure.Declines, func(d evidence.Decline) bool { return d.IsFailure && !d.IsBrief })
	return v1alpha1.RecheckStatus{StartTime: new(metav1.NewMicroTime(now.Truncate(time.Microsecond))), Metric: d.Metric, Excess: millionths(d.Excess), Brief: !hasLasted}
}

// RecheckAfter is like RecheckOf for a version of which outages have already ended some releases. A version can
// cause an outage that outlasts its rollback, so it gets one more release. It gets a third only if a single slice
// failed, and only if stable shows that outage.
func RecheckAfter(outages int, failure *Verdict, now time.Time) v1alpha1.RecheckStatus {
	r := RecheckOf(failure, now)
	if outages == 0 || r.StartTime == nil {
		return r
	}
	if outages > 1 || slices.ContainsFunc(failure.Declines, func(d evidence.Decline) bool { return d.IsFailure && d.Slice == "" }) {
		return v1alpha1.RecheckStatus{}
	}
	r.Brief = false
	return r
}

// Outage describes how stable fails about as much as the canary did, or returns "" if it does not.
// stable is the verdict since the rollback, and may be nil.
func Outage(r v1alpha1.RecheckStatus, stable *Verdict) string {
	if stable == nil {
		return ""
	}
	for _, d := range stable.Declines {
		if d.Metric == r.Metric && d.IsProven && outageFactor*millionths(d.Excess) >= r.Excess {
			return d.String()
		}
	}
	return ""
}

// EndedOutage describes an outage that may have ended before stable could show it, or returns "". That takes a
// brief failure, after which stable does well.
func EndedOutage(r v1alpha1.RecheckStatus, stable *Verdict, now time.Time) string {
	if !r.Brief || now.Before(stable.Delayed(r.StartTime.Add(briefRecheckTime))) || !HasRecovered(stable) {
		return ""
	}
	return "the metric " + r.Metric + " was fine until shortly before the rollback"
}

// HasRecovered reports whether a verdict, which may be nil, has data and no metric that declines.
func HasRecovered(v *Verdict) bool {
	return v != nil && !v.IsDeclining() && v.MissingSince.IsZero() && !isMeasuring(v) && !IsInconclusive(v)
}

// IsInconclusive reports whether all metrics of a verdict have too little data.
func IsInconclusive(v *Verdict) bool {
	return v.Value == v1alpha1.VerdictInconclusive &&
		!slices.ContainsFunc(v.Metrics, func(m v1alpha1.MetricStatus) bool { return m.Verdict != v1alpha1.VerdictInconclusive })
}
