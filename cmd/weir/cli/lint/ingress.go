package lint

import (
	"context"
	"fmt"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
)

// ingressRouter returns the provider for the named Ingress. It guesses a class that the files lack.
func (f *reader) ingressRouter(ctx context.Context, name string) providers.Router {
	if user := new(networkingv1.Ingress); f.Get(ctx, f.key(name), user) == nil {
		class := alb.GuessClass(user)
		_ = f.Get(ctx, client.ObjectKey{Name: class.Name}, &class) // On error, the guess remains.
		if classes := []networkingv1.IngressClass{class}; alb.Serves(user, classes) {
			return &alb.Provider{Client: discovery.WithIngressClasses(f, classes), Live: f}
		}
	}
	anyClass := discovery.AssumedChecker{KnowsClass: func(string) bool { return true }, Controller: ingress.NGINX}
	return &ingress.Provider{Client: f, Live: f, Checker: anyClass}
}

// headerFindings checks the steps for an Ingress that the files lack. Neither provider would accept these headers.
func (f *reader) headerFindings(name string) (findings []Finding) {
	for i := range f.rollout.Spec.Steps {
		if err := ingress.ValidateHeader(name, &f.rollout.Spec.Steps[i].Extras); err != nil {
			findings = append(findings, f.finding(routeRefsField, fmt.Sprintf("spec.steps[%d]: %v", i, err)))
		}
	}
	return findings
}
