package lint

import (
	"fmt"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ingress"
)

// ingressProblems returns the reasons why r's Ingresses cannot split traffic.
func ingressProblems(r *v1alpha1.Rollout, all catalog) []string {
	var texts []string
	refs := references(r)
	if at := slices.IndexFunc(refs, func(ref reference) bool { return ref.kind == ingress.Kind }); at >= 0 {
		for i := range r.Spec.Steps {
			if err := ingress.ValidateHeader(refs[at].name, &r.Spec.Steps[i].Extras); err != nil {
				texts = append(texts, fmt.Sprintf("spec.steps[%d]: %v", i, err))
			}
		}
	}
	for _, ref := range refs {
		if ref.kind != ingress.Kind {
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
