package services

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// pairs returns the user's Services that take part in a release, and the canary Services that have lost
// theirs. backends names the Services that the routes lead to.
func (o *Observer) pairs(backends []string) []pair {
	names := slices.DeleteFunc(slices.Clone(backends), func(name string) bool { return !o.wanted(name) })
	if Switched(o.Rollout) {
		names = switchedNames(o.Rollout)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	pairs := append(o.routedPairs(names), o.unroutedPairs(names)...)
	return append(pairs, o.orphans(pairs)...)
}

// routedPairs returns the named Services that select the workload's pods, or are still pinned or have a
// canary Service. A deleted one counts only while it is named, and only if the release has used it.
func (o *Observer) routedPairs(names []string) []pair {
	status := &o.Rollout.Status
	isReleased := status.Release.Stage.UnderWay() || status.Release.Stage == v1alpha1.StageAborted
	var out []pair
	for _, name := range names {
		user, canary := o.Services[name], o.Services[CanaryName(name)]
		gone := user == nil && (o.managed(canary) || isReleased && slices.Contains(status.Traffic.Services, name))
		if user != nil && (o.managed(user) || !o.isOwn(user)) {
			user = nil
		}
		if user != nil || gone || o.managed(canary) {
			out = append(out, pair{name: name, user: user, canary: canary, gone: gone})
		}
	}
	return out
}

// isOwn reports whether a user's Service is pinned for this Rollout or selects its pods. Cached reads have
// no templates to tell.
func (w *Workload) isOwn(service *corev1.Service) bool {
	return !w.Live || IsMarked(service, w.Rollout.Name) || w.selectedBy(service)
}

// unroutedPairs returns the user's other Services that select the workload's pods, which callers in the cluster may
// use. It omits Services with publishNotReadyAddresses, because pods use them to discover peers.
func (o *Observer) unroutedPairs(routed []string) []pair {
	var out []pair
	for name, service := range o.Services {
		canary := o.Services[CanaryName(name)]
		label := service.Labels[v1alpha1.RolloutLabel]
		isRouted := slices.ContainsFunc(routed, func(user string) bool { return name == user || name == CanaryName(user) })
		switch {
		case isRouted, service.Labels[v1alpha1.ManagedLabel] != "", canary != nil && !o.managed(canary):
		case label != "" && label != o.Rollout.Name: // Another Rollout has pinned it.
		case IsMarked(service, o.Rollout.Name), o.Live && o.selectedBy(service) && !service.Spec.PublishNotReadyAddresses:
			out = append(out, pair{name: name, user: service, canary: canary, unrouted: true})
		}
	}
	return out
}

// orphans returns the canary Services that belong to none of the pairs.
func (o *Observer) orphans(pairs []pair) []pair {
	var out []pair
	for name, service := range o.Services {
		user, isCanary := strings.CutSuffix(name, canarySuffix)
		if !isCanary || !o.managed(service) || OwnedBy(service, o.Rollout) { // The Rollout owns only its preview.
			continue
		}
		if !slices.ContainsFunc(pairs, func(p pair) bool { return p.canary == service }) {
			out = append(out, pair{name: user, canary: service, gone: o.Services[user] == nil, unrouted: true})
		}
	}
	return out
}
