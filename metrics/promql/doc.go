// Package promql parses and builds the selectors and queries of analysis templates.
//
// It uses the Prometheus parser, so it rejects the same queries as a server, with the same messages.
// Values are inserted only as label matchers or quoted string literals, so they cannot inject PromQL.
//
// All functions are pure and safe for concurrent use.
package promql
