package ingress

import (
	"context"
	"errors"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// TestDryRun checks that admission policies see the same annotations in the dry run as in the real write.
func TestDryRun(t *testing.T) {
	const key, rule = nginx + "service-upstream", "each Ingress needs service-upstream"
	p, target := setUp(t)
	target.Starting = true
	api, _ := p.Client.(client.WithWatch)
	p.Client = interceptor.NewClient(api, interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			if obj.GetAnnotations()[key] != "true" {
				return apierrors.NewForbidden(networkingv1.Resource("ingresses"), obj.GetName(), errors.New(rule))
			}
			return c.Create(ctx, obj, opts...)
		},
	})
	if _, err := p.Observe(t.Context(), target, true); err == nil || !strings.Contains(err.Error(), rule) {
		t.Errorf("got %v, want the refusal", err)
	}
	user := get(t, p, "front")
	user.Annotations[key] = "true"
	must(t, p.Client.Update(t.Context(), user))
	_, err := p.Observe(t.Context(), target, true)
	must(t, err)
}
