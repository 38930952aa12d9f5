package split

import (
	"context"
	"errors"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/providers"
)

func newLedger(t *testing.T) *cluster {
	t.Helper()
	return newCluster(t, simpleRoute("HTTPRoute", "ledger-http", "ledger"), simpleRoute("GRPCRoute", "ledger-grpc", "ledger"))
}

func expectWeight(t *testing.T, p *Splitter, target providers.Target, live bool, want int32) {
	t.Helper()
	if seen, err := p.Observe(t.Context(), target, live); err != nil || seen.Weight != want {
		t.Fatalf("got weight %d and error %v, want weight %d", seen.Weight, err, want)
	}
}

// TestSharedReads checks that a route is read once until it is written, and that a stale read gets past no
// fencing token.
func TestSharedReads(t *testing.T) {
	c, target, reads := newLedger(t), ledger(), 0
	target.Reads = providers.Reads{}
	p := newSplitter(c, interceptor.NewClient(c, interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			reads++
			return c.Get(ctx, key, o)
		},
	}))
	expectWeight(t, p, target, true, 0)
	if err := p.Raise(t.Context(), target, 2500, 1, nil); err != nil || reads != 2 {
		t.Fatalf("got error %v and %d reads of two routes", err, reads)
	}
	expectWeight(t, p, target, true, 2500)

	if err := p.Lower(t.Context(), ledger(), 0, 3); err != nil {
		t.Fatal(err)
	}
	if err := p.Raise(t.Context(), target, 5000, 2, nil); !errors.Is(err, providers.ErrFenced) {
		t.Errorf("an increase after a newer decrease: got error %v", err)
	}
}

// TestCachedReadsShowWrites checks that the last write replaces a cached route only while that is older.
func TestCachedReadsShowWrites(t *testing.T) {
	c, cache := newLedger(t), newLedger(t)
	p := newSplitter(interceptor.NewClient(c, interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			return cache.Get(ctx, key, o)
		},
	}), c)
	if err := p.Raise(t.Context(), ledger(), 2500, 1, nil); err != nil {
		t.Fatal(err)
	}
	expectWeight(t, p, ledger(), false, 2500)

	if err := newSplitter(c, c).Raise(t.Context(), ledger(), 5000, 2, nil); err != nil {
		t.Fatal(err)
	}
	cache = c
	expectWeight(t, p, ledger(), false, 5000)
}
