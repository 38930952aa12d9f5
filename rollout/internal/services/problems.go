package services

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Problems returns the reasons why the observed Services cannot take part in a release.
func (o *Observer) Problems(ctx context.Context, found Observation) ([]decide.Problem, error) {
	if Switched(o.Rollout) {
		problems, err := o.switchProblems(ctx, found)
		return append(problems, o.previewProblems(found)...), err
	}
	return append(o.serviceProblems(found), o.previewProblems(found)...), nil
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
			problems = append(problems, decide.Problem{
				Reason: v1alpha1.ReasonInvalidSpec,
				Field:  "spec.traffic.serviceRefs",
				Message: fmt.Sprintf("Service %q is not a backend of these routes that selects the pods of %s: correct the name, or leave serviceRefs out",
					ref.Name, w.title()),
			})
		}
	}
	if len(found.Backends) == 0 && len(traffic.ServiceRefs) == 0 {
		problems = append(problems, decide.Problem{
			Reason: v1alpha1.ReasonInvalidSpec,
			Field:  "spec.traffic.routeRefs",
			Message: fmt.Sprintf("no backend of these routes is a Service that selects the pods of %s: correct routeRefs, or the selector of the Service",
				w.title()),
		})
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

func unsupported(field, format string, args ...any) decide.Problem {
	return decide.Problem{Reason: v1alpha1.ReasonUnsupported, Field: field, Message: fmt.Sprintf(format, args...)}
}

// Switched reports whether the Rollout shifts traffic by switching Service selectors instead of routes.
func Switched(rollout *v1alpha1.Rollout) bool {
	return rollout.Spec.Provider() == v1alpha1.ProviderService
}

// switchedNames returns the names of the Services whose selectors are switched.
func switchedNames(rollout *v1alpha1.Rollout) []string {
	if !Switched(rollout) {
		return nil
	}
	var names []string
	for _, ref := range rollout.Spec.Traffic.ServiceRefs {
		names = append(names, ref.Name)
	}
	return names
}

const (
	serviceRefsField = "spec.traffic.serviceRefs"
	// negStatus marks a Service whose pods are in a GKE network endpoint group. cloud.google.com/neg is
	// no indicator, because GKE sets it on most Services.
	negStatus = "cloud.google.com/neg-status"
)

// SwitchProblems returns the settings of a Service that make it unsafe to switch its selector.
func SwitchProblems(service *corev1.Service) []decide.Problem {
	switch {
	case service.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal:
		return []decide.Problem{slowBalancer(service.Name, "has externalTrafficPolicy Local")}
	case service.Annotations[negStatus] != "":
		return []decide.Problem{slowBalancer(service.Name, "has the annotation "+negStatus)}
	case service.Spec.PublishNotReadyAddresses:
		return []decide.Problem{unsupported(serviceRefsField,
			"Service %q has publishNotReadyAddresses, so a switch would send traffic to pods that are not ready and hide peers from each other: name the Service that clients call instead",
			service.Name)}
	default:
		return nil
	}
}

// slowBalancer returns the problem for a Service whose load balancer tracks pods or nodes itself.
func slowBalancer(service, cause string) decide.Problem {
	return unsupported(serviceRefsField,
		"Service %q %s, so its load balancer needs seconds to follow a new selector and requests would fail at the switch: use an HTTPRoute in spec.traffic.routeRefs, or remove spec.traffic",
		service, cause)
}

// switchProblems returns the reasons why the Services in serviceRefs cannot be switched.
func (o *Observer) switchProblems(ctx context.Context, found Observation) ([]decide.Problem, error) {
	bindings, err := o.targetGroupBindings(ctx, o.Rollout)
	if err != nil {
		return nil, err
	}
	var problems []decide.Problem
	invalid := func(format string, args ...any) {
		problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: serviceRefsField, Message: fmt.Sprintf(format, args...)})
	}
	for _, name := range switchedNames(o.Rollout) {
		switch service := o.Services[name]; {
		case service == nil && o.Rollout.Status.Release.Stage.UnderWay():
			// Wait for the Service, because a forced replace recreates it at once.
		case service == nil:
			invalid("Service %q does not exist in this namespace: create it, or correct %s", name, serviceRefsField)
		case !o.selectedBy(service) || found.mismatched[name] != "":
			invalid("Service %q does not select the pods of the current template of %s: correct its selector, or %s", name, o.title(), serviceRefsField)
		case found.foreignPods[name] != "":
			problems = append(problems, unsupported(serviceRefsField,
				"Service %q also selects pod %q, which does not belong to %s and would lose its traffic: narrow the selector, or remove spec.traffic",
				name, found.foreignPods[name], o.title()))
		case bindings[name] != "":
			problems = append(problems, slowBalancer(name, fmt.Sprintf("is the target of TargetGroupBinding %q", bindings[name])))
		default:
			problems = append(problems, SwitchProblems(service)...)
		}
	}
	return problems, nil
}

// targetGroupBindings maps Service names to the AWS TargetGroupBindings that send traffic directly to
// their pods. It reads them only between releases, so that a rollback never waits for another API.
func (o *Observer) targetGroupBindings(ctx context.Context, rollout *v1alpha1.Rollout) (map[string]string, error) {
	bindings := map[string]string{}
	if rollout.Status.Release.Stage.UnderWay() {
		return bindings, nil
	}
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(schema.GroupVersionKind{Group: "elbv2.k8s.aws", Version: "v1beta1", Kind: "TargetGroupBindingList"})
	err := o.Reader.List(ctx, list, client.InNamespace(rollout.Namespace))
	if err != nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("cannot list the TargetGroupBindings of namespace %q: %w", rollout.Namespace, err)
	}
	for _, binding := range list.Items {
		// Targets of type instance are node ports, and kube-proxy picks the pod.
		if kind, _, _ := unstructured.NestedString(binding.Object, "spec", "targetType"); kind != "instance" {
			service, _, _ := unstructured.NestedString(binding.Object, "spec", "serviceRef", "name")
			bindings[service] = binding.GetName()
		}
	}
	return bindings, nil
}
