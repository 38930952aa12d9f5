// Package metrics defines the types shared by metric sources, the analysis and the controllers.
//
// A Source runs queries. Package evaluate turns the metrics of a release's analysis templates into one
// Verdict. The verdict depends only on raw samples, which can be read again after a restart.
//
// In all subpackages, missing data never passes or fails a release. It is reported as an Error or a
// Missing value and results in a NoData verdict, which halts the release.
package metrics

import (
	"context"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Sample is one value of one series.
type Sample struct {
	Time  time.Time
	Value float64
}

// Series is one time series of raw samples, oldest first.
type Series struct {
	// Owner is the name of the pod or Service that the series belongs to.
	Owner string
	// Labels includes the metric name as __name__.
	Labels  map[string]string
	Samples []Sample
	// IsHistogram is true if the samples are the counts of a native histogram.
	IsHistogram bool
}

// TargetInfo is the metric that the OTLP receiver writes for each process that pushes metrics. Such a
// process has no "up" series.
const TargetInfo = "target_info"

// Distribution is one sample of a native or classic histogram.
type Distribution struct {
	Time time.Time
	// Count is the total number of observations.
	Count float64
	// Buckets holds the non-empty buckets, sorted by Upper. They are not cumulative. Observations above
	// the last finite bound are in a bucket whose Upper is +Inf.
	Buckets []Bucket
}

// Bucket counts the observations in the interval (Lower, Upper].
type Bucket struct{ Lower, Upper, Count float64 }

// Histogram is one series of samples of a histogram, oldest first.
type Histogram struct {
	// Owner is the name of the pod or Service that the series belongs to.
	Owner string
	// Labels includes the metric name as __name__, and omits le.
	Labels  map[string]string
	Samples []Distribution
}

// Value is the result of a query at one point in time.
type Value struct {
	Time  time.Time
	Value float64
	// Missing is the reason why there is no value. It is empty if Value is valid.
	Missing Failure
}

// QueryRange describes the points of a range query: Count points, Step apart, beginning at Start.
type QueryRange = Looks

// Looks is the former name of QueryRange. It remains the defined type, because the signatures of
// other packages name it.
//
// Deprecated: Use [QueryRange].
type Looks struct {
	Start time.Time
	Step  time.Duration
	Count int
}

// Owners identifies the pods or Services whose series are queried.
type Owners struct {
	Namespace string
	// Names holds pod names, or Service names if Label is set.
	Names []string
	// Workload, if set, selects all current and former pods of the named workload. WorkloadKind
	// defaults to Deployment.
	Workload, WorkloadKind string
	// Label and NamespaceLabel are the series labels that hold the owner's name and namespace. They
	// default to the source's pod and namespace labels.
	Label, NamespaceLabel string
	// Pattern, if set, is the ServicePattern that the values of Label match.
	Pattern string
}

// RequestCounters describes the request metrics of a mesh or gateway.
type RequestCounters = evidence.RequestCounters

// UsesRequestSignal reports whether m is a Ratio or a Latency that reads RequestCounters.
func UsesRequestSignal(m v1alpha1.Metric) bool {
	return m.Ratio != nil && m.Ratio.Signal != "" || m.Latency != nil && m.Latency.Signal != ""
}

// FindsLeak reports whether m is a Gauge with a limit. Such a metric has no part in a release, only in the watch.
func FindsLeak(m v1alpha1.Metric) bool { return m.Gauge != nil && m.Gauge.Limit != "" }

// NeedsPass reports whether a step waits for m to pass. Other metrics can at most fail or hold a release.
func NeedsPass(m v1alpha1.Metric) bool { return NeedsData(m) && m.Role != v1alpha1.RoleGuardrail }

// NeedsData is like [NeedsPass], but is also true for a Guardrail.
func NeedsData(m v1alpha1.Metric) bool {
	return m.Role != v1alpha1.RoleAdvisory && m.Neighbors == nil && m.Type != v1alpha1.MetricCounters && !FindsLeak(m)
}

// ShowsFailures reports whether m can fail a version whose requests or jobs fail. Weir trusts that a Count or a Condition
// is written for that. Counters can only guess what a failure is.
func ShowsFailures(m v1alpha1.Metric) bool {
	return NeedsData(m) && (m.Ratio != nil || m.Count != nil || m.Condition != nil)
}

// ServiceOwners identifies the named Services in the series of c.
func ServiceOwners(c *RequestCounters, namespace string, names []string) Owners {
	return Owners{Namespace: namespace, Names: names, Label: c.ServiceLabel, NamespaceLabel: c.NamespaceLabel, Pattern: c.ServicePattern}
}

// Probe is a request that the kubelet or Prometheus sends to a pod at regular intervals.
type Probe struct {
	// Path is the HTTP path without a query, or the full name of a gRPC method. It is empty if unknown.
	Path string
	// Period is zero for a scrape, whose interval the samples show.
	Period time.Duration
}

// Source runs queries and limits their concurrency, duration and size. It is safe for concurrent use.
// Errors are of type *Error, and callers must treat them as missing data, never as success.
type Source interface {
	// Values runs a PromQL query on behalf of a namespace and returns its result at each point. A result
	// is Missing unless it is exactly one finite number computed from recent samples.
	Values(ctx context.Context, namespace, query string, points QueryRange) ([]Value, error)
	// Counters returns the owners' raw counter samples in the interval (start, end]. Owners without
	// samples have no series.
	Counters(ctx context.Context, selector v1alpha1.Selector, owners Owners, start, end time.Time) ([]Series, error)
	// Histograms returns the owners' raw samples of a native or classic histogram in the interval
	// (start, end]. Owners without samples have no series. Bucket bounds may differ between owners and
	// between samples, because clients merge native buckets when there are too many.
	Histograms(ctx context.Context, selector v1alpha1.Selector, owners Owners, start, end time.Time) ([]Histogram, error)
	// RequestsByService returns the raw samples of the Services' request counter in the interval (start,
	// end]. ok is false if the source has no requestsByService setting.
	RequestsByService(ctx context.Context, namespace string, services []string, start, end time.Time) (series []Series, ok bool, err error)
}

// NameLister is implemented by a Source that can list the metric names of pods. The names distinguish a
// typo from a metric that has no series yet.
type NameLister interface {
	Names(ctx context.Context, owners Owners, at time.Time) ([]string, error)
}

// Template is an analysis template with its source and its arguments.
type Template struct {
	// Ref identifies the template in messages, as "Kind/name".
	Ref  string
	Spec v1alpha1.AnalysisTemplateSpec
	// Args holds the arguments from the Rollout.
	Args map[string]string
}

// Request is the input to one evaluation of a release.
type Request struct {
	Namespace, Workload            string
	Release                        int64
	StableRevision, CanaryRevision string
	// WorkloadKind defaults to Deployment.
	WorkloadKind string
	// StablePods and CanaryPods name the pods of each version. Deleted pods that served during the
	// evaluated period come last. If there are many pods, only the first are queried.
	StablePods, CanaryPods []string
	// StableLabels and CanaryLabels hold the labels that all pods of a version have in common. They are
	// needed only if a template selects a version by a label.
	StableLabels, CanaryLabels map[string]string
	// StableReplicas is how many of StablePods are left, and CanaryReplicas of CanaryPods. Both default to all.
	StableReplicas, CanaryReplicas int
	// StableServices and CanaryServices name the Services of each version. They are empty if the
	// versions have no separate Services.
	StableServices, CanaryServices []string
	// Requests describes the counters of the mesh or gateway, for metrics that use a signal. It is nil
	// if there are none or they are not known yet.
	Requests *RequestCounters
	// Calls describes the counters of the mesh proxy in the workload's pods, for the signal Calls. It is
	// nil if they have no proxy.
	Calls *evidence.CallCounters
	// Probes lists the probes and scrapes that each pod receives. They are no evidence.
	Probes []Probe
	// Start is when the canary was first exposed in this release; StepStart is
	// when the current step's exposure was verified, zero when it is not.
	Start, StepStart time.Time
	// Now is the time of the evaluation.
	Now       time.Time
	Templates []Template
	// FalseRollbackRate is the maximum probability, from 0 to 1, that a good release fails, across all
	// metrics and evaluations. Zero means 1%.
	FalseRollbackRate float64
	// Sensitivity applies to metrics without a tolerance. Empty means Normal.
	Sensitivity v1alpha1.Sensitivity
	// WarmUp is how long a pod counts as cold after its first scrape.
	WarmUp time.Duration
	// Weight is the canary's share of the traffic in this step, in parts per 10,000. Zero means unknown.
	Weight int32
	// SessionWeight replaces Weight if sessions keep users on one version. It is a share of the users.
	SessionWeight int32
	// NextWeight is the canary's share of the traffic in the next step, in parts per 10,000. A higher
	// weight requires more evidence for a Pass. Zero means all traffic.
	NextWeight int32
	// AllTraffic is true if this step gives the stable version no traffic. The canary is then compared
	// with that version's history, as it is whenever it has nearly all events.
	AllTraffic bool
	// StableUntil is set if the stable version no longer serves, and is the last time it served alone.
	// The canary then runs behind StableServices and is compared with the hour before StableUntil.
	// StablePods names the pods of that hour; if it is empty, they are looked up in the source.
	StableUntil time.Time
	// IsRevert is true if the canary is a version that users go back to. It then fails only if it fails more
	// requests than the stable version did last.
	IsRevert bool
	// HasStableFailed is true if this release has proven that only the stable version fails, which then sets no
	// standard for anything but failed requests.
	HasStableFailed bool
	// IsPromoted is true if the canary was promoted at Start.
	IsPromoted bool
	// UpdatedAfter is set if pods keep their names across versions, and is the last time at which all
	// of them ran the stable version. The samples of CanaryPods from then until Start are not used.
	UpdatedAfter time.Time
	// RollingSince is set while a rolling update replaces the stable pods. From then on, both versions
	// run behind StableServices.
	RollingSince time.Time
	// SecondPodAt is when the release asked for a second canary pod, or zero.
	SecondPodAt time.Time
	// CanAddPod is true if the release can start a second canary pod in this step.
	CanAddPod bool
	// IsUnexposed is true if routes or Services give the canary no share of the traffic.
	IsUnexposed bool
	// CountsUsers is true if a step may wait for the canary to serve users.
	CountsUsers bool
	// IsWarmUpStep is true in a first step that asks only for NoFailure.
	IsWarmUpStep bool
	// PromotedCounters describes the canaries of earlier releases, for a Counters metric.
	PromotedCounters []v1alpha1.CanaryCounters
	// Accepted lists the findings that a person has accepted in this release.
	Accepted evidence.Accepted
	// Holding lists the findings that hold the release. Only curves use it.
	Holding []v1alpha1.Finding
	// ResumedAt is when the canary got its traffic back after a hold, or zero. Gauges and Conditions start over then.
	ResumedAt time.Time
	// OnFinding is called if the evaluation begins a background read that finds something to report, which
	// only another evaluation returns. It is optional, and must not block.
	OnFinding func() `json:"-"`
}

// Verdict is the result of evaluating one revision in one release.
type Verdict = evidence.Verdict

// Never returns a time later than the end of any release.
func Never(now time.Time) time.Time { return now.AddDate(10, 0, 0) }
