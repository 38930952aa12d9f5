package split

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/providers/ownership"
)

func TestForeignWriter(t *testing.T) {
	rules := []metav1.ManagedFieldsEntry{
		{Manager: "gateway", Subresource: "status", FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:status":{}}`)},
		{Manager: ownership.Controller, FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:metadata":{"f:annotations":{}}}`)},
		{Manager: "kustomize-controller", FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:hostnames":{},"f:rules":{}}}`)},
	}
	target := ledger()
	target.Routes = target.Routes[:1]
	_, versions := run(t, simpleRoute("HTTPRoute", "ledger-http", "ledger"), target, increasing(500, 1))
	kept := last(versions)
	kept.SetManagedFields(rules)
	undone := kept.DeepCopy()
	undone.Object["spec"] = simpleRoute("HTTPRoute", "ledger-http", "ledger").Object["spec"]
	cases := map[string]struct {
		reason string
		object *unstructured.Unstructured
		want   string
	}{
		"Undone": {"the annotation asks for a split that the rules do not carry", undone, "kustomize-controller"},
		"Kept":   {"whoever wrote the rules, they carry the split", kept, ""},
		"Never":  {"nobody undid what was never asked for", simpleRoute("HTTPRoute", "ledger-http", "ledger"), ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got, _ := newRoute(plain("HTTPRoute"), tc.object, target.Routes[0], target).foreignWriter(); got != tc.want {
				t.Errorf("\n%s\ngot %q, want %q", tc.reason, got, tc.want)
			}
		})
	}
}

func TestForeignWriteTime(t *testing.T) {
	target := ledger()
	target.Routes = target.Routes[:1]
	written := metav1.NewTime(time.Unix(1000, 0))

	for name, tc := range map[string]struct{ created, want time.Time }{
		"Applied":   {created: written.Add(-time.Hour), want: written.Time},
		"Recreated": {created: written.Time},
	} {
		t.Run(name, func(t *testing.T) {
			object := simpleRoute("HTTPRoute", "ledger-http", "ledger")
			object.SetCreationTimestamp(metav1.NewTime(tc.created))
			object.SetManagedFields([]metav1.ManagedFieldsEntry{
				{Manager: "kubectl", Time: &written, FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:rules":{}}}`)},
			})

			if _, got := newRoute(plain("HTTPRoute"), object, target.Routes[0], target).foreignWriter(); !got.Equal(tc.want) {
				t.Errorf("the split was undone at %s, want %s", got, tc.want)
			}
		})
	}
}
