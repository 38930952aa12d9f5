package round

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// owner returns a Pod to use as an owner. Any kind with a status would do.
func owner(uid, version string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: types.UID(uid), ResourceVersion: version}}
}

func TestNewest(t *testing.T) {
	cases := map[string]struct {
		reason          string
		written, cached *corev1.Pod
		want            string
		remembersAfter  bool
	}{
		"Nothing":  {"what was not written is what the cache has", nil, owner("a", "7"), "7", false},
		"Behind":   {"the written version wins until the cache catches up", owner("a", "10"), owner("a", "9"), "10", true},
		"CaughtUp": {"after that, it is what the cache has", owner("a", "10"), owner("a", "10"), "10", false},
		"Ahead":    {"others write too", owner("a", "10"), owner("a", "11"), "11", false},
		"Other":    {"an owner of the same name is another one", owner("a", "10"), owner("b", "9"), "9", false},
		"NoNumber": {"the cache wins if the versions cannot be compared", owner("a", "10"), owner("a", "x"), "x", false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var o Owners[*corev1.Pod]
			if tc.written != nil {
				o.keep(tc.written)
			}
			if got := o.newest(tc.cached).ResourceVersion; got != tc.want {
				t.Errorf("%s: got version %s, want %s", tc.reason, got, tc.want)
			}
			if got := len(o.written) > 0; got != tc.remembersAfter {
				t.Errorf("%s: it is remembered: %t, want %t", tc.reason, got, tc.remembersAfter)
			}
		})
	}
}

// TestOwners checks that Read returns a write before the cache has it.
func TestOwners(t *testing.T) {
	build := func() client.Client {
		return fake.NewClientBuilder().WithScheme(clientgoscheme.Scheme).WithObjects(owner("a", "1")).WithStatusSubresource(&corev1.Pod{}).Build()
	}
	var o Owners[*corev1.Pod]
	live, cache, name := build(), build(), types.NamespacedName{Namespace: "shop", Name: "web"}
	read := func() *corev1.Pod {
		t.Helper()
		got, err := o.Read(t.Context(), cache, live, name, &corev1.Pod{})
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	recorded := read().DeepCopy()
	recorded.Status.Message = "recorded"
	if err := o.Record(t.Context(), live, recorded); err != nil {
		t.Fatal(err)
	}
	if got := read().Status.Message; got != "recorded" {
		t.Errorf("after the status update the status is %q", got)
	}
	finalized, err := o.SetFinalizer(t.Context(), live, read(), controllerutil.AddFinalizer, "weir.dev/test")
	if err != nil || len(finalized.Finalizers) != 1 || len(read().Finalizers) != 1 {
		t.Errorf("the finalizers are %v, and read again %v: %v", finalized.Finalizers, read().Finalizers, err)
	}
	if same, err := o.SetFinalizer(t.Context(), live, finalized, controllerutil.AddFinalizer, "weir.dev/test"); err != nil || same != finalized {
		t.Errorf("a finalizer that is there is written again: %v", err)
	}
	if err := o.Record(t.Context(), live, recorded); err == nil {
		t.Error("a status update on an outdated owner is written")
	}
	o.Forget(name)
	if _, err := o.Read(t.Context(), nil, live, types.NamespacedName{Namespace: "shop", Name: "gone"}, &corev1.Pod{}); !errors.Is(err, ErrGone) {
		t.Errorf("for a missing owner, got error %v", err)
	}
}
