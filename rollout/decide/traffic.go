package decide

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A release keeps the spec.traffic that it began with, so that it restores what it has changed. An edit
// of spec.traffic supersedes it, and the same version then starts over. The Services behind the routes
// are not part of that: a release follows them as they come and go.

// WithReleaseTraffic returns the Rollout with the spec.traffic of the release that is under way. It
// returns its argument if that has the same. The caller of [Decide] reads and writes the routes and
// Services of the result, but passes the Rollout with its own spec.traffic.
func WithReleaseTraffic(r *v1alpha1.Rollout) *v1alpha1.Rollout {
	st := &r.Status
	if !st.Release.Stage.UnderWay() || !hasNewTraffic(r, r.Spec.Provider()) {
		return r
	}
	running := *r
	running.Spec.Traffic = nil
	if st.Traffic.Provider != v1alpha1.ProviderKubernetes && json.Unmarshal([]byte(st.Record.Traffic), &running.Spec.Traffic) != nil {
		return r // An older controller began the release. The status names its routes.
	}
	return &running
}

// hasNewTraffic reports whether spec.traffic has changed since the release began. After a rollback,
// only routes that have left the spec count, because they may still be split.
func hasNewTraffic(r *v1alpha1.Rollout, provider v1alpha1.TrafficProvider) bool {
	st, traffic := &r.Status, r.Spec.Traffic
	switch stage := st.Release.Stage; {
	case stage == v1alpha1.StageAborted:
		return hasFormerRoute(r)
	case !stage.UnderWay():
		return false
	case provider != cmp.Or(st.Traffic.Provider, provider):
		return true
	case traffic == nil:
		return false
	case st.Record.Traffic != "":
		return st.Record.Traffic != formatTraffic(traffic)
	case provider == v1alpha1.ProviderService: // An older controller has recorded only the names.
		return slices.ContainsFunc(st.Traffic.Services, func(name string) bool {
			return !slices.Contains(traffic.ServiceRefs, v1alpha1.ServiceReference{Name: name})
		})
	default:
		return hasFormerRoute(r)
	}
}

// hasFormerRoute reports whether the status names a route that the spec does not.
func hasFormerRoute(r *v1alpha1.Rollout) bool {
	return slices.ContainsFunc(r.Status.Traffic.Routes, func(name string) bool {
		is := func(ref v1alpha1.RouteReference) bool { return ref.Kind+"/"+ref.Name == name }
		return r.Spec.Traffic == nil || !slices.ContainsFunc(r.Spec.Traffic.RouteRefs, is)
	})
}

