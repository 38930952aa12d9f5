package lint

import (
	"fmt"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
)

// ingressProblems returns the reasons why r's Ingresses cannot split traffic.
func ingressProblems(r *v1alpha1.Rollout, all catalog) []string {
	var texts []string
	stepsChecked := map[bool]bool{} // for an ALB, and for other controllers
	for _, ref := range references(r) {
		if ref.kind != ingress.Kind {
			continue
		}
		isALB, validate := all.isALB(r.Namespace, ref.name), ingress.ValidateHeader
		if isALB {
			validate = alb.ValidateStep
		}
		for i := range r.Spec.Steps {
			if err := validate(ref.name, &r.Spec.Steps[i].Extras); err != nil && !stepsChecked[isALB] {
				texts = append(texts, fmt.Sprintf("spec.steps[%d]: %v", i, err))
			}
		}
		if stepsChecked[isALB] = true; isALB {
			continue
		}
		texts = append(texts, problemsOf(all, ref.kind, r.Namespace, ref.name, func(user *networkingv1.Ingress) []string {
			if err := ingress.Validate(user); err != nil {
				return []string{err.Error()}
			}
			return nil
		})...)
	}
	return texts
}

// isALB reports whether the files have the named Ingress, and show it to be one of an AWS ALB.
func (c catalog) isALB(namespace, name string) bool {
	return len(problemsGiven(c, ingress.Kind, namespace, checked{name, "alb"}, func(user *networkingv1.Ingress) []string {
		class := alb.GuessClass(user)
		if controllers := problemsOf(c, "IngressClass", "", class.Name, func(found *networkingv1.IngressClass) []string {
			return []string{found.Spec.Controller}
		}); len(controllers) > 0 {
			class.Spec.Controller = controllers[0]
		}
		if alb.Serves(user, []networkingv1.IngressClass{class}) {
			return []string{class.Name}
		}
		return nil
	})) > 0
}
