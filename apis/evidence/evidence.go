// Package evidence defines the results of an analysis. The analysis, the traffic providers and the
// controllers share these types.
package evidence

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Verdict is the result of analyzing one revision in one release.
type Verdict struct {
	Release  int64
	Revision string
	// StepStart is the value of status.release.verifiedAt that Step was computed for, or zero if it was unset.
	StepStart time.Time
	// Value covers the time since the first exposure, and can fail the release. Step covers the time
	// since StepStart, and can pass a gate.
	Value, Step v1alpha1.VerdictValue
	// Lone is true if the canary fails, or does not pass, because its only pod is slightly worse. A
	// second pod would show whether the version or the node is the cause.
	Lone bool
	// Doubt says what a required metric has seen if the canary looks harmful, but only a person can tell whether it
	// is. The release is then held at once. It is empty otherwise, and with a Fail.
	Doubt string
	// IsSkew is true if Doubt is about version skew: each version refuses requests for the other's files.
	IsSkew bool
	// LooksWorse is true if the canary is worse than tolerated in a required metric, although that is not proven.
	LooksWorse bool
	// Findings identify what Doubt describes or, without a doubt, what looks worse.
	Findings []v1alpha1.Finding
	// Samples is how well the required metrics can see the canary.
	Samples Samples
	// MissingUsers is how many more users' requests or jobs the canary must serve to reach MinUsers. It is zero if the
	// service has no users or no metric counts them, and in a step that does not lead to all traffic.
	MissingUsers int
	// IsBlind is true if no required metric would show that requests or jobs fail.
	IsBlind bool
	// Reason is machine-readable, and Message explains the verdict to users.
	Reason, Message string
	// WindowStart and WindowEnd bound the data. For NoData, MissingSince is when the data stopped, or
	// the time of the evaluation if that is unknown.
	WindowStart, WindowEnd, MissingSince time.Time
	Metrics                              []v1alpha1.MetricStatus
	// PassAt is when the step is expected to pass at its current request rate. It is zero if the step has just
	// begun, has passed, or is not approaching a Pass. For a canary without requests, it is years away.
	PassAt time.Time
	// SoonestPass is the earliest time at which a pending metric could pass, at the current request rate
	// and if the canary is no worse than stable. It is zero if unknown. A time after the step's timeout
	// means that the traffic is too low.
	SoonestPass time.Time
	// NextLook is when the next evaluation is due.
	NextLook time.Time
	// Delay is the longest time that the samples of a required metric take to arrive. The verdict describes
	// the release as it was that long ago. MissingSince and the estimates include it.
	Delay time.Duration
	// Work counts the events of this step, as the pods report them. It is zero if unknown.
	Work Work
	// Handled counts the events of a canary without a route since WindowStart. It is zero if unknown.
	Handled Handled
	// NoControl is true if no pending metric has a baseline to be compared with. With a Pass, it means
	// that no required metric can give evidence.
	NoControl bool
	// Declines are the required metrics in which the canary currently does badly while the stable
	// version has no traffic. The cause may be the version or an outage.
	Declines []Decline
	// StableFails names a required metric in which the stable pods clearly fail and the canary does not, or is empty.
	StableFails string
	// IsFailing is true if the canary clearly fails many of its latest requests, however the stable version does.
	// IsStableFailing is the same for a stable version that has traffic.
	IsFailing, IsStableFailing bool
	// Notices are the current differences that neither fail nor delay the release.
	Notices []v1alpha1.Notice
	// Counters is what later releases should know about this canary. It is nil until its counters have been compared.
	Counters *v1alpha1.CanaryCounters
	// Slices lists the slices in which the canary does worst, worst first.
	Slices []v1alpha1.SliceStatus
	// Wait keeps a step from ending that has its verdict.
	Wait Wait
}

// Wait gives more time to tests that can fail a release but need no pass. It never times out a step.
type Wait struct {
	// Until is the latest end of the wait, or zero if there is no wait.
	Until time.Time
	// For says what is missing, as in "more requests for POST /checkout".
	For string
	// IsForCounters is true if a Counters metric needs more time, whatever the number of requests.
	IsForCounters bool
}

// Decline is a metric in which a version does worse than the stable version did earlier, or
// breaks a limit.
type Decline struct {
	// Metric is the name of the metric, and Message describes the decline.
	Metric, Message string
	// Excess is the size of the decline, in the metric's unit.
	Excess float64
	// IsProven is true if the decline is statistically significant. IsFailure is true if it has also
	// lasted long enough for the verdict Fail.
	IsProven, IsFailure bool
	// IsBrief is true if the failure has only just begun, or rests on few events, after the version did well.
	IsBrief bool
	// Slice names the only slice that is far worse than before, if it has less than half of the events.
	Slice string
}

