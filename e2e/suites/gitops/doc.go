// Package gitops tests Weir with the libraries of the tools that apply manifests: Helm's
// actions, Argo CD's diff, sync and health, Flux's health checks, and kstatus. What the
// docs have people paste, and what the chart ships for these tools, is what runs here.
//
// It is a module of its own, since these libraries need half of Kubernetes.
package gitops