// formatTraffic returns the value of record.traffic. The order of lists and an explicit otherCallers make no difference.
func formatTraffic(traffic *v1alpha1.Traffic) string {
	if traffic == nil {
		return ""
	}
	t := traffic.DeepCopy()
	t.IgnoreUnreadablePolicies = nil // It changes no route, so an edit need not end the release.
	slices.SortFunc(t.ServiceRefs, func(a, b v1alpha1.ServiceReference) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(t.RouteRefs, func(a, b v1alpha1.RouteReference) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	for _, ref := range t.RouteRefs {
		slices.Sort(ref.RuleNames)
	}
	if t.OtherCallers == v1alpha1.OtherCallersStable {
		t.OtherCallers = ""
	}
	text, _ := json.Marshal(t) // API types always encode.
	return string(text)
}

// withFormerTraffic prepares an input for a release whose spec.traffic has changed. Nothing may keep
// that release from ending: the former routes and Services may be gone for good, and the rest of the
// spec may fit only the new ones. The next release finds the problems that remain.
func withFormerTraffic(in *Input) {
	fields := []string{routesField}
	if in.Rollout.Status.Release.Stage.UnderWay() {
		fields = []string{"spec.traffic", "spec.steps", "spec.analysis", "spec.capacity"}
	}
	in.Rollout = WithReleaseTraffic(in.Rollout)
	in.Problems = slices.DeleteFunc(slices.Clone(in.Problems), func(p Problem) bool {
		return slices.ContainsFunc(fields, func(field string) bool { return strings.HasPrefix(p.Field, field) })
	})
	if in.Fresh && in.Unread.Message == "" {
		in.Backends = slices.DeleteFunc(slices.Clone(in.Backends), func(b Backend) bool { return !b.Canary && !b.Exists })
	}
}

// mustStartOver reports whether an edit of spec.traffic ends the release. A promotion that needs no more
// weight goes on, because the version has passed all gates.
func (o *observation) mustStartOver() bool {
	return o.hasNewTraffic && o.stage.GoesUp() && !o.isRolling() && !o.handedOver
}

// recordTraffic records the routes and Services of a release that begins.
func (d *draft) recordTraffic() {
	st := d.edit()
	st.Record.Traffic = formatTraffic(d.in.Rollout.Spec.Traffic)
	st.Traffic.Provider, st.Traffic.Routes, st.Traffic.Services = d.in.Provider, nil, nil
	if r, switched := d.in.Route, d.in.Provider == v1alpha1.ProviderService; r != nil || switched {
		if !switched {
			st.Traffic.Routes = r.Routes
		}
		for _, b := range filter(d.userServices, (*Backend).isRouted) {
			st.Traffic.Services = append(st.Traffic.Services, b.Name)
		}
	}
}

// rememberTraffic completes the record of a release that an older controller began.
func (d *draft) rememberTraffic() {
	if d.stage.GoesUp() && !d.hasNewTraffic && d.st.Record.Traffic == "" {
		d.edit().Record.Traffic = formatTraffic(d.in.Rollout.Spec.Traffic)
	}
}

// awaitNewTraffic reports whether the input describes the routes and Services in the spec. If it does
// not, the caller must have restored the former ones, and the next decision no longer sees them.
func (d *decider) awaitNewTraffic() bool {
	if !d.hasNewTraffic {
		return true
	}
	st := d.edit()
	st.Record.Traffic, st.Traffic.Provider, st.Traffic.Routes, st.Traffic.Services = "", d.in.Provider, nil, nil
	return d.await(WaitWorkload, "a fresh read, because spec.traffic has changed")
}

// isLeavingRoutes reports whether the former routes are restored although a fallback still serves.
func (o *observation) isLeavingRoutes() bool {
	return o.hasNewTraffic && o.fallback().isActive() && !o.deleting
}

// hasLeftRoutes reports whether the routes need no more fence, because an increase needs a canary Service. They are
// either the former ones, or new ones that the release has never used.
func (o *observation) hasLeftRoutes() bool {
	areUnused := o.st.Record.Traffic == "" && len(o.st.Traffic.Routes) == 0
	return (o.isLeavingRoutes() || areUnused) && !o.hasCanaryService()
}

func (o *objects) hasCanaryService() bool {
	return slices.ContainsFunc(o.canaryServices, (*Backend).exists)
}

// leaveRoutes restores the former routes, deletes their canary Services, and then removes the fence. Unlike
// clear, it leaves the user's Services on the fallback.
func (d *decider) leaveRoutes() {
	g := goal{routes: routesCleared, followed: []change{routeWeights}, why: "spec.traffic has changed"}
	g.wait = Waiting{Reason: WaitRemoval, Message: "the canary's Services to be deleted"}
	if d.hasCanaryService() {
		g.routes, g.finalServices = routesRestored, selectEach(d.canaryServices, (*Backend).exists, selector{isDeleted: true})
	}
	if d.ensure(g) {
		d.awaitNewTraffic()
	}
}

// followServices records the Services that the routes lead to now. A new one restarts the step, which
// has not tested its callers. That is no loss of exposure, and does not count against the version.
func (d *draft) followServices() {
	isKnown := d.in.Fresh && d.in.Unread.Message == "" && d.st.Record.Traffic != ""
	if !isKnown || !d.routed || d.isRolling() {
		return
	}
	was, added := d.st.Traffic.Services, ""
	var now []string
	for _, b := range d.userServices {
		switch {
		case b.Beside:
		case slices.Contains(was, b.Name):
			now = append(now, b.Name)
		case b.Exists:
			now, added = append(now, b.Name), b.Name
		}
	}
	if slices.Equal(was, now) || len(now) > maxServices {
		return
	}
	if d.edit().Traffic.Services = now; added != "" {
		message := "The step restarts because the routes now lead to Service " + added
		d.interrupt(&interruption{event: Event{Type: EventNormal, Reason: "ServiceAdded", Action: "RestartStep", Message: message}})
	}
}
