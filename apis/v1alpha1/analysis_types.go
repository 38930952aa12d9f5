package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AnalysisTemplate lists the metrics that Weir checks during a release.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=wat,categories=weir
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type AnalysisTemplate struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec names the metrics.
	// +required
	Spec AnalysisTemplateSpec `json:"spec"`
	// status reports whether the template can be used.
	// +optional
	Status AnalysisTemplateStatus `json:"status,omitzero"`
}

// AnalysisTemplateList is a list of AnalysisTemplates.
//
// +kubebuilder:object:root=true
type AnalysisTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AnalysisTemplate `json:"items"`
}

// ClusterAnalysisTemplate is an AnalysisTemplate that Rollouts in any namespace can use.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=wcat,categories=weir
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type ClusterAnalysisTemplate struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec names the metrics.
	// +required
	Spec AnalysisTemplateSpec `json:"spec"`
	// status reports whether the template can be used.
	// +optional
	Status AnalysisTemplateStatus `json:"status,omitzero"`
}

// ClusterAnalysisTemplateList is a list of ClusterAnalysisTemplates.
//
// +kubebuilder:object:root=true
type ClusterAnalysisTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ClusterAnalysisTemplate `json:"items"`
}

// AnalysisTemplateSpec lists the metrics that Weir checks during a release.
type AnalysisTemplateSpec struct {
	// metricSourceName is the name of the MetricSource to query. If it is not set, Weir uses
	// the default MetricSource.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	MetricSourceName string `json:"metricSourceName,omitempty"`
	// parameters are values that a Rollout passes to the queries. Write {{args.NAME}} inside
	// a PromQL string, and Weir inserts the escaped value. {{namespace}}, {{workload}},
	// {{canaryPods}} and {{stablePods}} are always available. In PromQL, the last two are
	// regular expressions.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	Parameters []Parameter `json:"parameters,omitempty"`
	// metrics are the checks that the new version must pass.
	// +required
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=20
	Metrics []Metric `json:"metrics"`
}

// Parameter is a value that a Rollout gives to a template.
type Parameter struct {
	// name of the parameter, in letters, digits and underscores.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-zA-Z_][a-zA-Z0-9_]*$')",message="use letters, digits and underscores, and do not begin with a digit, as in max_lag"
	Name string `json:"name"`
	// default is used if the Rollout passes no value. Without a default, the parameter is
	// required.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Default *string `json:"default,omitempty"`
}

// MetricType is the kind of a metric.
//
// +kubebuilder:validation:Enum=Ratio;Latency;Count;Gauge;Condition;Neighbors;Counters
type MetricType string

// The kinds of metrics.
const (
	// MetricRatio measures the share of bad events.
	MetricRatio MetricType = "Ratio"
	// MetricLatency measures the share of slow events in a histogram.
	MetricLatency MetricType = "Latency"
	// MetricCount measures events per second of pod run time.
	MetricCount MetricType = "Count"
	// MetricGauge compares a value that goes up and down, pod by pod.
	MetricGauge MetricType = "Gauge"
	// MetricCondition compares the result of a query with a limit.
	MetricCondition MetricType = "Condition"
	// MetricNeighbors compares the calls to other services.
	MetricNeighbors MetricType = "Neighbors"
	// MetricCounters compares every counter that the pods export.
	MetricCounters MetricType = "Counters"
)

// MetricRole controls whether a metric may stop a release.
//
// +kubebuilder:validation:Enum=Required;Advisory;Guardrail
type MetricRole string

// Values of MetricRole.
const (
	RoleRequired  MetricRole = "Required"
	RoleAdvisory  MetricRole = "Advisory"
	RoleGuardrail MetricRole = "Guardrail"
)

