// Package gitops tests Weir with the libraries of deployment tools: Helm's actions, Argo CD's diff, sync
// and health, Flux's health checks, and kstatus. It runs the documentation's snippets and the chart's
// settings for these tools.
//
// It is a separate module, because these libraries depend on much of Kubernetes.
package gitops
