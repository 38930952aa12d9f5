package v1alpha1

// Operator compares a value with a limit.
//
// +kubebuilder:validation:Enum=LessThan;LessThanOrEqual;GreaterThan;GreaterThanOrEqual
type Operator string

// The operators.
const (
	LessThan           Operator = "LessThan"
	LessThanOrEqual    Operator = "LessThanOrEqual"
	GreaterThan        Operator = "GreaterThan"
	GreaterThanOrEqual Operator = "GreaterThanOrEqual"
)

// ConditionMetric compares the result of a query with a limit.
//
// +kubebuilder:validation:XValidation:rule="self.failAfter <= self.outOf",message="failAfter may not be greater than outOf (3 and 5 when absent): such a metric could never fail"
// +kubebuilder:validation:XValidation:rule="[has(self.query), has(self.datadog), has(self.http)].exists_one(set, set)",message="set exactly one of query (for Prometheus), datadog and http"
type ConditionMetric struct {
	// query is a PromQL query that returns exactly one value.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	Query string `json:"query,omitempty"`
	// datadog is a query for a MetricSource of type Datadog.
	// +optional
	Datadog *DatadogQuery `json:"datadog,omitempty"`
	// http is a request to a MetricSource of type HTTP.
	// +optional
	HTTP *HTTPQuery `json:"http,omitempty"`
	// failWhen says which values are bad.
	// +required
	FailWhen Limit `json:"failWhen"`
	// interval is the time between two measurements. Defaults to 30s.
	// +optional
	Interval Duration `json:"interval,omitempty"`
	// failAfter is the number of bad measurements that fails the metric. Only the last outOf
	// measurements count.
	// +optional
	// +default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	FailAfter int32 `json:"failAfter,omitempty"`
	// outOf is the number of recent measurements that count. The metric passes when the
	// current step has that many, and fewer than failAfter of them are bad.
	// +optional
	// +default=5
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	OutOf int32 `json:"outOf,omitempty"`
}

// DatadogQuery is a query in Datadog's language for metrics.
type DatadogQuery struct {
	// query returns exactly one series. It may combine metrics with arithmetic.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	Query string `json:"query"`
}

// HTTPQuery is a request to an endpoint that responds with JSON. The MetricSource sets the
// address, the method and the credentials.
type HTTPQuery struct {
	// queryParams are added to the URL. They cannot replace those of the MetricSource.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	QueryParams []HTTPQueryParam `json:"queryParams,omitempty"`
	// body is the JSON text of a POST request. Its strings may contain placeholders.
	// {{startUnix}} and {{endUnix}} may also stand outside a string.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Body string `json:"body,omitempty"`
	// value is a CEL expression that computes a number from the variable response, such as
	// response.failed / response.total.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Value string `json:"value"`
	// time is a CEL expression that returns when the value was measured, such as
	// timestamp(response.checkedAt). An old value counts as missing. Defaults to the time of
	// the response.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Time string `json:"time,omitempty"`
}

// HTTPQueryParam is a query parameter of a URL.
type HTTPQueryParam struct {
	// name of the parameter.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	Name string `json:"name"`
	// value of the parameter. It may contain placeholders.
	// +required
	// +kubebuilder:validation:MaxLength=2048
	Value string `json:"value"`
}

// Limit says which values are bad.
type Limit struct {
	// operator compares the result of the query (left) with value (right).
	// +required
	Operator Operator `json:"operator"`
	// value is a decimal number, as a string.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^-?[0-9]+([.][0-9]+)?$')",message="write a decimal number in quotes, without a unit or an exponent, such as '0.05' or '-3'"
	Value string `json:"value"`
}
