package conformance

import (
	"context"
	"errors"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/split"
)

// TestOneWrite: with the policy there is no moment in which Weir manages the rules of a
// route, since the write that changes them returns them, too.
func TestOneWrite(t *testing.T) {
	_, _, target := shop(t, newNamespace(t, sandbox))
	writes := 0
	c := interceptor.NewClient(weir(t, sandbox), interceptor.Funcs{
		Patch: func(ctx context.Context, inner client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			writes++
			return inner.Patch(ctx, o, p, opts...)
		},
	})
	p, stamp := split.New(c, c, gatewayapi.Part(c)), int64(1)
	framework.Eventually(t, patience, "the policy to be in force", func(ctx context.Context) error {
		writes, stamp = 0, stamp+1
		if err := p.Raise(ctx, target, int32(500+stamp), stamp, nil); err != nil {
			return err
		}
		if writes != 1 {
			return errors.New("a raise takes more than one write")
		}
		return nil
	})
	writes = 0
	if err := p.Restore(t.Context(), target, stamp, nil); err != nil || writes != 1 {
		t.Errorf("a route is given back in %d writes, error %v", writes, err)
	}
}
