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

// TestOneWrite checks that, with the policy, one write both changes the rules and returns their ownership.
func TestOneWrite(t *testing.T) {
	_, _, target := shop(t, newNamespace(t, sandbox))
	writes := 0
	c := interceptor.NewClient(weir(t, sandbox), interceptor.Funcs{
		Patch: func(ctx context.Context, inner client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			writes++
			return inner.Patch(ctx, o, p, opts...)
		},
	})
	p, token := split.New(c, c, gatewayapi.Part(c)), int64(1)
	framework.Eventually(t, timeout, "the policy to be applied", func(ctx context.Context) error {
		writes, token = 0, token+1
		if err := p.Raise(ctx, target, int32(500+token), token, nil); err != nil {
			return err
		}
		if writes != 1 {
			return errors.New("an increase takes more than one write")
		}
		return nil
	})
	writes = 0
	if err := p.Restore(t.Context(), target, token, nil); err != nil || writes != 1 {
		t.Errorf("a route is given back in %d writes, error %v", writes, err)
	}
}