// Metric is one check that the new version must pass.
//
// +kubebuilder:validation:XValidation:rule="has(self.ratio) == (self.type == 'Ratio')",message="ratio is required for type Ratio and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="has(self.latency) == (self.type == 'Latency')",message="latency is required for type Latency and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="has(self.count) == (self.type == 'Count')",message="count is required for type Count and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="has(self.gauge) == (self.type == 'Gauge')",message="gauge is required for type Gauge and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="has(self.condition) == (self.type == 'Condition')",message="condition is required for type Condition and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="has(self.neighbors) == (self.type == 'Neighbors')",message="neighbors is required for type Neighbors and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="!has(self.counters) || self.type == 'Counters'",message="counters is allowed only for type Counters"
type Metric struct {
	// name of the metric. It must be a DNS label.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="use lowercase letters, digits and hyphens, and begin and end with a letter or digit, as in error-rate"
	Name string `json:"name"`
	// type is the kind of metric. Set the field of the same name, too. Only counters is optional.
	// +required
	Type MetricType `json:"type"`
	// role controls whether the metric can stop a release. An Advisory metric is only reported.
	// A Guardrail can fail a release, but a step waits for it only while it looks bad or lacks data.
	// +optional
	// +default="Required"
	Role MetricRole `json:"role,omitempty"`
	// ratio measures the share of bad events, such as failed requests.
	// +optional
	Ratio *RatioMetric `json:"ratio,omitempty"`
	// latency measures the share of slow events.
	// +optional
	Latency *LatencyMetric `json:"latency,omitempty"`
	// count measures how often something happens per pod, such as failed jobs or restarts.
	// +optional
	Count *CountMetric `json:"count,omitempty"`
	// gauge compares a value that goes up and down, such as memory in use.
	// +optional
	Gauge *GaugeMetric `json:"gauge,omitempty"`
	// condition compares the result of a query with a limit.
	// +optional
	Condition *ConditionMetric `json:"condition,omitempty"`
	// neighbors compares the calls that the pods make to other services.
	// +optional
	Neighbors *NeighborsMetric `json:"neighbors,omitempty"`
	// counters adjusts the comparison of every counter that the pods export.
	// +optional
	Counters *CountersMetric `json:"counters,omitempty"`
}

// Selector is a PromQL vector selector without functions, such as
// http_requests_total{code=~"5.."}. Names with dots go in quotes, as in
// {"http.server.request.duration_seconds", "error.type"!=""}. Weir adds the labels that
// select the pods of each version.
//
// +kubebuilder:validation:MaxLength=512
// +kubebuilder:validation:XValidation:rule="self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$') || self.matches('^[^{(]*[.]')",message="write one metric with optional labels, such as http_requests_total{code=\"500\"}: functions, operators, ranges and placeholders need a metric of type Condition"
// +kubebuilder:validation:XValidation:rule="!self.matches('^[^{(]*[.]')",message="a metric name with dots goes in quotes inside the braces, as in {\"http.server.request.duration_seconds\"}"
type Selector string

// LabelNames lists labels of a metric's series.
//
// +listType=set
// +kubebuilder:validation:MinItems=1
// +kubebuilder:validation:MaxItems=3
// +kubebuilder:validation:items:MinLength=1
// +kubebuilder:validation:items:MaxLength=128
type LabelNames []string

// List returns the names, or nil if n is nil.
func (n *LabelNames) List() []string {
	if n == nil {
		return nil
	}
	return *n
}

// Signal names a metric that the service mesh provides.
//
// +kubebuilder:validation:Enum=RequestErrors;RequestDuration;Calls
type Signal string

// The signals.
const (
	// SignalRequestErrors is the share of a version's requests that failed.
	SignalRequestErrors Signal = "RequestErrors"
	// SignalRequestDuration is how long the requests to a version took.
	SignalRequestDuration Signal = "RequestDuration"
	// SignalCalls is the calls that a version makes to other services.
	SignalCalls Signal = "Calls"
)

// Tolerance says how much worse the new version may be than the stable version.
//
// +kubebuilder:validation:MinProperties=1
type Tolerance struct {
	// relative is the tolerated increase over the stable version, such as "25%". The default
	// depends on spec.analysis.sensitivity of the Rollout.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9]{1,4}([.][0-9]{1,4})?%$')",message="write a percentage below 10000% with at most four decimals, such as '25%'"
	Relative string `json:"relative,omitempty"`
	// absolute is tolerated in addition to relative. For a Ratio it is a share of all events
	// and defaults to "0.02%". For a Latency it is the extra time that each event may take,
	// such as "5ms", and defaults to "1ms".
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^((100|[0-9]{1,2}([.][0-9]{1,4})?)%|[0-9]{1,4}([.][0-9]{1,3})?(us|ms|s))$')",message="write a percentage up to 100% with at most four decimals, such as '0.02%', or for a Latency a time in us, ms or s with at most four digits and three decimals, such as '5ms'"
	Absolute string `json:"absolute,omitempty"`
}

