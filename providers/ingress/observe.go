package ingress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// Observe implements providers.Router.
func (p *Provider) Observe(ctx context.Context, target providers.Target, live bool) (providers.Observation, error) {
	o := providers.Observation{Accepted: true, Processed: true, Stamp: math.MaxInt64}
	v, reader := &view{Target: target}, client.Reader(p.Client)
	if live {
		reader = p.Live
	}
	if p.Checker == nil {
		if err := v.awaitTerminating(ctx, reader, &o); err != nil {
			return providers.Observation{}, err
		}
		return o, notEnabled(target)
	}
	if err := v.read(ctx, reader); err != nil {
		return providers.Observation{}, err
	}
	var reports []Report
	o.LowestWeight, o.Whole = v1alpha1.FullWeight, true
	for _, name := range v.names() {
		v.addCanary(&o, v.canaries[name])
		class, report := p.follow(ctx, v, name)
		reports = append(reports, report)
		if !report.InForce && o.Accepted {
			o.Accepted, o.Processed, o.Unannounced = false, false, true
			o.Message = cmp.Or(report.Trouble, "the controller of IngressClass "+class+" has not applied the change yet")
		}
		if user := v.users[name]; user != nil {
			v.addUser(&o, user)
		}
	}
	if slices.ContainsFunc(reports, Report.mayBeTraefik) {
		if err := v.awaitTerminating(ctx, reader, &o); err != nil {
			return providers.Observation{}, err
		}
	}
	o.LowestWeight, o.Unsplit = min(o.LowestWeight, o.Weight), o.Unsplit && o.Split
	o.Services, o.Warnings = unique(o.Services), unique(o.Warnings)
	o.Requests, o.Uncounted = v.counters(reports)
	if err := p.problems(ctx, v); err != nil || !live || !v.Starting || len(v.Pairs) == 0 {
		return o, err
	}
	return o, p.admissionProblem(ctx, v)
}

// awaitTerminating keeps a rollback from ending while a terminating canary pod is ready.
func (v *view) awaitTerminating(ctx context.Context, reader client.Reader, o *providers.Observation) error {
	if !o.Processed || o.Exposes() || v.Releasing {
		return nil
	}
	terminating, err := hasTerminating(ctx, reader, v.Target)
	if terminating {
		o.Processed, o.Unannounced, o.Message = false, true, "canary pods are still terminating, and Traefik would use them"
	}
	return err
}

// addCanary adds a canary Ingress, or the lack of one, to an observation.
func (v *view) addCanary(o *providers.Observation, canary *networkingv1.Ingress) {
	if canary == nil {
		o.LowestWeight, o.Whole, o.Unsplit = 0, false, true
		return
	}
	header := headerOf(v.Extras)
	matches := header != nil && hasRouting(canary, header)
	o.Split = true
	o.Weight, o.LowestWeight = max(o.Weight, weightOf(canary)), min(o.LowestWeight, weightOf(canary))
	o.Stamp, o.HighestStamp = min(o.Stamp, tokenOf(canary)), max(o.HighestStamp, tokenOf(canary))
	o.Extras, o.Whole = o.Extras || matches, o.Whole && matches
	o.Stray = o.Stray || v.isUnexpected(canary)
	// A change of paths or load balancing needs a call to Raise, but must not restart the step.
	o.Loose = o.Loose || (matches || weightOf(canary) > 0) && (!hasAll(pathsOf(canary), v.wanted(canary)) || !hasUpstream(canary, v.users[canary.Name]))
}

// addUser adds one of the user's Ingresses to an observation.
func (v *view) addUser(o *providers.Observation, user *networkingv1.Ingress) {
	o.Routes = append(o.Routes, Kind+"/"+user.Name)
	o.Services = append(o.Services, servicesOf(user)...)
	for _, other := range v.sharing(user) {
		o.Sticky = o.Sticky || other.Annotations[affinityAnnotation] == "cookie"
		if !v.isNamed(other) {
			o.Warnings = append(o.Warnings, fmt.Sprintf(
				"Ingress %s leads to the same Service and port as Ingress %s, so its requests are split too: give it a Service of its own to keep it on the stable version", other.Name, user.Name))
		}
	}
}

// follow asks the Checker about the named canary Ingress.
func (p *Provider) follow(ctx context.Context, v *view, name string) (class string, report Report) {
	class = classOf(cmp.Or(v.canaries[name], v.users[name]))
	if !p.Checker.Knows(class) {
		if canary := v.canaries[name]; canary != nil && !maps.Equal(routingOf(canary), routing(0, nil)) {
			return class, Report{Trouble: "Weir cannot check the controller of IngressClass " + class}
		}
		// Weir never increases a weight for this class, and a rollback must not wait forever.
		return class, Report{InForce: true}
	}
	return class, p.Checker.Follow(ctx, class, Subject{
		Rollout: types.NamespacedName{Namespace: v.Namespace, Name: v.Owner},
		Name:    name, State: stateOf(v.canaries[name]), Releasing: v.Releasing, Watching: v.Watching,
	})
}

// problems joins the first problem of each route.
func (p *Provider) problems(ctx context.Context, v *view) error {
	var all []error
	for _, ref := range v.Routes {
		all = append(all, p.problem(ctx, v, ref))
	}
	return errors.Join(all...)
}
