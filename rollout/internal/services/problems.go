package services

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Problems returns the reasons why the observed Services cannot take part in a release.
func (o *Observer) Problems(found Observation) []decide.Problem {
	if Switched(o.Rollout) {
		return append(o.switchProblems(found), o.previewProblems(found)...)
	}
	return append(o.serviceProblems(found), o.previewProblems(found)...)
}

// serviceProblems reports Services whose traffic cannot be split.
func (w *Workload) serviceProblems(found Observation) []decide.Problem {
	var problems []decide.Problem
	traffic := w.Rollout.Spec.Traffic
	if traffic == nil {
		return nil
	}
	for _, ref := range traffic.ServiceRefs {
		if !slices.ContainsFunc(found.Backends, func(b decide.Backend) bool { return b.Name == ref.Name }) {
			problems = append(problems, invalidSpec(serviceRefsField,
				"Service %q is not a backend of these routes that selects the pods of %s: correct the name, or leave serviceRefs out", ref.Name, w.title()))
		}
	}
	if len(problems) == 0 && !slices.ContainsFunc(found.Backends, func(b decide.Backend) bool { return !b.Beside }) {
		problems = append(problems, invalidSpec("spec.traffic.routeRefs",
			"no backend of these routes is a Service that selects the pods of %s: correct routeRefs or serviceRefs, or the selector of the Service", w.title()))
	}
	for _, name := range found.taken {
		problems = append(problems, unsupported("spec.traffic.routeRefs",
			"Service %q exists and was not made by Weir, which needs the name for the canary: rename it", name))
	}
	for _, name := range slices.Sorted(maps.Keys(found.mismatched)) {
		problems = append(problems, unsupported("spec.traffic.routeRefs",
			"the selector of Service %q, %s, does not match the new template of %s: change the selector or the template's labels", name, found.mismatched[name], w.title()))
	}
	for _, name := range slices.Sorted(maps.Keys(found.foreignPods)) {
		problems = append(problems, unsupported("spec.traffic.otherCallers",
			"Service %q also selects pod %q, which does not belong to %s and would lose its traffic during a release: narrow the Service's selector, "+
				"or set otherCallers to Shared, with which the canary gets its share of the Service's pods on top of each step's weight",
			name, found.foreignPods[name], w.title()))
	}
	return problems
}

func invalidSpec(field, format string, args ...any) decide.Problem {
	return decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: field, Message: fmt.Sprintf(format, args...)}
}

func unsupported(field, format string, args ...any) decide.Problem {
	return decide.Problem{Reason: v1alpha1.ReasonUnsupported, Field: field, Message: fmt.Sprintf(format, args...)}
}

// Switched reports whether the Rollout shifts traffic by switching Service selectors instead of routes.
func Switched(rollout *v1alpha1.Rollout) bool {
	return rollout.Spec.Provider() == v1alpha1.ProviderService
}

// switchedNames returns the names of the Services whose selectors are switched. The Rollout must be Switched.
func switchedNames(rollout *v1alpha1.Rollout) []string {
	var names []string
	for _, ref := range rollout.Spec.Traffic.ServiceRefs {
		names = append(names, ref.Name)
	}
	return names
}

const serviceRefsField = "spec.traffic.serviceRefs"

// SwitchProblems returns the settings of a Service that make it unsafe to switch its selector.
func SwitchProblems(service *corev1.Service) []decide.Problem {
	switch {
	case service.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal:
		return []decide.Problem{slowBalancer(service.Name, "has externalTrafficPolicy Local", "use an HTTPRoute in spec.traffic.routeRefs, or remove spec.traffic")}
	case service.Spec.PublishNotReadyAddresses:
		return []decide.Problem{unsupported(serviceRefsField,
			"Service %q has publishNotReadyAddresses, so a switch would send traffic to pods that are not ready and hide peers from each other: name the Service that clients call instead",
			service.Name)}
	default:
		return nil
	}
}

// slowBalancer returns the problem for a Service whose load balancer tracks pods or nodes itself.
func slowBalancer(service, cause, remedy string) decide.Problem {
	return unsupported(serviceRefsField,
		"Service %q %s, so its load balancer needs seconds to follow a new selector and requests would fail at the switch: %s",
		service, cause, remedy)
}

// switchProblems returns the reasons why the Services in serviceRefs cannot be switched.
func (o *Observer) switchProblems(found Observation) []decide.Problem {
	const setDelay = "remove spec.propagationDelay, or set it to more than 0s"
	isDelayOff := o.Rollout.Spec.PropagationDelayBehind(found.LoadBalancer) == 0
	var problems []decide.Problem
	invalid := func(format string, args ...any) {
		problems = append(problems, invalidSpec(serviceRefsField, format, args...))
	}
	for _, name := range switchedNames(o.Rollout) {
		switch service := o.Services[name]; {
		case service == nil && o.Rollout.Status.Release.Stage.UnderWay():
			// Wait for the Service, because a forced replace recreates it at once.
		case service == nil:
			invalid("Service %q does not exist in this namespace: create it, or correct %s", name, serviceRefsField)
		case !o.selectedBy(service) || found.mismatched[name] != "":
			invalid("Service %q does not select the pods of the current template of %s: correct its selector, or %s", name, o.title(), serviceRefsField)
		case o.otherRollout(service) != "":
			invalid("Service %q is in a release of Rollout %q: wait for its end, or delete that Rollout", name, o.otherRollout(service))
		case found.foreignPods[name] != "":
			problems = append(problems, unsupported(serviceRefsField,
				"Service %q also selects pod %q, which does not belong to %s and would lose its traffic: narrow the selector, or remove spec.traffic",
				name, found.foreignPods[name], o.title()))
		case isDelayOff && service.Annotations[negStatus] != "":
			problems = append(problems, slowBalancer(name, "has the annotation "+negStatus, setDelay))
		case isDelayOff && found.bindings[name] != "":
			problems = append(problems, slowBalancer(name, fmt.Sprintf("is the target of TargetGroupBinding %q", found.bindings[name]), setDelay))
		default:
			problems = append(problems, SwitchProblems(service)...)
		}
	}
	return problems
}
