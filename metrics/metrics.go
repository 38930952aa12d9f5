// Package metrics is the vocabulary between a release and its evidence.
//
// A Source answers queries. An evaluation (package evaluate) turns the metrics
// of a release's analysis templates into one Verdict, from raw samples that it
// can read again after a restart: it keeps no state that a verdict rests on.
//
// One rule holds in every package below this one: missing data never pass and
// never fail. Whatever a source could not say is an Error or a Missing value,
// and ends in the verdict NoData, which holds the release.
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
	// Labels of the series, its name among them as __name__.
	Labels  map[string]string
	Samples []Sample
	// IsHistogram is true if the samples are the counts of a native histogram.
	IsHistogram bool
}

// TargetInfo is the series that the OTLP receiver writes for each process that pushes metrics.
// Such a process has no series up.
const TargetInfo = "target_info"

// Distribution is one sample of a histogram: how many events have been counted in each
// bucket. It is the same for native and for classic histograms.
type Distribution struct {
	Time time.Time
	// Count of all events.
	Count float64
	// Buckets with events, by rising Upper. They do not contain each other. Events
	// beyond the last finite bound are in a bucket whose Upper is +Inf.
	Buckets []Bucket
}

// Bucket counts the events above Lower, up to Upper.
type Bucket struct{ Lower, Upper, Count float64 }

// Histogram is one series of samples of a histogram, oldest first.
type Histogram struct {
	// Owner is the name of the pod or Service that the series belongs to.
	Owner string
	// Labels of the series, its name among them as __name__, without le.
	Labels  map[string]string
	Samples []Distribution
}

// Value is what a query gave at one time: one number, or the reason why there
// is none.
type Value struct {
	Time  time.Time
	Value float64
	// Missing says why there is no value; empty when there is one.
	Missing Failure
}

// Looks are the times at which a query is asked: Count of them, the first at
// Start, Step apart.
type Looks struct {
	Start time.Time
	Step  time.Duration
	Count int
}

// Owners are the objects whose series are asked for.
type Owners struct {
	Namespace string
	// Names of the objects: of pods, or of Services where Label is set.
	Names []string
	// Workload stands for the names of all pods that a Deployment has, and has had.
	Workload string
	// Label and NamespaceLabel are the labels of series that name the object and its
	// namespace. Empty: those by which the source names pods.
	Label, NamespaceLabel string
}

// RequestCounters are the series in which what carries the traffic counts requests.
type RequestCounters = evidence.RequestCounters

// Source answers queries. It bounds their number, time and size. Methods may be
// called from several goroutines. An error, always an *Error, means that there
// are no data, never that there is nothing wrong.
type Source interface {
	// Values are what a PromQL query gives at each look, in order. More or fewer
	// than one value, one that is not a number, or one that rests on samples of
	// long ago, is Missing. The namespace is the one on whose behalf is asked.
	Values(ctx context.Context, namespace, query string, looks Looks) ([]Value, error)
	// Counters are the raw samples, from start (exclusive) to end, of a counter
	// for the given owners. Those without samples have no series.
	Counters(ctx context.Context, selector v1alpha1.Selector, owners Owners, start, end time.Time) ([]Series, error)
	// Histograms are the raw samples, from start (exclusive) to end, of a histogram for
	// the given owners, be it native or classic. Those without samples have no series.
	// The bounds of buckets may differ from owner to owner, and from sample to sample:
	// clients merge the buckets of a native histogram when these become too many.
	Histograms(ctx context.Context, selector v1alpha1.Selector, owners Owners, start, end time.Time) ([]Histogram, error)
	// RequestsByService are the raw samples, from start (exclusive) to end, of
	// the counter of requests that each of the given Services served, as the
	// source's requestsByService says. ok is false where it says nothing.
	RequestsByService(ctx context.Context, namespace string, services []string, start, end time.Time) (series []Series, ok bool, err error)
}

// Speller is a Source that knows the names of all series that some pods have at a time. They
// tell a typing error from a metric that has not counted anything yet.
type Speller interface {
	Names(ctx context.Context, owners Owners, at time.Time) ([]string, error)
}

// Template is an analysis template with its source and its arguments.
type Template struct {
	// Ref as "Kind/name", for messages.
	Ref string
	// Spec of the template.
	Spec v1alpha1.AnalysisTemplateSpec
	// Args given by the Rollout.
	Args map[string]string
}

// Request is one look at a release.
type Request struct {
	Namespace, Workload            string
	Release                        int64
	StableRevision, CanaryRevision string
	// StablePods and CanaryPods are the names of the pods of each version, those that are
	// gone after the others, as long as they served in the window. Of many the first ones
	// are looked at.
	StablePods, CanaryPods []string
	// StableServices and CanaryServices are the Services of each version. Empty where
	// no Service tells them apart.
	StableServices, CanaryServices []string
	// Requests are the counters of what carries the traffic, for metrics that name a
	// signal. Nil while they are not known, or where there are none.
	Requests *RequestCounters
	// Start is when the canary was first exposed in this release; StepStart is
	// when the current step's exposure was verified, zero when it is not.
	Start, StepStart time.Time
	// Now is the time of the look.
	Now       time.Time
	Templates []Template
	// FalseRollbackRate is the probability with which a good release may fail, over all
	// its metrics and looks, from 0 to 1. Zero means 1 %.
	FalseRollbackRate float64
	// Sensitivity of metrics that state no tolerance. Empty means Normal.
	Sensitivity v1alpha1.Sensitivity
	// WarmUp is how long after its first scrape a pod is cold.
	WarmUp time.Duration
	// Weight is the share of the traffic, in parts per 10,000, that this step gives the canary.
	// Zero means that it is not known how much the canary ought to get.
	Weight int32
	// NextWeight is the share of the traffic, in parts per 10,000, that the step after
	// this one gives the canary: the more it is, the more a Pass has to prove. Zero means
	// all of it.
	NextWeight int32
	// AllTraffic says that this step gives the stable version no traffic. The canary is then compared
	// with what that version did earlier, as it is whenever it has nearly all events.
	AllTraffic bool
	// StableUntil is set if the stable version does not serve any more, and is until when it served
	// alone. The canary is compared with the hour before, and serves behind StableServices.
	// StablePods are the pods of that hour. Without any, they are those that the workload had then.
	StableUntil time.Time
}

// Verdict is what an evaluation says, about one revision in one release.
type Verdict = evidence.Verdict

// Never is later than any release lasts.
func Never(now time.Time) time.Time { return now.AddDate(10, 0, 0) }
