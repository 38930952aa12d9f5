// Package prometheus reads metrics from a server that implements the Prometheus query API.
//
// The server may be slow, or send wrong, partial or endless responses. Each query therefore has a timeout and a
// size limit, and waits in a fair queue. Any unexpected response is an error with a reason. Errors never contain
// a body, header or secret, but do include the server's truncated message about an invalid query.
//
// Counters and histograms are read as raw samples, using a range selector in an instant query. Matchers
// for the pods and the namespace are added to the parsed selector. Native histograms are preferred.
//
// If the source isolates namespaces, every query is parsed before it is sent, and
// refused unless each of its selectors is limited to the namespace.
package prometheus
