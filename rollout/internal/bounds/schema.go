package bounds

import (
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/charts"
)

var (
	rolloutSchema = sync.OnceValue(func() *schema { return StatusSchema[*schema]("rollouts") })
	ringSchema    = sync.OnceValue(func() *schema { return StatusSchema[*schema]("cassandrarollouts") })
)

// StatusSchema decodes the schema of a resource's status from the embedded CRD. It panics if there is none.
func StatusSchema[T any](resource string) T {
	var crd struct {
		Spec struct {
			Versions []struct {
				Schema struct {
					OpenAPIV3Schema struct{ Properties struct{ Status T } }
				}
			}
		}
	}
	text, err := charts.FS.ReadFile(path.Join(charts.CRDDir, "weir.dev_"+resource+".yaml"))
	runtime.Must(err)
	runtime.Must(yaml.Unmarshal(text, &crd))
	return crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties.Status
}

// schema is the part of an OpenAPI schema that limits sizes and repetition. A limit of 0 is none.
type schema struct {
	Properties          map[string]*schema
	Items               *schema
	MaxLength, MaxItems int
	Pattern             string
	ListType            string   `json:"x-kubernetes-list-type"`
	ListMapKeys         []string `json:"x-kubernetes-list-map-keys"`
}

// fit shortens v in place.
func (s *schema) fit(v reflect.Value) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.String:
		v.SetString(s.clip(v.String()))
	case reflect.Slice:
		s.fitList(v)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if name := jsonName(field); name == "" && field.Anonymous {
				s.fit(value)
			} else if property := s.Properties[name]; property != nil {
				property.fit(value)
			}
		}
	default:
	}
}

// clip counts characters, as the API server does, so that it changes no valid name.
func (s *schema) clip(text string) string {
	switch {
	case s.MaxLength == 0 || utf8.RuneCountInString(text) <= s.MaxLength:
		return text
	case s.Pattern != "":
		return string([]rune(text)[:s.MaxLength])
	}
	return string([]rune(text)[:s.MaxLength-1]) + "…"
}

// fitList keeps the first items, and of those with the same key only the first.
func (s *schema) fitList(list reflect.Value) {
	n, seen := 0, map[string]bool{}
	for i := 0; i < list.Len() && (s.MaxItems == 0 || n < s.MaxItems); i++ {
		item := list.Index(i)
		s.Items.fit(item)
		if s.ListType == "set" || s.ListType == "map" {
			key := s.keyOf(item)
			if seen[key] {
				continue
			}
			seen[key] = true
		}
		list.Index(n).Set(item)
		n++
	}
	list.SetLen(n)
}

func (s *schema) keyOf(item reflect.Value) (key string) {
	if s.ListType == "set" {
		return fmt.Sprint(item)
	}
	for field, value := range item.Fields() {
		if slices.Contains(s.ListMapKeys, jsonName(field)) {
			key += fmt.Sprintln(value)
		}
	}
	return key
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}
