package conformance

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/conformance"
)

// splitALB creates an Ingress with the action "web", splits it at 5%, and returns its manifest.
func splitALB(t *testing.T, h conformance.Harness) (*unstructured.Unstructured, providers.Target) {
	t.Helper()
	target := providers.Target{
		Namespace: h.Namespace(t), Owner: "web",
		Routes: []v1alpha1.RouteReference{{Kind: "Ingress", Name: "shop"}}, Pairs: []providers.Pair{{Stable: "web", Canary: "web-canary"}},
	}
	manifest := h.Dialect.Manifest(conformance.Route{
		Namespace: target.Namespace, Name: "shop", Rules: []conformance.Rule{{Name: "web", Backends: []conformance.Backend{{Service: "web", Weight: 1}}}},
	})
	framework.Must(t, h.User.Create(t.Context(), manifest.DeepCopy()))
	framework.Must(t, h.New(h.Weir).Raise(t.Context(), target, 500, 1, nil))
	return manifest, target
}

// TestALBEdits checks that a commit to a split action neither removes the canary nor gets lost.
func TestALBEdits(t *testing.T) {
	const before = "[{web 95 80} {web-canary 5 80}]"
	for name, tc := range map[string]struct{ old, edited, admitted, lowered string }{
		"Port":           {"80", "81", before, "[{web 99 81} {web-canary 1 81}]"},
		"AnotherService": {`"web"`, `"pay"`, "[{pay 1 80}]", "[{pay 1 80}]"},
		"Invalid":        {"]", "", before, "[{web 99 80} {web-canary 1 80}]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := albHarness(t, sandbox)
			manifest, target := splitALB(t, h)
			annotate(manifest, albActions+"web", strings.Replace(manifest.GetAnnotations()[albActions+"web"], tc.old, tc.edited, 1))
			live := manifest.DeepCopy()
			check := func(t *testing.T, want string) {
				t.Helper()
				framework.Must(t, h.User.Get(t.Context(), client.ObjectKeyFromObject(live), live))
				if got := fmt.Sprint(h.Dialect.Rules(live)[0].Backends); got != want {
					t.Errorf("the target groups are %s, want %s", got, want)
				}
			}
			t.Run("UnderGitOps", func(t *testing.T) {
				tools := conformance.StartGitOps(t, h.User, manifest)
				tools.Round(t)
				check(t, tc.admitted)
				retry(t, func(ctx context.Context) error { return h.New(h.Weir).Lower(ctx, target, 100, 2) })
				tools.Round(t)
				check(t, tc.lowered)
			})
			framework.Must(t, h.New(h.Weir).Restore(t.Context(), target, 3, nil))
			check(t, fmt.Sprint(h.Dialect.Rules(manifest)[0].Backends))
			annotate(live, "kubectl.kubernetes.io/last-applied-configuration", "")
			if diff := cmp.Diff(manifest.GetAnnotations(), live.GetAnnotations()); diff != "" {
				t.Errorf("after the release (-Git +live):\n%s", diff)
			}
		})
	}
}

// TestALBRights checks that Weir can change nothing but actions and its own marks.
func TestALBRights(t *testing.T) {
	h := albHarness(t, sandbox)
	live, _ := splitALB(t, h)
	framework.Must(t, h.User.Get(t.Context(), client.ObjectKeyFromObject(live), live))
	type object = unstructured.Unstructured
	for name, change := range map[string]func(*object){
		"the spec": func(u *object) {
			u.Object["spec"].(map[string]any)["rules"].([]any)[0].(map[string]any)["host"] = "other"
		},
		"a new setting":    func(u *object) { annotate(u, "alb.ingress.kubernetes.io/auth-type", "none") },
		"another class":    func(u *object) { annotate(u, "kubernetes.io/ingress.class", "nginx") },
		"no class":         func(u *object) { annotate(u, "kubernetes.io/ingress.class", "") },
		"a new action":     func(u *object) { annotate(u, albActions+"other", "{}") },
		"a deleted action": func(u *object) { annotate(u, albActions+"web", "") },
		"a label":          func(u *object) { u.SetLabels(map[string]string{v1alpha1.ManagedLabel: "web"}) },
		"a finalizer":      func(u *object) { u.SetFinalizers([]string{"weir.dev/keep"}) },
		"an owner": func(u *object) {
			u.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "web", UID: "1"}})
		},
	} {
		changed := live.DeepCopy()
		change(changed)
		// An admission plugin may refuse the owner before the policy does.
		err := h.Weir.Patch(t.Context(), changed, client.MergeFrom(live), client.DryRunAll)
		if text := fmt.Sprint(err); !strings.Contains(text, "Weir may only") && !strings.Contains(text, "cannot set an ownerRef") {
			t.Errorf("%s: got %v, want a denial", name, err)
		}
	}
}