// RatioMetric measures the share of bad events. Weir compares it with the stable version's
// share at the same time, or with maxRatio if that is set.
//
// +kubebuilder:validation:XValidation:rule="has(self.signal) || has(self.bad) || has(self.total)",message="name a signal such as RequestErrors, or the counters of bad and total"
// +kubebuilder:validation:XValidation:rule="!has(self.signal) || !has(self.bad) && !has(self.total)",message="signal stands for bad and total: give either signal, or bad and total"
// +kubebuilder:validation:XValidation:rule="has(self.total) || !has(self.refused) && !has(self.active)",message="refused and active go with bad and total: remove them, because a signal counts such requests by itself"
// +kubebuilder:validation:XValidation:rule="has(self.bad) == has(self.total)",message="bad and total go together: bad is counted against total"
// +kubebuilder:validation:XValidation:rule="!has(self.signal) || self.signal == 'RequestErrors'",message="the signal of a ratio is RequestErrors: RequestDuration goes with type Latency"
// +kubebuilder:validation:XValidation:rule="!has(self.tolerance) || !has(self.tolerance.absolute) || self.tolerance.absolute.endsWith('%')",message="the absolute tolerance of a ratio is a share of all events, such as 0.05%"
type RatioMetric struct {
	// signal uses the counters of a mesh or gateway instead of bad and total. RequestErrors
	// counts 5xx responses, gRPC server errors, and requests that got no response. It treats
	// 4xx responses as refused.
	// +optional
	Signal Signal `json:"signal,omitempty"`
	// bad selects the counter of bad events.
	// +optional
	Bad Selector `json:"bad,omitempty"`
	// total selects the counter of all events, including the bad ones. For the events of a
	// native or classic histogram, add the suffix _count to its name.
	// +optional
	Total Selector `json:"total,omitempty"`
	// refused selects the events of total that the pods turned down, such as 4xx responses.
	// Callers cause most of these, so the new version fails only if its share is more than twice
	// that of the stable version, plus 5 percentage points.
	// +optional
	Refused Selector `json:"refused,omitempty"`
	// active selects a gauge of the requests in progress, which reveals requests that never end.
	// If its name ends in _total, it is a counter of started requests, and Weir subtracts total.
	// The new version fails if its pods have more than three times as many as the busiest stable
	// pod, plus 5, for a minute.
	// +optional
	Active Selector `json:"active,omitempty"`
	// by lists labels that divide the events into slices, such as method and route. The new
	// version also fails if one slice has far more bad or refused events than on the stable version.
	// +optional
	By *LabelNames `json:"by,omitempty"`
	// maxRatio is the highest acceptable share of bad events, such as "0.5%". While the stable
	// version also exceeds it, the new version fails only if it is worse. If maxRatio is not
	// set, Weir compares the two versions.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="self.matches('^(100|[0-9]{1,2}([.][0-9]{1,4})?)%$')",message="write a percentage from 0% to 100% with at most four decimals, such as '0.5%'"
	MaxRatio string `json:"maxRatio,omitempty"`
	// tolerance says how much worse the new version may be than the stable version. If
	// maxRatio is set, it applies only while the stable version also exceeds that limit. To
	// have both a limit and a comparison, add a second metric.
	// +optional
	Tolerance *Tolerance `json:"tolerance,omitempty"`
}

// LatencyMetric compares how long events take in the two versions. Weir picks a few
// thresholds and compares the share of events that are slower than each.
//
// +kubebuilder:validation:XValidation:rule="has(self.signal) != has(self.histogram)",message="name either the signal RequestDuration or a histogram"
// +kubebuilder:validation:XValidation:rule="!has(self.signal) || self.signal == 'RequestDuration'",message="the signal of a latency is RequestDuration: RequestErrors goes with type Ratio"
// +kubebuilder:validation:XValidation:rule="!has(self.tolerance) || !has(self.tolerance.absolute) || self.tolerance.absolute.endsWith('s')",message="a latency has a relative tolerance only, or an absolute one in time, such as 5ms"
type LatencyMetric struct {
	// signal uses the durations that a mesh or gateway measures.
	// +optional
	Signal Signal `json:"signal,omitempty"`
	// histogram selects a native or classic histogram that the pods expose, such as
	// http_request_duration_seconds. Omit the suffix _bucket.
	// +optional
	Histogram Selector `json:"histogram,omitempty"`
	// by lists labels that divide the events into slices, such as method and route. The new
	// version also fails if one slice has far more slow events than on the stable version.
	// +optional
	By *LabelNames `json:"by,omitempty"`
	// tolerance says how many more slow events the new version may have (relative), and how
	// much longer each event may take (absolute).
	// +optional
	Tolerance *Tolerance `json:"tolerance,omitempty"`
}

