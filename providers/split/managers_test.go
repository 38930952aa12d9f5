package split

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/providers/ownership"
)

// TestApplyWithoutForce checks that an unforced server-side apply, as Helm uses, succeeds after every call.
func TestApplyWithoutForce(t *testing.T) {
	api := fake.NewClientBuilder().WithReturnManagedFields().Build()
	manifest := simpleRoute("HTTPRoute", "ledger-http", "ledger")
	manifest.SetResourceVersion("")
	apply := func(when string) {
		t.Helper()
		err := api.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(manifest.DeepCopy()), client.FieldOwner("helm"))
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
	apply("before Weir came")
	p, target := newSplitter(api, api), ledger()
	target.Routes = target.Routes[:1]
	token := int64(0)
	calls := []struct {
		name string
		call func() error
	}{
		{"Raise", func() error { return p.Raise(t.Context(), target, 2500, token, nil) }},
		{"Lower", func() error { return p.Lower(t.Context(), target, 100, token) }},
		{"Restore", func() error { return p.Restore(t.Context(), target, token, nil) }},
	}
	for _, c := range calls {
		token++
		if err := p.Raise(t.Context(), target, 1000, token, nil); err != nil { // The apply undid the split.
			t.Fatal(err)
		}
		if err := c.call(); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		live := object(plain("HTTPRoute"))
		if err := api.Get(t.Context(), client.ObjectKeyFromObject(manifest), live); err != nil {
			t.Fatal(err)
		}
		if ownership.Taken(live) {
			t.Errorf("%s: Weir owns fields of users: %v", c.name, live.GetManagedFields())
		}
		apply("after " + c.name)
	}
}

// TestCrashBetweenWrites checks that a retry after a crash returns field ownership, even though the
// weights are already correct.
func TestCrashBetweenWrites(t *testing.T) {
	api := fake.NewClientBuilder().WithReturnManagedFields().Build()
	manifest := simpleRoute("HTTPRoute", "ledger-http", "ledger")
	manifest.SetResourceVersion("")
	apply := func() error {
		return api.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(manifest.DeepCopy()), client.FieldOwner("helm"))
	}
	if err := apply(); err != nil {
		t.Fatal(err)
	}
	ended, writes := errors.New("the process ended"), 0
	dying := interceptor.NewClient(api, interceptor.Funcs{
		Patch: func(ctx context.Context, inner client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			if writes++; writes > 1 {
				return ended
			}
			return inner.Patch(ctx, o, p, opts...)
		},
	})
	target := ledger()
	target.Routes = target.Routes[:1]
	if err := newSplitter(dying, dying).Raise(t.Context(), target, 500, 1, nil); !errors.Is(err, ended) {
		t.Fatalf("error is %v, want %v", err, ended)
	}
	if err := apply(); err == nil {
		t.Fatal("the rules were returned by a process that had ended")
	}
	if err := newSplitter(api, api).Raise(t.Context(), target, 500, 1, nil); err != nil {
		t.Fatal(err)
	}
	if err := apply(); err != nil {
		t.Error(err)
	}
}

// TestAfterStart checks that Lower works while a starting API server rejects writes that match a policy.
func TestAfterStart(t *testing.T) {
	api := fake.NewClientBuilder().WithReturnManagedFields().Build()
	manifest := simpleRoute("HTTPRoute", "ledger-http", "ledger")
	manifest.SetResourceVersion("")
	if err := api.Create(t.Context(), manifest); err != nil {
		t.Fatal(err)
	}
	starting := interceptor.NewClient(api, interceptor.Funcs{
		Patch: func(ctx context.Context, inner client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			options := &client.PatchOptions{}
			if options.ApplyOptions(opts); options.FieldManager != ownership.Direct {
				return apierrors.NewServiceUnavailable("Resource kind HTTPRoute not found")
			}
			return inner.Patch(ctx, o, p, opts...)
		},
	})
	target := ledger()
	target.Routes = target.Routes[:1]
	if err := newSplitter(api, api).Raise(t.Context(), target, 500, 1, nil); err != nil {
		t.Fatal(err)
	}
	p := newSplitter(starting, starting)
	if err := p.Lower(t.Context(), target, 0, 2); err != nil {
		t.Fatal(err)
	}
	if o, err := p.Observe(t.Context(), target, true); err != nil || o.Weight != 0 {
		t.Errorf("the canary has %d, error %v", o.Weight, err)
	}
}
