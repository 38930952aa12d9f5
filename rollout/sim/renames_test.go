package sim

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// This file simulates pushes that rename the routes or the Service, or edit spec.traffic. A renamed route
// takes the place of the old one, and the Rollout may follow before or after that. The provider stays.

// renamesConfig returns the configuration of a random schedule with such pushes.
func renamesConfig(rng *rand.Rand) Config {
	for {
		c := []configs{randomConfig, randomConfig, replaceConfig, fleetConfig, propagationConfig}[rng.IntN(5)](rng)
		if c.Routes > 0 || c.Switched {
			c.Rates.rename = 1 + rng.IntN(25)
			return c
		}
	}
}

// renamesLimits returns the limits for these schedules. Each renamed Service begins without a pin and without
// a canary Service, and each renamed route without its weights.
func renamesLimits() simtest.Limits {
	all := fleetLimits()
	all[string(pinStripped)], all[string(backendDeleted)], all[string(oldAfterRename)] = 80_000, 100_000, 18_000
	all[string(leakClosed)], all[string(routeChanged)] = 4_000, 1_000
	return all
}

// nameOf returns the name of the routes.
func nameOf(renamed bool) string {
	if renamed {
		return "shop"
	}
	return "web"
}

// renameSomething performs one write of a push that changes names.
func (env *environment) renameSomething() {
	switch n := env.Rand.IntN(4); {
	case n == 0 || !env.routed():
		env.togglePreview()
	case n == 1:
		env.renameRoutes()
	case n == 2:
		env.renameRouteRefs()
	default:
		env.renameService()
	}
}

// renameRoutes deletes the routes, and creates them under the other name.
func (env *environment) renameRoutes() {
	rs := env.routes.next()
	rs.renamed = !rs.renamed
	env.ledger.routesRenamed = true
	env.ledger.firstWrite = false // No traffic is left to remove.
	env.unsplit(rs)
	for i := range rs.n {
		r := &rs.list[i]
		r.token, r.changed = 0, env.Now
	}
	env.log("user: renames the routes to %s", nameOf(rs.renamed))
	env.trackExposure()
}

// unsplit gives the routes the rules of a new manifest.
func (env *environment) unsplit(rs *routes) {
	for i := range rs.n {
		r := &rs.list[i]
		r.split, r.weight, r.rules, r.session, r.foreign = false, 0, "", 0, true
		r.rewrittenAt = time.Time{}
		r.served, r.servedRules = 0, "" // The model does not follow requests to objects that were replaced.
		r.generation++
		r.rv++
	}
	env.touched = true
}

// renameRouteRefs makes the Rollout name the other routes.
func (env *environment) renameRouteRefs() {
	env.userRollout(func(r *v1alpha1.Rollout) {
		r.Spec.Traffic = r.Spec.Traffic.DeepCopy()
		ref := &r.Spec.Traffic.RouteRefs[0]
		ref.Name = nameOf(ref.Name == nameOf(false))
		env.log("user: routeRefs names %s", ref.Name)
	})
}

// renameService replaces the user's Service with one of a new name, and points the routes at that. The
// model forgets the former canary Service.
func (env *environment) renameService() {
	env.recreateService()
	sv := env.services.next()
	sv.renames++
	sv.canary = service{rv: sv.canary.rv + 1}
	env.ledger.backendDeleted = true
	env.unsplit(env.routes.next())
	env.log("user: renames the Service to %s", sv.name())
	env.trackExposure()
}

// name returns the name of the user's Service.
func (s *services) name() string {
	if s.renames == 0 {
		return "web"
	}
	return "web" + strconv.Itoa(s.renames)
}

// finishRenames completes a push by making the Rollout name the routes. It reports whether it had to.
func (env *environment) finishRenames() bool {
	if ro := env.rollout.live(); !ro.exists || !env.routed() || env.routes.live().isNamedBy(&ro.Rollout) {
		return false
	}
	env.renameRouteRefs()
	return true
}

