package discovery

import (
	"context"
	"encoding/json"
	"slices"

	kubediscovery "k8s.io/client-go/discovery"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A Schema lists the fields of an object, as OpenAPI does.
type Schema struct {
	Properties map[string]Schema
	Items      *Schema
	Enum       []any
}

// Schema returns what the cluster accepts for one of Weir's kinds, which may be older than the plugin. The result
// is empty if that is unknown. It reads the OpenAPI document, because few users may read CRDs.
func (c *Cluster) Schema(ctx context.Context, kind string) Schema {
	api, err := kubediscovery.NewDiscoveryClientForConfig(c.API)
	if err != nil {
		return Schema{}
	}
	var document struct {
		Components struct{ Schemas map[string]Schema }
	}
	text, err := api.RESTClient().Get().AbsPath("/openapi/v3/apis", v1alpha1.GroupVersion.String()).SetHeader("Accept", "application/json").DoRaw(ctx)
	if err != nil || json.Unmarshal(text, &document) != nil {
		return Schema{}
	}
	return document.Components.Schemas["dev.weir.v1alpha1."+kind]
}

// Lacks reports whether the field at path is known not to exist. The path has no elements for list items,
// and may end with a value of an enum.
func (s Schema) Lacks(path ...string) bool {
	if s.Items != nil {
		s = *s.Items
	}
	if len(path) == 0 || len(s.Properties) == 0 {
		return len(path) > 0 && len(s.Enum) > 0 && !slices.Contains(s.Enum, any(path[0]))
	}
	field, ok := s.Properties[path[0]]
	return !ok || field.Lacks(path[1:]...)
}
