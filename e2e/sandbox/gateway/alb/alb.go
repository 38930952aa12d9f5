// Package alb reads Ingresses as version 3.5 of the AWS Load Balancer Controller does with its default
// flags, and refuses what that controller or AWS refuses. The sandbox's gateway serves the result.
//
// It refuses conditions, transforms and regular expressions, which it does not implement. It ignores
// IngressClassParams, listeners, logins, health checks, stickiness and the order within a group.
package alb

import (
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

const (
	// Controller is the controller name in an IngressClass.
	Controller = "ingress.k8s.aws/alb"
	// Prefix begins the controller's annotations.
	Prefix = "alb.ingress.kubernetes.io/"
	// UseAnnotation is the port name of a backend that names an action.
	UseAnnotation = "use-annotation"
	// ReasonFailed is the reason of the event on each Ingress of a group that cannot be built.
	ReasonFailed = "FailedBuildModel"
)

// Services looks up a Service.
type Services func(namespace, name string) (*corev1.Service, bool)

// Rule is a rule of the load balancer. That of a default backend has no host and no path.
type Rule struct {
	Ingress    *networkingv1.Ingress
	Host, Path string
	PathType   networkingv1.PathType
	// Status, if not 0, is the code with which the load balancer answers by itself.
	Status       int
	TargetGroups []TargetGroup
}

// TargetGroup receives a share of a rule's requests.
type TargetGroup struct {
	// Service is nil for a target group that is managed outside the cluster.
	Service *corev1.Service
	Port    corev1.ServicePort
	// PortRef is the port as the Ingress names it. A port's name and its number make two target groups.
	PortRef intstr.IntOrString
	Weight  int32
}

// Groups returns the controller's Ingresses by IngressGroup.
func Groups(ingresses []*networkingv1.Ingress, classes []*networkingv1.IngressClass) map[string][]*networkingv1.Ingress {
	groups := map[string][]*networkingv1.Ingress{}
	for _, ing := range ingresses {
		if ing.DeletionTimestamp != nil || !served(ing, classes) {
			continue
		}
		name, ok := ing.Annotations[Prefix+"group.name"]
		if !ok {
			name = ing.Namespace + "/" + ing.Name
		}
		groups[name] = append(groups[name], ing)
	}
	return groups
}

func served(ing *networkingv1.Ingress, classes []*networkingv1.IngressClass) bool {
	if name, ok := ing.Annotations["kubernetes.io/ingress.class"]; ok {
		return name == "alb"
	}
	var controllers []string
	for _, class := range classes {
		isDefault := class.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true"
		if name := ing.Spec.IngressClassName; name == nil && isDefault || name != nil && *name == class.Name {
			controllers = append(controllers, class.Spec.Controller)
		}
	}
	return len(controllers) == 1 && controllers[0] == Controller
}

// Build returns the rules of an IngressGroup. After an error, the load balancer keeps its previous rules
// for all Ingresses of the group.
func Build(services Services, group ...*networkingv1.Ingress) ([]Rule, error) {
	var rules, defaults []Rule
	for _, ing := range group {
		for _, host := range ing.Spec.Rules {
			for _, path := range ptr.Deref(host.HTTP, networkingv1.HTTPIngressRuleValue{}).Paths {
				rule := Rule{Ingress: ing, Host: host.Host, Path: path.Path, PathType: ptr.Deref(path.PathType, networkingv1.PathTypeImplementationSpecific)}
				if err := errors.Join(rule.checkPath(), rule.setBackend(path.Backend, services)); err != nil {
					return nil, fmt.Errorf("ingress %s/%s: %w", ing.Namespace, ing.Name, err)
				}
				rules = append(rules, rule)
			}
		}
		if backend := ing.Spec.DefaultBackend; backend != nil {
			rule := Rule{Ingress: ing}
			if err := rule.setBackend(*backend, services); err != nil {
				return nil, fmt.Errorf("ingress %s/%s: %w", ing.Namespace, ing.Name, err)
			}
			defaults = append(defaults, rule)
		}
	}
	if len(defaults) > 1 {
		return nil, errors.New("several Ingresses of the group have a default backend")
	}
	return append(rules, defaults...), nil
}

func (r *Rule) checkPath() error {
	if r.PathType != networkingv1.PathTypeImplementationSpecific && strings.ContainsAny(r.Path, "*?") {
		return fmt.Errorf("path %q of type %s has a wildcard", r.Path, r.PathType)
	}
	if r.Ingress.Annotations[Prefix+"use-regex-path-match"] == "true" {
		return errors.New("the sandbox does not support use-regex-path-match")
	}
	return nil
}