func (rs *routes) isNamedBy(r *v1alpha1.Rollout) bool {
	return r.Spec.Traffic.RouteRefs[0].Name == nameOf(rs.renamed)
}

// names identifies the routes and the Service that a decision has read.
type names struct {
	routesRenamed  bool
	serviceRenames int
}

// observeNames gives the Services their names, and hides routes that neither the spec nor the status names.
func (p *process) observeNames(in *decide.Input) {
	env := p.env
	sv, rs, st := env.services.at(p.View[kindServices]), env.routes.at(p.View[kindRoutes]), &in.Rollout.Status
	if p.names = (names{rs.renamed, sv.renames}); sv.renames > 0 {
		in.Backends[0].Name, in.Backends[1].Name = sv.name(), sv.name()+"-canary"
	}
	in.Route.Routes = []string{in.Rollout.Spec.Traffic.RouteRefs[0].Kind + "/" + nameOf(rs.renamed)}
	if !rs.isNamedBy(decide.WithReleaseTraffic(in.Rollout)) {
		if stageOf(st) == v1alpha1.StageIdle || !slices.Equal(st.Traffic.Routes, in.Route.Routes) {
			*in.Route = decide.Route{Accepted: true, Processed: true, Stamp: math.MaxInt64}
		}
		in.Problems = append(in.Problems, decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.traffic.routeRefs", Message: "the route does not exist"})
	}
}

// isRenamedSinceRead reports whether an effect is meant for a route or Service that is gone.
func (p *process) isRenamedSinceRead(e *decide.Effect) bool {
	hasNewService := p.env.services.live().renames != p.names.serviceRenames
	switch e.Kind {
	case decide.EffectSetWeight, decide.EffectRestoreRoute:
		return p.env.routes.live().renamed != p.names.routesRenamed || e.Raise && hasNewService
	case decide.EffectPin, decide.EffectUnpin, decide.EffectEnsureBackend, decide.EffectDeleteBackend:
		return hasNewService
	default:
		return false
	}
}

// hasEditedTraffic reports whether the Rollout that p has read has another spec.traffic than its release began with.
func (p *process) hasEditedTraffic() bool {
	began, now := p.env.ledger.traffic, p.rollout.Spec.Traffic
	return began != nil && (began.PreviewServiceName != now.PreviewServiceName || len(now.RouteRefs) > 0 && began.RouteRefs[0].Name != now.RouteRefs[0].Name)
}

// checkTrafficEdit checks T1 for a status update.
func (env *environment) checkTrafficEdit(p *process, old, now *v1alpha1.RolloutStatus) {
	if now.Release.Number != old.Release.Number {
		env.ledger.traffic = p.rollout.Spec.Traffic
		if stageOf(now).UnderWay() && env.routed() && !env.routes.at(p.View[kindRoutes]).isNamedBy(&p.rollout) {
			env.violate("T1", "release %d begins with routes that the spec does not name", now.Release.Number)
		}
		return
	}
	grows := now.Record.DesiredWeight > old.Record.DesiredWeight || now.Release.StepIndex > old.Release.StepIndex
	if grows && stageOf(old) == v1alpha1.StageProgressing && !now.Record.Bypassed && p.hasEditedTraffic() {
		env.violate("T1", "release %d advances although spec.traffic has changed", now.Release.Number)
	}
}

// TestFailedRenameSeeds runs the schedules with renames that have failed before.
func TestFailedRenameSeeds(t *testing.T) {
	for _, seed := range []uint64{
		1, 99, 272, 934, 1512, 1799, 2012, 2490, 2814, 2964, 3781, 103375, 104460, 2110408956, 2905496150, 2905514794,
		673486957, 673543177, 3849775110, 3849813014, 3849832478, 3849863338, 270504499, 270510639, 270512101, 270516489,
		8523, 17061, 70467, 79870, 81114,
	} {
		if env := configs(renamesConfig).run(seed, None, nil, true); len(env.Violations) > 0 {
			t.Errorf("%s\nseed %d: %s", env.Logged(), seed, env.Violations[0])
		}
	}
}
