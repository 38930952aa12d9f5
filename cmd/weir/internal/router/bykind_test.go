package router

import (
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/ingress/served"
	"github.com/weir-dev/weir/rollout"
)

// TestRouterForIngress checks the choice between the two providers, also after a change of class in mid-release.
func TestRouterForIngress(t *testing.T) {
	object := func(name, class, token, manager string) *networkingv1.Ingress {
		return &networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{
			Name: name, Labels: map[string]string{v1alpha1.ManagedLabel: manager},
			Annotations: map[string]string{"kubernetes.io/ingress.class": class, v1alpha1.SeqAnnotation: token},
		}}
	}
	c := fake.NewClientBuilder().WithObjects(
		object("aws", "alb", "", ""), object("nginx", "nginx", "", ""), object("left", "nginx", "web=1", ""),
		object("joined", "alb", "", ""), object("weir-web-joined", "nginx", "1", "web"),
	).Build()
	k := ByKind{Ingresses: &ingress.Provider{Client: c, Checker: &served.Checker{}}, ALB: &alb.Provider{Client: c}}
	for name, want := range map[string]rollout.Routes{"aws": k.ALB, "left": k.ALB, "nginx": k.Ingresses, "joined": k.Ingresses, "missing": k.Ingresses} {
		got, err := k.routerFor(t.Context(), providers.Target{Owner: "web"}, v1alpha1.RouteReference{Kind: ingress.Kind, Name: name})
		if got != want || err != nil {
			t.Errorf("Ingress %s: got %T and %v, want %T", name, got, err, want)
		}
	}
}
