package istio

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
)

// AccessKinds returns the kinds that can deny requests, and that a waypoint attaches to a Service by name.
func AccessKinds() []schema.GroupVersionKind {
	const security, extensions = "security.istio.io", "extensions.istio.io"
	return []schema.GroupVersionKind{
		{Group: security, Version: "v1", Kind: "AuthorizationPolicy"},
		{Group: security, Version: "v1", Kind: "RequestAuthentication"},
		{Group: extensions, Version: "v1alpha1", Kind: "WasmPlugin"},
		{Group: extensions, Version: "v1alpha1", Kind: "TrafficExtension"},
	}
}

// CheckAccess returns a *providers.UnsupportedError if a policy protects service but not the Service named
// twin, which selects the same workload and need not exist. Other errors mean that a read has failed.
// A Service without a waypoint passes, because sidecars ignore policies that target Services.
func CheckAccess(ctx context.Context, reader client.Reader, service client.ObjectKey, twin string) error {
	limited, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	object, namespace, err := readService(limited, reader, service)
	if err == nil && !namesWaypoint(object, namespace) {
		return nil
	}
	if problem := findBypassed(ctx, reader, service, twin); problem == nil || err == nil {
		return problem
	}
	return err
}

// findBypassed is like CheckAccess, but assumes a waypoint.
func findBypassed(ctx context.Context, reader client.Reader, service client.ObjectKey, twin string) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var failure error
	for _, kind := range AccessKinds() {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
		err := reader.List(ctx, list, client.InNamespace(service.Namespace), client.UnsafeDisableDeepCopy)
		if err != nil && failure == nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
			failure = fmt.Errorf("cannot list the kind %s: %w", kind.GroupKind(), err)
		}
		var first *unstructured.Unstructured // By name, because a cache lists in random order.
		for i, policy := range list.Items {
			covers := func(p unstructured.Unstructured) bool {
				return protects(p, twin) && reflect.DeepEqual(withoutTargets(p), withoutTargets(policy))
			}
			if protects(policy, service.Name) && !slices.ContainsFunc(list.Items, covers) && (first == nil || policy.GetName() < first.GetName()) {
				first = &list.Items[i]
			}
		}
		if first == nil {
			continue
		}
		field, _ := targets(*first)
		remedy := fmt.Sprintf("add Service %q to spec.targetRefs", twin)
		if field == "targetRef" {
			remedy = "replace it with spec.targetRefs, and name both Services"
		}
		return &providers.UnsupportedError{
			Object: kind.Kind + "/" + first.GetName(), Field: "spec." + field,
			Problem: fmt.Sprintf("protects Service %q, but callers could bypass it through Weir's Service %q", service.Name, twin),
			Remedy:  remedy + "; you can do so before the Service exists",
		}
	}
	return failure
}

// targets returns the targets of a policy, and the field that has them.
func targets(policy unstructured.Unstructured) (field string, refs []any) {
	spec, _ := policy.Object["spec"].(map[string]any)
	if refs, _ = spec["targetRefs"].([]any); len(refs) > 0 {
		return "targetRefs", refs
	}
	return "targetRef", []any{spec["targetRef"]}
}

// protects reports whether a policy targets a Service and is enforced.
func protects(policy unstructured.Unstructured, service string) bool {
	_, refs := targets(policy)
	if !slices.ContainsFunc(refs, func(item any) bool {
		ref, _ := item.(map[string]any)
		group, _ := ref["group"].(string)
		return (group == "" || group == "core") && ref["kind"] == "Service" && ref["name"] == service
	}) {
		return false
	}
	dryRun, _ := strconv.ParseBool(policy.GetAnnotations()["istio.io/dry-run"])
	action, _, _ := unstructured.NestedString(policy.Object, "spec", "action")
	return policy.GetKind() != "AuthorizationPolicy" || !dryRun && action != "AUDIT"
}

// withoutTargets returns the part of a policy's spec that says what it does.
func withoutTargets(policy unstructured.Unstructured) map[string]any {
	spec, _ := policy.Object["spec"].(map[string]any)
	spec = maps.Clone(spec)
	maps.DeleteFunc(spec, func(field string, value any) bool {
		return field == "targetRef" || field == "targetRefs" || field == "action" && value == "ALLOW" // The default.
	})
	return spec
}
