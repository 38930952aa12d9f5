// Package framework supports the end-to-end suites, the demo and the benchmark.
//
// A [Sandbox] is a real Kubernetes control plane on this machine. An [Environment] is a sandbox with
// Weir's chart installed and its controller running. A [Shop] is an application in it: a Deployment
// of real processes behind a Service and a route, with load and a Rollout.
package framework
