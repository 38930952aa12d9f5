package workload

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// switched is true if the selectors of Services carry the weight, without a route.
func switched(rollout *v1alpha1.Rollout) bool {
	return rollout.Spec.Provider() == v1alpha1.ProviderService
}

// switchedNames are the names of those Services.
func switchedNames(rollout *v1alpha1.Rollout) []string {
	if !switched(rollout) {
		return nil
	}
	var names []string
	for _, ref := range rollout.Spec.Traffic.ServiceRefs {
		names = append(names, ref.Name)
	}
	return names
}

// pinOf is the revision that a Service selects: v1alpha1.PinBoth if Weir has widened it for a
// release, and empty if it is not pinned.
func pinOf(service *corev1.Service) string {
	hash := service.Spec.Selector[HashLabel]
	if hash == "" && service.Labels[v1alpha1.PinLabel] == v1alpha1.PinBoth {
		return v1alpha1.PinBoth
	}
	return hash
}

// checkCanarySize makes sure that the canary has exactly so many pods, all of them available.
func (s *snapshot) checkCanarySize(size int32) error {
	for _, set := range s.sets {
		if set.hash() == s.rollout.Status.Canary.Revision && set.DeletionTimestamp == nil &&
			set.size() == size && set.Status.Replicas <= size && set.Status.AvailableReplicas >= size {
			return nil
		}
	}
	return unmet("the canary does not have exactly %d available pods", size)
}

const (
	serviceRefsField = "spec.traffic.serviceRefs"
	// negStatus marks a Service whose pods are in a network endpoint group of GKE. The annotation
	// cloud.google.com/neg does not tell: GKE puts it on most Services.
	negStatus = "cloud.google.com/neg-status"
)

// SwitchProblems are the settings of a Service that make it unsafe to switch its selector.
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

// slowBalancer is the problem of a Service whose load balancer tracks pods or nodes itself.
func slowBalancer(service, cause string) decide.Problem {
	return unsupported(serviceRefsField,
		"Service %q %s, so its load balancer needs seconds to follow a new selector and requests would fail at the switch: use an HTTPRoute in spec.traffic.routeRefs, or remove spec.traffic",
		service, cause)
}

// switchProblems are the reasons why the Services in serviceRefs cannot be switched.
func (c *Client) switchProblems(ctx context.Context, s *snapshot, found frontage) ([]decide.Problem, error) {
	bindings, err := c.targetGroupBindings(ctx, s.rollout)
	if err != nil {
		return nil, err
	}
	var problems []decide.Problem
	invalid := func(format string, args ...any) {
		problems = append(problems, decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: serviceRefsField, Message: fmt.Sprintf(format, args...)})
	}
	for _, name := range switchedNames(s.rollout) {
		switch service := s.services[name]; {
		case service == nil && s.rollout.Status.Release.Stage.UnderWay():
			// The release waits for it, since tools that replace by force create it again at once.
		case service == nil:
			invalid("Service %q does not exist in this namespace: create it, or correct %s", name, serviceRefsField)
		case !s.selectedBy(service) || found.left[name] != "":
			invalid("Service %q does not select the pods of the current template of Deployment %q: correct its selector, or %s", name, s.target.Name, serviceRefsField)
		case found.strangers[name] != "":
			problems = append(problems, unsupported(serviceRefsField,
				"Service %q also selects pod %q, which does not belong to Deployment %q and would lose its traffic: narrow the selector, or remove spec.traffic",
				name, found.strangers[name], s.target.Name))
		case bindings[name] != "":
			problems = append(problems, slowBalancer(name, fmt.Sprintf("is the target of TargetGroupBinding %q", bindings[name])))
		default:
			problems = append(problems, SwitchProblems(service)...)
		}
	}
	return problems, nil
}

// targetGroupBindings are the names of the bindings by which AWS load balancers send to pods
// directly, by the name of their Service. They are read only between releases, so that no rollback
// waits for another API.
func (c *Client) targetGroupBindings(ctx context.Context, rollout *v1alpha1.Rollout) (map[string]string, error) {
	bindings := map[string]string{}
	if rollout.Status.Release.Stage.UnderWay() {
		return bindings, nil
	}
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(schema.GroupVersionKind{Group: "elbv2.k8s.aws", Version: "v1beta1", Kind: "TargetGroupBindingList"})
	err := c.live.List(ctx, list, client.InNamespace(rollout.Namespace))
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
