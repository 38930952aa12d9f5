package controller

import (
	apievidence "github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/sidecar"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/pods"
)

// callCounters finds the mesh proxy in the pods of a release. Their template does not show an injected one.
func callCounters(watcher *pods.Watcher) analysis.CallsFinder {
	return func(owner v1alpha1.Key) (*apievidence.CallCounters, bool) {
		names, ok := watcher.Containers(owner)
		return sidecar.FromContainers(names), ok
	}
}
