package evidence

import "github.com/weir-dev/weir/apis/v1alpha1"

// CallCounters holds PromQL selectors for the series in which pods, or their proxies, count the calls
// that they make and the requests that they serve. A series counts if any selector of a field matches it.
type CallCounters struct {
	// Calls are the outgoing calls, and Served the incoming requests.
	Calls, Served Counters
	// Refused selects the calls that got a 4xx response.
	Refused []v1alpha1.Selector
	// By lists the labels that name the neighbor.
	By []string
	// NamespaceLabel holds the neighbor's namespace. It is set if By names a Service.
	NamespaceLabel string
	// HostLabel names a neighbor whose series lack the labels of By.
	HostLabel string
}

// Counters selects the number of events, of failed events, and the sum of their durations.
type Counters struct {
	Total, Failed, Time []v1alpha1.Selector
}
