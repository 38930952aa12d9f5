package policy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// A shape is what the schema of a kind says about its targets.
type shape int

const (
	// shapeUnknown is for a missing schema, or one that allows any fields.
	shapeUnknown shape = iota
	shapeNoTargets
	shapeObjects
	shapeSections
)

// openAPISchema has the parts of a schema that determine its shape.
type openAPISchema struct {
	Properties map[string]openAPISchema  `json:"properties"`
	Items      *openAPISchema            `json:"items"`
	IsOpen     bool                      `json:"x-kubernetes-preserve-unknown-fields"`
	Kinds      []schema.GroupVersionKind `json:"x-kubernetes-group-version-kind"`
}

func (s openAPISchema) has(property string) bool {
	_, ok := s.Properties[property]
	return ok
}

// parseShapes returns the shape of each kind in an OpenAPI v3 document.
func parseShapes(document []byte) (map[string]shape, error) {
	var parsed struct {
		Components struct{ Schemas map[string]openAPISchema }
	}
	if err := json.Unmarshal(document, &parsed); err != nil {
		return nil, fmt.Errorf("cannot parse the OpenAPI document: %w", err)
	}
	shapes := map[string]shape{}
	for _, s := range parsed.Components.Schemas {
		if len(s.Kinds) == 1 {
			shapes[s.Kinds[0].Kind] = s.shape()
		}
	}
	return shapes, nil
}

func (s openAPISchema) shape() shape {
	spec, hasSpec := s.Properties["spec"]
	found := shapeNoTargets
	if spec.IsOpen || !hasSpec && s.IsOpen {
		found = shapeUnknown
	}
	for _, field := range targetFields {
		ref := spec.Properties[field]
		if ref.Items != nil {
			ref = *ref.Items
		}
		switch {
		case ref.IsOpen, ref.has("sectionName"), ref.has("sectionNames"):
			return shapeSections
		case ref.has("kind") && !ref.has("apiVersion"): // Autoscalers and the like name a workload by apiVersion.
			found = shapeObjects
		}
	}
	return found
}

// isExemptGroup reports whether an API group needs no check. Kubernetes's own kinds, and the policies of Linkerd
// and Kuma, name no Service or rule. Istio's do so only behind a waypoint, which package istio checks.
func isExemptGroup(group string) bool {
	isBuiltIn := !strings.Contains(group, ".") || strings.HasSuffix(group, ".k8s.io") && !strings.HasSuffix(group, ".networking.k8s.io")
	return isBuiltIn || slices.Contains([]string{"weir.dev", "policy.linkerd.io", "kuma.io", "security.istio.io", "extensions.istio.io", "telemetry.istio.io"}, group)
}

// classify reports whether a kind is one of policies, and whether they can single out a rule. Gateway API asks
// that the names of such kinds end in Policy, and that their CRDs have a label.
func classify(kind schema.GroupKind, s shape, isLabeled bool) (isPolicy, namesRules bool) {
	switch {
	case ownFormats[kind] != nil:
		return true, kind != destinationRule
	case s == shapeObjects, kind.Kind == "BackendTLSPolicy": // The latter's sections are ports.
		return true, false
	default:
		return s == shapeSections || s == shapeUnknown && (isLabeled || strings.HasSuffix(kind.Kind, "Policy")), true
	}
}

// KindOf returns what a kind may be if only its objects are known, and false if it needs no check. The result has
// no version or resource.
func KindOf(kind schema.GroupKind) (Kind, bool) {
	_, namesRules := classify(kind, shapeUnknown, false)
	return Kind{GroupVersionKind: kind.WithVersion(""), NamesRules: namesRules}, !isExemptGroup(kind.Group)
}
