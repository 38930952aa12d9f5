package istio

import (
	"context"
	"fmt"
	"maps"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/policy"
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
// copyName, which selects the same workload and need not exist. Other errors mean that a read has failed.
// A Service without a waypoint passes, because sidecars ignore policies that target Services.
func CheckAccess(ctx context.Context, reader client.Reader, service client.ObjectKey, copyName string) error {
	limited, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	object, namespace, err := readService(limited, reader, service)
	if err == nil && !namesWaypoint(object, namespace) {
		return nil
	}
	if problem := findBypassed(ctx, reader, service, copyName); problem == nil || err == nil {
		return problem
	}
	return err
}

// findBypassed is like CheckAccess, but assumes a waypoint.
func findBypassed(ctx context.Context, reader client.Reader, service client.ObjectKey, copyName string) error {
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
		first, field := enforced(list.Items, service.Name, copyName).Lost(service.Namespace, service.Name, copyName)
		if first == nil {
			continue
		}
		remedy := fmt.Sprintf("add Service %q to spec.targetRefs", copyName)
		if field == "spec.targetRef" {
			remedy = "replace it with spec.targetRefs, and name both Services"
		}
		return &providers.UnsupportedError{
			Object: kind.Kind + "/" + first.GetName(), Field: field,
			Problem: fmt.Sprintf("protects Service %q, but callers could bypass it through Weir's Service %q", service.Name, copyName),
			Remedy:  remedy + "; you can do so before the Service exists",
		}
	}
	return failure
}

// enforced parses the policies that can deny a request to one of the named Services.
func enforced(objects []unstructured.Unstructured, services ...string) policy.List {
	var list policy.List
	for _, object := range objects {
		spec, _ := object.Object["spec"].(map[string]any)
		if !policy.HasTargetNamed(spec, services...) {
			continue
		}
		dryRun, _ := strconv.ParseBool(object.GetAnnotations()["istio.io/dry-run"])
		if object.GetKind() == "AuthorizationPolicy" && (dryRun || spec["action"] == "AUDIT") {
			continue
		}
		if spec["action"] == "ALLOW" { // An explicit default must not make two policies differ.
			object.Object, spec = maps.Clone(object.Object), maps.Clone(spec)
			delete(spec, "action")
			object.Object["spec"] = spec
		}
		list.Items = append(list.Items, policy.Parse(&object))
	}
	return list
}