// String returns the name of the metric and the message.
func (d Decline) String() string { return d.Metric + ": " + d.Message }

// IsDeclining reports whether a metric declines. Until that stops or fails, no step may end. v may be nil.
func (v *Verdict) IsDeclining() bool { return v != nil && len(v.Declines) > 0 }

// Delayed returns t plus Delay, which is when the samples up to t have arrived. v may be nil.
func (v *Verdict) Delayed(t time.Time) time.Time {
	if v == nil {
		return t
	}
	return t.Add(v.Delay)
}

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

// Metric returns the result of the named metric, such as that of a [Decline], or nil. v may be nil.
func (v *Verdict) Metric(name string) *v1alpha1.MetricStatus {
	if v == nil {
		return nil
	}
	for i := range v.Metrics {
		if v.Metrics[i].Name == name {
			return &v.Metrics[i]
		}
	}
	return nil
}

// Decisive returns the metric that has failed an analysis, or nil. Advisory metrics can have the verdict Fail too.
func Decisive(metrics []v1alpha1.MetricStatus) *v1alpha1.MetricStatus {
	for i := range metrics {
		if metrics[i].Decisive {
			return &metrics[i]
		}
	}
	return nil
}

// ReasonNoWork means that the canary was idle while stable pods had work. Such a verdict passes no step,
// and does not count as low traffic.
const ReasonNoWork = "NoWork"

// ReasonMeasuring means that a Condition from Datadog or an HTTP endpoint has fewer than outOf measurements
// of the step, that another awaits its first, or that the step is younger than a source's delay. Such a verdict ends no step.
const ReasonMeasuring = "Measuring"

// ReasonStableFailsToo means that both versions exceed a limit.
const ReasonStableFailsToo = "StableFailsToo"

// ReasonLooksWorse means that a required metric suspects the canary, but has no proof yet.
const ReasonLooksWorse = "LooksWorse"

// IsIdle reports whether the canary was idle while stable pods had work.
func (v *Verdict) IsIdle() bool { return v.Reason == ReasonNoWork }

// Work counts the events of the canary and of both versions.
type Work struct{ Canary, Total float64 }

// RequestCounters holds PromQL selectors for the series in which a data plane counts requests by
// destination Service.
type RequestCounters struct {
	// Total selects all requests, and Failed the failed ones. A series counts if any selector matches
	// it. Each selector of Failed adds matchers to one of Total.
	Total, Failed []v1alpha1.Selector
	// Refused selects the requests that got a 4xx response or its gRPC equivalent, in the same way as Failed.
	Refused []v1alpha1.Selector
	// Started selects the requests that were sent, if Total omits those that the caller gave up on.
	Started []v1alpha1.Selector
	// Durations selects the histograms of request durations, if any, without the suffix _bucket.
	Durations []v1alpha1.Selector
	// PodTotal, PodFailed and PodDurations select the counts of the pods' own proxies, which show how much pods
	// differ. They are empty if there are no such series, or if their buckets differ from those of Durations.
	PodTotal, PodFailed, PodDurations []v1alpha1.Selector
	// ServiceLabel and NamespaceLabel are the labels that name the Service to which a
	// request was sent, and its namespace.
	ServiceLabel, NamespaceLabel string
	// ServicePattern, if set, is the servicePattern of a MetricSource. NamespaceLabel may then be empty.
	ServicePattern string
	// Stable and Canary are the values of ServiceLabel for each version, if the label holds
	// something other than the name of a Service. NamespaceLabel may then be empty.
	Stable, Canary []string
	// Advice tells users what to check if there are no such series. It is optional.
	Advice string
}

// SourceCounters returns the counters with which a MetricSource supplies signals. It returns nil unless
// requestsByService has failed or duration. source may be nil.
func SourceCounters(source *v1alpha1.MetricSource) *RequestCounters {
	if source == nil || source.Spec.Prometheus == nil {
		return nil
	}
	r := source.Spec.Prometheus.RequestsByService
	if r == nil || r.Failed == "" && r.Duration == "" {
		return nil
	}
	list := func(s v1alpha1.Selector) []v1alpha1.Selector {
		if s == "" {
			return nil
		}
		return []v1alpha1.Selector{s}
	}
	return &RequestCounters{
		Total: list(r.Total), Failed: list(r.Failed), Refused: list(r.Refused), Started: list(r.Started), Durations: list(r.Duration),
		ServiceLabel: r.ServiceLabel, NamespaceLabel: r.NamespaceLabel, ServicePattern: r.ServicePattern,
		Advice: "check that the gateway is scraped, and that requestsByService of MetricSource " + source.Name + " fits its labels",
	}
}
