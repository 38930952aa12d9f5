package conformance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

const (
	// timeout bounds every wait for the API server or for another writer.
	timeout      = 30 * time.Second
	pollInterval = 20 * time.Millisecond
)

// shopRules returns the rules that most tests use: two for the workload, and one for another workload
// between them. A kind with one rule per object uses only the first.
func shopRules() []Rule {
	return []Rule{
		{Name: "web", Backends: []Backend{{Service: "web", Weight: 1}}},
		{Name: "pay", Backends: []Backend{{Service: "pay", Weight: 1}}},
		{Name: "web-too", Backends: []Backend{{Service: "web", Weight: 1}}},
	}
}

// fixture is a namespace with routes and a recorder of all their versions.
type fixture struct {
	Harness
	kind      string
	namespace string
	provider  providers.Router
	recorder  *recorder
}

func newFixture(t *testing.T, h Harness, kind string) *fixture {
	t.Helper()
	f := &fixture{Harness: h, kind: kind, namespace: h.Namespace(t), provider: h.New(h.Weir)}
	f.recorder = newRecorder(t, f)
	return f
}

// route returns the manifest of a route of the fixture's kind.
func (f *fixture) route(name string, rules ...Rule) *unstructured.Unstructured {
	if f.Capabilities.OneRule && len(rules) > 1 {
		rules = rules[:1]
	}
	return f.Dialect.Manifest(Route{Kind: f.kind, Namespace: f.namespace, Name: name, Rules: rules})
}

// create creates the object as the user and returns the stored version.
func (f *fixture) create(t *testing.T, manifest *unstructured.Unstructured) *unstructured.Unstructured {
	t.Helper()
	stored := manifest.DeepCopy()
	if err := f.User.Create(t.Context(), stored); err != nil {
		t.Fatalf("cannot create %s: %v", manifest.GetName(), err)
	}
	if f.Capabilities.Reported {
		f.accept(t, stored)
	}
	f.recorder.caughtUp(t, stored) // A short test would be over before its watch had begun.
	return stored
}

// begin creates a route with shopRules, and tells the recorder that they are the user's.
func (f *fixture) begin(t *testing.T, name string) *unstructured.Unstructured {
	t.Helper()
	stored := f.create(t, f.route(name, shopRules()...))
	f.recorder.base(stored)
	return stored
}

// accept marks the object's current generation as accepted.
func (f *fixture) accept(t *testing.T, object *unstructured.Unstructured) {
	t.Helper()
	f.Dialect.Accept(object)
	if err := f.User.Status().Update(t.Context(), object); err != nil {
		t.Fatalf("cannot write the status of %s: %v", object.GetName(), err)
	}
}

// get reads a route from the API server.
func (f *fixture) get(t *testing.T, name string) *unstructured.Unstructured {
	t.Helper()
	u := f.route(name)
	if err := f.User.Get(t.Context(), client.ObjectKeyFromObject(u), u); err != nil {
		t.Fatalf("cannot read %s: %v", name, err)
	}
	if f.Capabilities.Beside {
		f.noteCompanions(t, u)
	}
	return u
}

// target returns the target of the workload "web".
func (f *fixture) target(routes ...string) providers.Target { return f.targetOf("web", routes...) }

// targetOf returns the target of a workload that has one Service of the same name.
func (f *fixture) targetOf(workload string, routes ...string) providers.Target {
	t := providers.Target{
		Namespace: f.namespace, Owner: workload,
		Pairs: []providers.Pair{{Stable: workload, Canary: workload + "-canary"}},
	}
	for _, name := range routes {
		t.Routes = append(t.Routes, v1alpha1.RouteReference{Kind: f.kind, Name: f.route(name).GetName()})
	}
	return t
}

func (f *fixture) increase(t *testing.T, target providers.Target, weight int32, token int64) {
	t.Helper()
	if err := f.provider.Raise(t.Context(), target, weight, token, nil); err != nil {
		t.Fatalf("cannot increase to %d: %v", weight, err)
	}
}

func (f *fixture) decrease(t *testing.T, target providers.Target, weight int32, token int64) {
	t.Helper()
	if err := f.provider.Lower(t.Context(), target, weight, token); err != nil {
		t.Fatalf("cannot decrease to %d: %v", weight, err)
	}
}

func (f *fixture) restore(t *testing.T, target providers.Target, token int64) {
	t.Helper()
	if err := f.provider.Restore(t.Context(), target, token, nil); err != nil {
		t.Fatalf("cannot restore: %v", err)
	}
}