// CountMetric compares how often something happens in the two versions, per second of pod
// run time.
//
// +kubebuilder:validation:XValidation:rule="!has(self.tolerance) || !has(self.tolerance.absolute)",message="a count has a relative tolerance only"
type CountMetric struct {
	// events selects the counter, such as jobs_total{result="failed"}.
	// +required
	Events Selector `json:"events"`
	// tolerance says how many more events the new version may have than the stable version.
	// +optional
	Tolerance *Tolerance `json:"tolerance,omitempty"`
}

// Direction says which values are worse.
//
// +kubebuilder:validation:Enum=Higher;Lower
type Direction string

// Values of Direction.
const (
	WorseHigher Direction = "Higher"
	WorseLower  Direction = "Lower"
)

// GaugeMetric compares a gauge between the pods of the two versions. It needs at least two
// canary pods and five stable pods.
//
// +kubebuilder:validation:XValidation:rule="!has(self.tolerance) || !has(self.tolerance.absolute)",message="a gauge has a relative tolerance only"
type GaugeMetric struct {
	// value selects the gauge, such as container_memory_working_set_bytes{container="web"}. It
	// must match one series per pod.
	// +required
	Value Selector `json:"value"`
	// worse specifies whether higher or lower values are worse.
	// +required
	Worse Direction `json:"worse"`
	// limit selects the value that each pod must not reach, such as
	// kube_pod_container_resource_limits{container="web",resource="memory"}. After a promotion,
	// Weir warns if the gauge keeps growing toward it. That replaces the comparison, works with any
	// number of pods, and neither fails nor delays a release.
	// +optional
	Limit Selector `json:"limit,omitempty"`
	// tolerance says how much worse the new version's values may be than the stable version's.
	// +optional
	Tolerance *Tolerance `json:"tolerance,omitempty"`
}

// NeighborsMetric compares the calls that the two versions make to other services. It fails
// if the new version does harm, reports other differences, and holds a step only while it cannot read the calls.
//
// +kubebuilder:validation:XValidation:rule="has(self.signal) != has(self.calls)",message="name either the signal Calls or a counter in calls"
// +kubebuilder:validation:XValidation:rule="!has(self.signal) || self.signal == 'Calls'",message="the signal of neighbors is Calls"
// +kubebuilder:validation:XValidation:rule="has(self.calls) || !has(self.failed) && !has(self.served) && !has(self.by)",message="failed, served and by go with calls: remove them, or use calls instead of signal"
// +kubebuilder:validation:XValidation:rule="!has(self.tolerance) || !has(self.tolerance.absolute)",message="neighbors has a relative tolerance only"
type NeighborsMetric struct {
	// signal Calls uses the counters of the Istio or Linkerd proxies in the workload's pods.
	// Pods without such a proxy have no neighbors.
	// +optional
	Signal Signal `json:"signal,omitempty"`
	// calls selects the pods' counter of outgoing calls, such as
	// http_client_request_duration_seconds_count.
	// +optional
	Calls Selector `json:"calls,omitempty"`
	// failed selects the series of calls that count failures.
	// +optional
	Failed Selector `json:"failed,omitempty"`
	// served selects the counter of requests that the pods serve. If it is not set, Weir
	// compares calls per second of pod run time.
	// +optional
	Served Selector `json:"served,omitempty"`
	// by lists the labels of calls that name the neighbor. Defaults to server_address.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=3
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=128
	By []string `json:"by,omitempty"`
	// tolerance limits how many more calls the new version may make. If it is not set, more
	// calls fail the metric only if the stable pods do worse since.
	// +optional
	Tolerance *Tolerance `json:"tolerance,omitempty"`
}

// Notice is a difference between the versions that neither fails nor delays a release.
type Notice struct {
	// subject is what the notice is about, such as a neighbor. A release has one notice for
	// each subject.
	// +required
	// +kubebuilder:validation:MaxLength=256
	Subject string `json:"subject"`
	// message names the metric and describes the difference.
	// +required
	// +kubebuilder:validation:MaxLength=256
	Message string `json:"message"`
}

// AnalysisTemplateStatus reports whether a template can be used.
type AnalysisTemplateStatus struct {
	// observedGeneration is the generation of the template that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has one entry, Ready. It is False if a query is invalid, the MetricSource
	// does not exist, or a metric can never find data.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}
