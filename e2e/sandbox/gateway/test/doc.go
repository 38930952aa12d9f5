// Package test tests the sandbox's gateway with real pods, a real API server and the load generator. It
// needs the built sandbox and the build tag e2e.
package test