func (f *fixture) observe(t *testing.T, target providers.Target) providers.Observation {
	t.Helper()
	o, err := f.provider.Observe(t.Context(), target, true)
	if err != nil {
		t.Fatalf("cannot observe: %v", err)
	}
	return o
}

// mustCarry checks that all of the target's rules have the given weight and token.
func (f *fixture) mustCarry(t *testing.T, target providers.Target, weight int32, token int64) {
	t.Helper()
	o := f.observe(t, target)
	got := []any{o.Split, o.LowestWeight, o.Weight, o.Stamp, o.HighestStamp}
	want := []any{true, weight, weight, token, token}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("split, lowest and highest weight, lowest and highest token (-want +got):\n%s", diff)
	}
}

// mustBe checks that two objects agree in all fields that users write.
func mustBe(t *testing.T, want, got *unstructured.Unstructured) {
	t.Helper()
	if diff := cmp.Diff(written(want), written(got)); diff != "" {
		t.Fatalf("%s is not as the user wrote it (-want +got):\n%s", want.GetName(), diff)
	}
}

// wantNoWrite reports an error if the route has a newer version than before.
func (f *fixture) wantNoWrite(t *testing.T, before *unstructured.Unstructured, call string) {
	t.Helper()
	if after := f.get(t, before.GetName()); number(after) != number(before) {
		t.Errorf("%s wrote version %d", call, number(after))
	}
}

// wantSame reports any difference between a and b under a heading.
func wantSame(t *testing.T, heading string, a, b any) {
	t.Helper()
	if diff := cmp.Diff(a, b); diff != "" {
		t.Errorf("%s:\n%s", heading, diff)
	}
}

// must ends the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// written returns the fields of u that users write.
func written(u *unstructured.Unstructured) map[string]any {
	annotations := u.GetAnnotations()
	delete(annotations, lastApplied)
	return map[string]any{"spec": u.Object["spec"], "labels": u.GetLabels(), "annotations": nilIfEmpty(annotations), companionField: u.Object[companionField]}
}

// routing returns the fields of u that a data plane may read.
func routing(u *unstructured.Unstructured) []any {
	annotations := u.GetAnnotations()
	maps.DeleteFunc(annotations, func(key, _ string) bool {
		return key == lastApplied || strings.HasPrefix(key, v1alpha1.GroupVersion.Group+"/")
	})
	return []any{u.Object["spec"], nilIfEmpty(annotations)}
}

// nilIfEmpty lets empty and nil maps compare equal.
func nilIfEmpty(m map[string]string) map[string]string {
	if len(m) == 0 {
		return nil
	}
	return m
}

// eventually polls until ask returns nil, and fails the test on timeout.
func eventually(t *testing.T, what string, ask func(context.Context) error) {
	t.Helper()
	var last error
	err := wait.PollUntilContextTimeout(t.Context(), pollInterval, timeout, true, func(ctx context.Context) (bool, error) {
		last = ask(ctx)
		return last == nil, nil
	})
	if err != nil {
		t.Fatalf("%s: not within %s: %v", what, timeout, last)
	}
}

// overtaken returns a client that calls by before its first write.
func overtaken(c client.WithWatch, by func()) client.Client {
	var once sync.Once
	return aroundWrites(c, func(write func() error) error {
		once.Do(by)
		return write()
	})
}

// errCrash simulates the end of the provider's process.
var errCrash = errors.New("the process ended")

// crashing returns a client that fails with errCrash once it has completed a write, and its write count.
func crashing(c client.WithWatch) (client.Client, *int) {
	var lock sync.Mutex
	writes := 0
	count := func(write func() error) error {
		lock.Lock()
		defer lock.Unlock()
		if writes > 0 {
			return errCrash
		}
		if err := write(); err != nil {
			return err
		}
		writes++
		return fmt.Errorf("after a write: %w", errCrash)
	}
	return aroundWrites(c, count), &writes
}

// aroundWrites returns a client that passes each write to around.
func aroundWrites(c client.WithWatch, around func(write func() error) error) client.Client {
	return interceptor.NewClient(c, interceptor.Funcs{
		Create: func(ctx context.Context, inner client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			return around(func() error { return inner.Create(ctx, o, opts...) })
		},
		Patch: func(ctx context.Context, inner client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			return around(func() error { return inner.Patch(ctx, o, p, opts...) })
		},
		Delete: func(ctx context.Context, inner client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			return around(func() error { return inner.Delete(ctx, o, opts...) })
		},
	})
}
