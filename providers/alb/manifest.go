package alb

import (
	"cmp"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// GuessClass returns the IngressClass that an Ingress suggests, for callers that cannot read the real one.
// It has no controller unless the Ingress looks like one of an ALB.
func GuessClass(ingress *networkingv1.Ingress) networkingv1.IngressClass {
	var class networkingv1.IngressClass
	class.Name = cmp.Or(ingress.Annotations[classAnnotation], ptr.Deref(ingress.Spec.IngressClassName, ""))
	actions, _ := backends(ingress)
	isALB := len(actions) > 0 || strings.HasPrefix(class.Name+"-", usualClass+"-")
	for key := range ingress.Annotations {
		isALB = isALB || class.Name == "" && strings.HasPrefix(key, awsPrefix)
	}
	if isALB {
		class.Spec.Controller = controller
	}
	return class
}

// Services returns the user's Services that an Ingress leads to, directly or through actions.
func Services(ingress *networkingv1.Ingress) []string {
	return newRoute(ingress, providers.Target{}).services()
}

// ValidateStep returns an error if a step needs more than the weights of the named Ingress.
//
// Deprecated: [Provider.Observe] makes this check and all others.
func ValidateStep(ingress string, step *v1alpha1.Extras) error {
	r := &route{Ingress: &networkingv1.Ingress{}}
	r.Name = ingress
	return r.stepProblem(providers.Target{Extras: step})
}
