package dashboard

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestList checks that releases that need attention come first, and that stable releases are hidden by default.
func TestList(t *testing.T) {
	bad := rolloutIn("cart", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted)
	bad.Status.Conditions[0].Message = "<script>alert(1)</script>"
	ring := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}
	ring.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonBlocked}}
	v := visit(t, bad, waiting("pay"), rolloutIn("search", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing), ring,
		rolloutIn("web", v1alpha1.ReasonStable, v1alpha1.StageIdle))
	inOrder(t, v.reads("/"), "(2) Weir prod-eu", "namespace shop", "alice", "2 of 5 need a person.", "Need a person", "shop/orders", "cannot release: Blocked",
		"shop/pay", "waits for approval sre-leads, 0 of 1", "web 1.4.2 to 1.5.0", "Approve sre-leads",
		"Rolled back", "shop/cart", "has rolled back release 7", "Under way", "shop/search", "Show 1 that is stable")
	inOrder(t, v.reads("/?stable=show"), "shop/search", "Stable", "shop/web", "Hide stable releases")
	if found := v.reads("/?filter=we"); !strings.Contains(found, "shop/web") || strings.Contains(found, "shop/pay") {
		t.Errorf("the filter finds\n%s", found)
	}
	if text := v.reads("/rollouts/shop/cart"); strings.Contains(text, "<script>alert") || !strings.Contains(text, "&lt;script&gt;alert") {
		t.Errorf("a message is not shown as text:\n%s", text)
	}
	inOrder(t, visit(t).reads("/"), "No releases to show.", "kind: Rollout", "start the page with")
}

// TestThousand checks that the list stays short with thousands of releases.
func TestThousand(t *testing.T) {
	var objects []client.Object
	for i := range 1000 {
		objects = append(objects, waiting(fmt.Sprintf("pay-%04d", i)), rolloutIn(fmt.Sprintf("web-%04d", i), v1alpha1.ReasonStable, v1alpha1.StageIdle))
	}
	text := visit(t, objects...).reads("/")
	inOrder(t, text, "1000 of 2000 need a person.", "pay-0000", "pay-0099", "900 more", "Show 1000 that are stable")
	if strings.Contains(text, "pay-0100") || len(text) > 100_000 {
		t.Errorf("the page has %d bytes", len(text))
	}
}
