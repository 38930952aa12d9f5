package charts

import (
	"cmp"
	"os"
	"reflect"
	"slices"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

type props = apiextensionsv1.JSONSchemaProps

// TestFieldsOnlyWiden checks that objects stored with the first v1alpha1 schema remain valid. The API
// server drops fields that a schema has lost, and refuses updates that break a tighter limit.
func TestFieldsOnlyWiden(t *testing.T) {
	var first map[string]props
	if err := yaml.UnmarshalStrict(read(t, os.DirFS("testdata"), "first-fields.yaml"), &first); err != nil || len(first) == 0 {
		t.Fatalf("no fields: %v", err)
	}
	today := fields(t)
	for path, was := range first {
		is, ok := today[path]
		if !ok {
			t.Errorf("%s is gone", path)
			continue
		}
		for what, narrowed := range narrowings(&was, &is) {
			if narrowed {
				t.Errorf("%s: %s no longer fits what was stored", path, what)
			}
		}
	}
}

// narrowings reports for each schema keyword whether it now refuses or changes a value that was valid.
func narrowings(was, is *props) map[string]bool {
	return map[string]bool{
		"type":          is.Type != was.Type || is.Format != was.Format || is.XIntOrString != was.XIntOrString,
		"default":       !reflect.DeepEqual(is.Default, was.Default),
		"required":      !isSubset(is.Required, was.Required),
		"enum":          is.Enum != nil && (was.Enum == nil || !isSubset(was.Enum, is.Enum)),
		"minimum":       isTighter(was.Minimum, is.Minimum, +1),
		"minLength":     isTighter(was.MinLength, is.MinLength, +1),
		"minItems":      isTighter(was.MinItems, is.MinItems, +1),
		"minProperties": isTighter(was.MinProperties, is.MinProperties, +1),
		"maximum":       isTighter(was.Maximum, is.Maximum, -1),
		"maxLength":     isTighter(was.MaxLength, is.MaxLength, -1),
		"maxItems":      isTighter(was.MaxItems, is.MaxItems, -1),
		"maxProperties": isTighter(was.MaxProperties, is.MaxProperties, -1),
	}
}

// isTighter reports whether a limit is new, or has moved in a direction: +1 is up, and -1 down.
func isTighter[N cmp.Ordered](was, is *N, direction int) bool {
	return is != nil && (was == nil || cmp.Compare(*is, *was) == direction)
}

func isSubset[T any](part, whole []T) bool {
	return !slices.ContainsFunc(part, func(a T) bool {
		return !slices.ContainsFunc(whole, func(b T) bool { return reflect.DeepEqual(a, b) })
	})
}

// fields returns the schemas of all CRD fields by path, such as Rollout.spec.steps[].weight.
func fields(t *testing.T) map[string]props {
	t.Helper()
	all := map[string]props{}
	var add func(path string, p *props)
	add = func(path string, p *props) {
		all[path] = *p
		for name, child := range p.Properties {
			add(path+"."+name, &child)
		}
		if p.Items != nil {
			add(path+"[]", p.Items.Schema)
		}
		if p.AdditionalProperties != nil {
			add(path+"[]", p.AdditionalProperties.Schema)
		}
	}
	for _, file := range crdFiles(t) {
		var crd apiextensionsv1.CustomResourceDefinition
		if err := yaml.Unmarshal(read(t, FS, file), &crd); err != nil {
			t.Fatal(err)
		}
		for _, version := range crd.Spec.Versions {
			if version.Name == "v1alpha1" && version.Served {
				add(crd.Spec.Names.Kind, version.Schema.OpenAPIV3Schema)
			}
		}
	}
	return all
}
