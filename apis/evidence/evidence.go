// Package evidence is what measurements say of a release, in the words that those who
// measure, those who carry the traffic and those who decide have in common.
package evidence

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Verdict is what an analysis says, about one revision in one release.
type Verdict struct {
	Release  int64
	Revision string
	// StepStart is status.release.verifiedAt as it was when Step was asked for; zero when
	// it was not set.
	StepStart time.Time
	// Value is the verdict since the first exposure, on which a failure acts; Step the one
	// since StepStart, which a gate needs.
	Value, Step v1alpha1.VerdictValue
	// Lone says that the canary fails, or does not pass, because its only pod is a little
	// worse. The cause may be the pod or its node. A second pod would tell.
	Lone bool
	// Reason is a word, Message explains the verdict to people.
	Reason, Message string
	// WindowStart and WindowEnd bound the data. MissingSince is since when data
	// have been missing, for NoData: the time of the look where the data cannot
	// say so themselves.
	WindowStart, WindowEnd, MissingSince time.Time
	Metrics                              []v1alpha1.MetricStatus
	// PassAt is when a Pass of the step can be expected at the traffic that it has had.
	// It is zero when that cannot be said, since the step is too young, has passed, or is
	// not on its way to a Pass. Of a canary without requests it is years away.
	PassAt time.Time
	// SoonestPass is when, at the traffic that the step has had, one of the metrics that have
	// yet to pass could do so if the canary is no worse than the stable version. It is zero
	// when that is not known. After a step's timeout it says that the traffic does not
	// suffice, whatever the canary does.
	SoonestPass time.Time
	// NextLook is when another look can say more.
	NextLook time.Time
	// Work is what the pods of the canary, and of both versions, have counted in this step,
	// where no route gives the canary a share of the requests. Zero when it is not known.
	Work Work
	// NoControl says that none of the metrics that have yet to pass has anything to be compared with.
	NoControl bool
	// Declines are the required metrics in which the canary does badly at the moment, while there
	// is no stable version with traffic beside it. An outage may be the cause as well as the version.
	Declines []Decline
}

// Decline is a metric in which a version does worse than the stable version did earlier, or
// breaks a limit.
type Decline struct {
	// Metric is its name, and Message says what was seen.
	Metric, Message string
	// Excess is by how much it is worse, in a unit of the metric's own.
	Excess float64
	// IsProven says that it is no chance, and IsFailure that it has also lasted long enough for the
	// verdict Fail.
	IsProven, IsFailure bool
}

// String names the metric and says what was seen.
func (d Decline) String() string { return d.Metric + ": " + d.Message }

// IsDeclining reports whether a metric declines. Until that stops or fails, no step may end. v may be nil.
func (v *Verdict) IsDeclining() bool { return v != nil && len(v.Declines) > 0 }

// FailedDecline returns the first decline that is a failure, or nil. v may be nil.
func (v *Verdict) FailedDecline() *Decline {
	if v == nil {
		return nil
	}
	for i := range v.Declines {
		if v.Declines[i].IsFailure {
			return &v.Declines[i]
		}
	}
	return nil
}

// ReasonNoWork is the reason of a verdict on a canary that has had nothing to do, while stable
// pods had. It proves nothing, so it is not enough for any step, and no lack of requests.
const ReasonNoWork = "NoWork"

// IsIdle reports whether the canary has had nothing to do, while stable pods had.
func (v *Verdict) IsIdle() bool { return v.Reason == ReasonNoWork }

// Work are numbers of events.
type Work struct{ Canary, Total float64 }

// RequestCounters are the series in which what carries the traffic counts requests, by the
// Service to which it sent each, as PromQL selectors.
type RequestCounters struct {
	// Total select all requests, Failed those of them that failed: a series that any of
	// these selects. Each of Failed has a selector of Total's conditions and more.
	Total, Failed []v1alpha1.Selector
	// Durations select the histograms of how long requests took, without the suffix
	// _bucket. Empty where there are none.
	Durations []v1alpha1.Selector
	// PodTotal, PodFailed and PodDurations are what the proxies of the pods themselves count,
	// which tells how much pods differ. Empty where there are none, or where they count
	// durations in other buckets than Durations.
	PodTotal, PodFailed, PodDurations []v1alpha1.Selector
	// ServiceLabel and NamespaceLabel are the labels that name the Service to which a
	// request was sent, and its namespace.
	ServiceLabel, NamespaceLabel string
	// Stable and Canary are the values of ServiceLabel for each version, if the label holds
	// something other than the name of a Service. NamespaceLabel may then be empty.
	Stable, Canary []string
	// Advice tells users what to check if there are no such series. It is empty for a mesh.
	Advice string
}
