// Package linkerd tests Linkerd's destination controller and the outbound proxy with real pods and the
// load generator. It needs the built sandbox, `make linkerd` and the build tag e2e.
package linkerd
