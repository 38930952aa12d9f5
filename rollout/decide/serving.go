package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// objects describes the pods and the Services as they were read.
type objects struct {
	now    time.Time
	groups []*podGroup
	// userServices are the user's Services, and canaryServices are Weir's copies for the canary.
	userServices, canaryServices []*Backend
	sharing
	workload

	// delay is the propagation delay, and propagation the record that fits the input.
	delay       time.Duration
	propagation v1alpha1.Propagation
	// pinsAt is when delayed selectors may move.
	pinsAt time.Time
}

// serving is everything that decides where requests go.
type serving struct {
	*objects
	route                          *Route
	record                         *v1alpha1.Record
	stableRevision, canaryRevision string
	workloadSize                   int32
	// isFresh is true for live reads, and isComplete if all of them have succeeded.
	isFresh, isComplete bool
	// since is when the current wait began, or zero if that is unknown.
	since time.Time
}

func (o *observation) serving() serving {
	return serving{
		objects: &o.objects, route: o.in.Route, record: &o.st.Record, stableRevision: o.st.Stable.Revision, canaryRevision: o.st.Canary.Revision,
		workloadSize: o.in.Target.Replicas, isFresh: o.in.Fresh, isComplete: o.in.Fresh && o.in.Unread.Message == "", since: o.waitsSince(),
	}
}

// A change is something that a load balancer needs time to follow.
type change int

const (
	routeWeights       change = iota
	routeBackends             // The canary Services that the routes have gained or lost.
	addedBackends             // Like routeBackends, but without a health check.
	userSelectors             // All changes of the user's Services.
	canarySelectors           // All changes of the canary Services.
	delayedSelectors          // What keeps selectors from moving on.
	routedSelectors           // The canary behind the user's Services that are to take over its weight.
	canaryBackends            // The canary behind its own Services.
	firstCanaryPod            // At least one pod of the canary.
	canaryPods                // All of its available pods.
	selectedCanaryPods        // Both canaryPods and userSelectors.
	firstWorkloadPod          // At least one of the workload's own pods.
	workloadPods              // All of those, behind the user's Services.
)

// changeAt returns when the load balancer is sure to have followed a change, and what it has to do until then.
func (s serving) changeAt(c change) (at time.Time, what string) {
	const toFollowRoutes, toFollowServices = "follow the routes", "follow the Services"
	switch canary, backends := s.canaryRevision, s.propagation.Backends; c {
	case routeWeights:
		return s.followedAt(s.propagation.Weights), toFollowRoutes
	case routeBackends:
		return s.followedAt(backends), toFollowRoutes
	case addedBackends:
		return backends.Since.Add(s.delay / 4), "add the canary's Services"
	case userSelectors:
		return s.selectorsAt(s.userServices), toFollowServices
	case canarySelectors:
		return s.selectorsAt(s.canaryServices), toFollowServices
	case delayedSelectors:
		return s.pinsAt, toFollowServices
	case routedSelectors:
		return s.takeoverAt(), toFollowServices
	case canaryBackends:
		if backends.Value == backendsAdded {
			at = s.followedAt(backends)
		}
		for _, b := range s.canaryServices {
			at = latest(at, s.servesAt(b, canary))
		}
	case firstCanaryPod:
		at = s.firstPodAt(canary)
	case canaryPods:
		at = s.allPodsAt(canary)
	case selectedCanaryPods:
		at = latest(s.selectorsAt(s.userServices), s.allPodsAt(canary))
	case firstWorkloadPod:
		at = s.firstPodAt(s.busiest.orEmpty().Hash)
	case workloadPods:
		at = s.othersAt()
	}
	return at, "use the new pods"
}

// beforeRemoval returns what the load balancer must have followed before it can do without pods of g, which may be nil.
func (o *objects) beforeRemoval(g *podGroup) []change {
	switch {
	case g == o.stable && g != o.canary: // A promotion removes these.
		return []change{canaryPods, routeWeights, userSelectors}
	case !g.serves():
		return nil
	case g.ByWeir || g == o.canary:
		return []change{routeWeights, userSelectors, firstWorkloadPod}
	case o.stable.Size == 0, slices.ContainsFunc(o.userServices, func(b *Backend) bool { return selectsAll(b.Revision) }):
		return nil // These pods get requests for as long as they run.
	default:
		return []change{userSelectors}
	}
}

// replacedAt is for the pods that take over from the canary of an earlier release, which has no weight.
func (s serving) replacedAt() time.Time {
	at := latest(s.pinsAt, s.selectorsAt(s.userServices), s.firstPodAt(s.stableRevision))
	if s.stableAvailable == 0 {
		return latest(at, s.firstPodAt(s.canaryRevision))
	}
	return at
}

// takeoverAt is for routedSelectors.
func (s serving) takeoverAt() (at time.Time) {
	if !s.route.exposes() || s.available == 0 {
		return at
	}
	for _, b := range s.userServices {
		hasOnlyCanary := b.Revision == s.canaryRevision || s.stableAvailable == 0 && selectsAll(b.Revision)
		if b.isRouted() && hasOnlyCanary {
			at = latest(at, s.servesAt(b, s.canaryRevision))
		}
	}
	return at
}

// servesAt is for a revision that is to serve all callers of a Service, which selects it already.
func (s serving) servesAt(b *Backend, revision string) time.Time {
	at := s.firstPodAt(revision)
	if revision == s.canaryRevision && revision != s.record.StandIn {
		at = s.allPodsAt(revision)
	}
	if observed := selectorIn(&s.propagation, b.Name); observed.Name != "" {
		return latest(at, s.selectedAt(observed, revision))
	}
	return at
}

// reachedAt is for a group behind the user's Services that select it.
func (s serving) reachedAt(g *podGroup) (at time.Time) {
	for _, b := range s.userServices {
		if b.Exists && b.selects(g.Hash) {
			at = latest(at, s.servesAt(b, g.Hash))
		}
	}
	return at
}

// othersAt is for workloadPods.
func (s serving) othersAt() (at time.Time) {
	for _, g := range s.groups {
		if g.ByWorkload && g.Available > 0 {
			at = latest(at, s.reachedAt(g), s.allPodsAt(g.Hash))
		}
	}
	return at
}
