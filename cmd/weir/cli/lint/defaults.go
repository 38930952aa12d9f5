package lint

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/providers/alb"
)

// decode stores an object with what a cluster would add to it, as far as checks depend on that. It reports
// whether the object can be checked.
func (f *reader) decode(ctx context.Context, o *Object, namespace string, into client.Object) bool {
	if o.Decode(into) != nil {
		return false
	}
	into.SetNamespace(namespace)
	switch object := into.(type) {
	case *corev1.Namespace:
		metav1.SetMetaDataLabel(&object.ObjectMeta, corev1.LabelMetadataName, object.Name)
	case *networkingv1.Ingress:
		f.setDefaultClass(ctx, object)
	case *unstructured.Unstructured:
		switch o.GroupKind {
		case gatewayKind("GatewayClass"):
			return object.Object["status"] != nil // Otherwise it would seem to declare no features.
		case gatewayKind("HTTPRoute"):
			setDefaultPaths(object)
			f.setParents(ctx, object)
		case gatewayKind("GRPCRoute"):
			f.setParents(ctx, object)
		}
	}
	return true
}

func gatewayKind(kind string) schema.GroupKind {
	return schema.GroupKind{Group: gatewayv1.GroupName, Kind: kind}
}

// setDefaultClass gives an Ingress without a class the default one. If the files have none, the cluster may.
func (f *reader) setDefaultClass(ctx context.Context, ingress *networkingv1.Ingress) {
	guess, name := alb.GuessClass(ingress), "default"
	if guess.Name != "" {
		return
	}
	if guess.Spec.Controller != "" {
		name = "alb"
	}
	var classes networkingv1.IngressClassList
	_ = f.List(ctx, &classes) // The error only says that there may be more.
	for _, class := range classes.Items {
		if class.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" {
			name = class.Name
		}
	}
	ingress.Spec.IngressClassName = &name
}

// setDefaultPaths completes the paths of an HTTPRoute, by which its rules are ranked.
func setDefaultPaths(route *unstructured.Unstructured) {
	for _, rule := range objects.Children(route.Object, "spec", "rules") {
		if rule["matches"] == nil {
			rule["matches"] = []any{map[string]any{}}
		}
		for _, match := range objects.Children(rule, "matches") {
			path, _ := match["path"].(map[string]any)
			match["path"] = map[string]any{"type": cmp.Or(objects.Text(path, "type"), "PathPrefix"), "value": cmp.Or(objects.Text(path, "value"), "/")}
		}
	}
}

// setParents adds the controllers of a route to its status, where providers look for them.
func (f *reader) setParents(ctx context.Context, route *unstructured.Unstructured) {
	if len(objects.Children(route.Object, "status", "parents")) > 0 {
		return
	}
	refs := objects.Children(route.Object, "spec", "parentRefs")
	if len(refs) == 0 {
		refs = append(refs, map[string]any{"kind": route.GetKind()}) // Another route may delegate to it.
	}
	var parents []any
	for _, ref := range refs {
		controller := f.controllerOf(ctx, ref)
		parents, f.lacksController = append(parents, map[string]any{"parentRef": ref, "controllerName": controller}), f.lacksController || controller == ""
	}
	route.Object["status"] = map[string]any{"parents": parents}
}

// controllerOf returns the controller of a route's parent, or "" if the files do not show it.
func (f *reader) controllerOf(ctx context.Context, parent map[string]any) string {
	specOf := func(kind string, key client.ObjectKey, field string) string {
		var content map[string]any
		if o := f.find(gatewayKind(kind), key); o == nil || o.Decode(&content) != nil {
			return ""
		}
		return objects.Text(content, "spec", field)
	}
	switch objects.Text(parent, "kind") {
	case "", "Gateway":
		gateway := client.ObjectKey{Namespace: cmp.Or(objects.Text(parent, "namespace"), f.rollout.Namespace), Name: objects.Text(parent, "name")}
		return specOf("GatewayClass", client.ObjectKey{Name: specOf("Gateway", gateway, "gatewayClassName")}, "controllerName")
	case "Service":
		const inject = "linkerd.io/inject"
		if namespace, _ := f.namespace(ctx); cmp.Or(f.pod.Annotations[inject], namespace.Annotations[inject]) == "enabled" {
			return "linkerd.io/policy-controller"
		}
	}
	return ""
}

func (f *reader) namespace(ctx context.Context) (namespace *corev1.Namespace, ok bool) {
	namespace = &corev1.Namespace{}
	return namespace, f.Get(ctx, client.ObjectKey{Name: f.rollout.Namespace}, namespace) == nil
}

// expectedPods returns one pod of the workload. It returns nil without the Namespace, whose labels decide how a
// mesh treats the pod.
func (f *reader) expectedPods(ctx context.Context) []runtime.Object {
	if _, ok := f.namespace(ctx); !ok {
		return nil
	}
	return []runtime.Object{&corev1.Pod{ObjectMeta: f.pod.ObjectMeta, Spec: f.pod.Spec}}
}
