package alb

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

const rulesField = "spec.rules"

func annotationField(key string) string { return "metadata.annotations[" + key + "]" }

func (r *route) refuse(field, problem, remedy string) error {
	return &providers.UnsupportedError{Object: kind + "/" + r.Name, Field: field, Problem: problem, Remedy: remedy}
}

// example returns an action that forwards to one Service.
func example(service string, port intstr.IntOrString) string {
	return fmt.Sprintf(`'{"type":"forward","forwardConfig":{"targetGroups":[{"serviceName":%q,"servicePort":%s}]}}'`, service, encode(port))
}

// problem returns the first reason why the route cannot be split, or nil.
func (r *route) problem(target providers.Target, known services) error {
	problems := []error{r.stepProblem(target), r.backendProblem()}
	for _, a := range r.actions {
		problems = append(problems, r.loginProblem(a, known), r.ownerProblem(a), r.limitProblem(a.name, a.newest(), target.PlannedWeights),
			r.stickinessProblem(a, known), r.controlPortProblem(a, known))
	}
	if len(r.pairs) > 0 && len(r.actions) == 0 {
		problems = append(problems, r.refuse(rulesField, "no action sends traffic to Service "+r.pairs[0].Stable,
			"give it a target group with a weight, or correct spec.traffic.routeRefs"))
	}
	return cmp.Or(problems...)
}

// stepProblem returns an error if the Rollout needs more than weights.
func (r *route) stepProblem(target providers.Target) error {
	switch {
	case target.Extras.ID() != "" || slices.ContainsFunc(target.Planned, func(e *v1alpha1.Extras) bool { return e.ID() != "" }):
		return r.refuse(rulesField, "an ALB action has only weights, and a step has matches or a mirror",
			"remove them from the steps; testers can reach the new version through spec.traffic.previewServiceName")
	case target.Session != nil:
		return r.refuse(rulesField, "Weir cannot set cookies through an ALB", "remove spec.traffic.sessionAffinity, and add targetGroupStickinessConfig to the action")
	}
	return nil
}

// backendProblem returns an error if a backend bypasses the actions, or names one that cannot work.
func (r *route) backendProblem() error {
	used, direct := backends(r.Ingress)
	for _, b := range direct {
		if r.pairs.canaryOf(b.Name) != "" {
			port := intstr.Parse(cmp.Or(b.Port.Name, fmt.Sprint(b.Port.Number)))
			return r.refuse("spec", fmt.Sprintf("a backend names Service %s directly, and an ALB has weights only in actions", b.Name),
				fmt.Sprintf("change the backend to service: {name: %s, port: {name: %s}}, and add the annotation %s: %s", b.Name, useAnnotation, actionPrefix+b.Name, example(b.Name, port)))
		}
	}
	for _, name := range used {
		field, a := annotationField(actionPrefix+name), r.action(name)
		text, exists := r.Annotations[actionPrefix+name]
		switch _, err := parse(cmp.Or(a.pending, text)); {
		case !exists && len(r.actions) == 0 && (len(r.pairs) > 0 || len(r.services()) == 0):
			return r.refuse(field, "is missing", "add it with your Service and port, as in "+example(name, intstr.FromInt32(80)))
		case !exists: // The AWS controller answers 503 for this backend, and serves the others.
		case err != nil: // One invalid action stops all updates of the load balancer.
			return r.refuse(field, "is not a valid action: "+err.Error(), "correct it; JSON needs straight quotes, and no comma after the last item")
		case a.newest().hasCanary(r.pairs):
			return r.refuse(field, "has a target group for the canary's Service that Weir did not add", "remove that group, or point it at the Service of spec.traffic.previewServiceName")
		}
	}
	return nil
}

// ownerProblem returns an error if another Rollout splits the action.
func (r *route) ownerProblem(a action) error {
	live, _ := parse(r.Annotations[actionPrefix+a.name]) // backendProblem reports the error.
	for _, owner := range split.Owners(r) {
		if owner != r.owner && live.hasCanary(split.MarksOf(r, owner).Pairs) {
			return r.refuse(annotationField(actionPrefix+a.name), fmt.Sprintf("is split by Rollout %q already", owner),
				"wait for that release, or give each Rollout an action of its own")
		}
	}
	return nil
}

// limitProblem returns an error if AWS's limits leave no room for the canary, or for one of its weights.
func (r *route) limitProblem(name string, f forward, weights []int32) error {
	field := annotationField(actionPrefix + name)
	if n := len(f.split(r.pairs, 0).groups); n > maxGroups {
		return r.refuse(field, fmt.Sprintf("would have %d target groups with the canary, and AWS allows %d", n, maxGroups), "remove a target group")
	}
	for _, want := range weights {
		if got, carries := f.split(r.pairs, want).share(r.pairs); carries && want > 0 && (got == 0 || int64(want-got) >= percent) {
			return r.refuse(field, fmt.Sprintf("would give the canary %s instead of %s, because AWS allows no weight above %d", v1alpha1.FormatWeight(got), v1alpha1.FormatWeight(want), maxWeight),
				"give the workload a larger part of the action's weights, or change the step's weight")
		}
	}
	return nil
}
