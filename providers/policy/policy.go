// Package policy finds the policies that a copy of a rule or an object would lose.
//
// Gateways and meshes attach logins, limits and TLS settings to a Service or a rule by its name. Weir's copies
// have other names. The package needs no knowledge of what a policy does: [Discovery] finds the kinds by
// their schemas, [Parse] reads what each object names, and a [Set] compares that with the copies.
package policy

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/providers"
)

const serviceKind = "Service"

// targetFields lists the fields of a spec in which policies name what they apply to.
var targetFields = []string{"targetRefs", "targetRef", "targetReference", "targetSelectors"}

// A Policy is what the checks need of an object. Its metadata only identifies the object and its version.
type Policy struct {
	metav1.ObjectMeta
	targets []target
	// settings is a digest of the spec without its targets.
	settings [sha256.Size]byte
}

// A target is something that a policy applies to.
type target struct {
	// field is the policy's field that has the target. isInList is true if more targets can be added there.
	field    string
	isInList bool
	// An empty kind or namespace stands for all.
	kind, namespace, name string
	// selector, if not nil, selects routes by their labels instead of their name.
	selector labels.Selector
	// section is a rule of a route or a port of a Service. It is empty for the whole object.
	section string
	// namesRule, if not nil, replaces name and section for a policy that uses a proxy's own names.
	namesRule func(namespace string, rule providers.Rule) bool
}

// Parse reads the targets of an object of any kind. It skips malformed fields.
func Parse(object *unstructured.Unstructured) *Policy {
	p := &Policy{ObjectMeta: metav1.ObjectMeta{
		Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID(),
		ResourceVersion: object.GetResourceVersion(), Generation: object.GetGeneration(),
	}}
	spec, _ := object.Object["spec"].(map[string]any)
	if parse, ok := ownFormats[object.GroupVersionKind().GroupKind()]; ok {
		p.targets = parse(spec, p.Namespace)
		return p
	}
	settings := maps.Clone(spec)
	for _, field := range targetFields {
		_, isList := spec[field].([]any)
		for _, ref := range items[map[string]any](spec[field]) {
			p.targets = append(p.targets, parseReference(ref, target{field: "spec." + field, isInList: isList, namespace: p.Namespace})...)
		}
		delete(settings, field)
	}
	p.settings = sha256.Sum256(fmt.Appendf(nil, "%#v", settings)) // Package fmt sorts the keys of maps.
	return p
}

// HasTargetNamed reports whether a reference in a spec has one of the names. It is much cheaper than [Parse].
func HasTargetNamed(spec map[string]any, names ...string) bool {
	isNamed := func(ref map[string]any) bool { return slices.Contains(names, objects.Text(ref, "name")) }
	return slices.ContainsFunc(targetFields, func(field string) bool { return slices.ContainsFunc(items[map[string]any](spec[field]), isNamed) })
}

// parseReference completes t with a reference, once for each section that the reference names.
func parseReference(ref map[string]any, t target) []target {
	t.kind, t.name = cmp.Or(objects.Text(ref, "kind"), serviceKind), objects.Text(ref, "name")
	t.namespace = cmp.Or(objects.Text(ref, "namespace"), t.namespace)
	if t.kind == serviceKind && (objects.Text(ref, "apiVersion") != "" || !slices.Contains([]string{"", "core"}, objects.Text(ref, "group"))) {
		return nil // It is another kind of Service, or a reference of an object that is no policy.
	}
	if t.name == "" {
		t.selector = parseSelector(ref)
	}
	sections := append(items[string](ref["sectionName"]), items[string](ref["sectionNames"])...)
	if len(sections) == 0 {
		return []target{t}
	}
	var targets []target
	for _, t.section = range sections {
		targets = append(targets, t)
	}
	return targets
}

// parseSelector returns the label selector of a reference. An invalid one selects everything, so that it hides no policy.
func parseSelector(ref map[string]any) labels.Selector {
	var written metav1.LabelSelector
	if runtime.DefaultUnstructuredConverter.FromUnstructured(ref, &written) == nil {
		if selector, err := metav1.LabelSelectorAsSelector(&written); err == nil {
			return selector
		}
	}
	return labels.Everything()
}

// items returns the values of type T in a list, or the value itself if it is no list.
func items[T any](value any) []T {
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	var out []T
	for _, item := range list {
		if v, ok := item.(T); ok {
			out = append(out, v)
		}
	}
	return out
}

// Namespaces returns the namespaces of the policy's targets. An empty one stands for all.
func (p *Policy) Namespaces() []string {
	var names []string
	for _, t := range p.targets {
		names = append(names, t.namespace)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isFor reports whether t may be an object of that kind and namespace.
func (t target) isFor(kind, namespace string) bool {
	return cmp.Or(t.kind, kind) == kind && cmp.Or(t.namespace, namespace) == namespace
}

// isRouteOf reports whether t is the route of a rule, or a section of that route.
func (t target) isRouteOf(namespace string, rule providers.Rule) bool {
	return t.isFor(rule.RouteKind, namespace) && (t.name == rule.RouteName || t.selector != nil && t.selector.Matches(labels.Set(rule.RouteLabels)))
}

// isRule reports whether t singles out a rule.
func (t target) isRule(namespace string, rule providers.Rule) bool {
	if t.namesRule != nil {
		return t.isFor(rule.RouteKind, namespace) && t.namesRule(namespace, rule)
	}
	return rule.Name != "" && t.section == rule.Name && t.isRouteOf(namespace, rule)
}
