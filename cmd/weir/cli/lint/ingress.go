package lint

import (
	"fmt"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ingress"
)

// ingressProblems says what keeps the Ingresses of a Rollout from being split.
func ingressProblems(r *v1alpha1.Rollout, objects []Object) []string {
	var texts []string
	refs := references(r)
	if at := slices.IndexFunc(refs, func(ref reference) bool { return ref.kind == ingress.Kind }); at >= 0 {
		for i := range r.Spec.Steps {
			if err := ingress.ValidateHeader(refs[at].name, &r.Spec.Steps[i].Extras); err != nil {
				texts = append(texts, fmt.Sprintf("spec.steps[%d]: %v", i, err))
			}
		}
	}
	for _, o := range objects {
		var user networkingv1.Ingress
		named := slices.ContainsFunc(refs, func(ref reference) bool { return ref.kind == o.GetKind() && ref.name == o.GetName() })
		if o.GetKind() != ingress.Kind || !named || !isBeside(r.Namespace, o.GetNamespace()) ||
			runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &user) != nil {
			continue
		}
		if err := ingress.Validate(&user); err != nil {
			texts = append(texts, err.Error())
		}
	}
	return texts
}
