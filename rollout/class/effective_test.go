package class

import (
	"encoding/json"
	"maps"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apimachinery/pkg/runtime"
	celconfig "k8s.io/apiserver/pkg/apis/cel"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/charts"
)

const allDefaults = `{steps: [{weight: 10}], analysis: {templateRefs: [{name: a}], timeout: 1h}, watchAfterPromotion: 1h, expedite: {revertsWithin: 1h},
  capacity: {type: Replace}, progressDeadline: 1h, onFailure: Hold, onNewVersion: Supersede, onScaledToZero: Promote, onStableDown: Hold,
  notifications: [{channelRef: {name: a}}], deletionPolicy: Release}`

func TestPrecedence(t *testing.T) {
	c := parse[v1alpha1.RolloutClass](t, "spec: {defaults: "+allDefaults+"}")
	bare := &v1alpha1.Rollout{}
	if diff := cmp.Diff(*parse[v1alpha1.RolloutSpec](t, allDefaults), Effective(bare, c).Spec); diff != "" || !cmp.Equal(bare, &v1alpha1.Rollout{}) {
		t.Errorf("a copy of a bare Rollout gets every default (-want +got):\n%s", diff)
	}
	names, got := slices.Sorted(maps.Keys(*parse[map[string]any](t, allDefaults))), Resolve(bare, c).Defaulted
	if slices.Sort(got); !slices.Equal(names, got) || len(got) != reflect.TypeFor[v1alpha1.RolloutDefaults]().NumField() {
		t.Errorf("defaulted %v, want every field of RolloutDefaults", got)
	}
	own := parse[v1alpha1.Rollout](t, `spec: {steps: [{weight: 20}], analysis: {templateRefs: [{name: b}]}, watchAfterPromotion: 0s, expedite: {revertsWithin: 0s},
  capacity: {scaleDownDelay: 1s}, progressDeadline: 2h, onFailure: Rollback, onNewVersion: Queue, onScaledToZero: Hold, onStableDown: Advance,
  notifications: [{channelRef: {name: b}}], deletionPolicy: KeepPaused}`)
	if diff := cmp.Diff(Resolved{Spec: *own.Spec.DeepCopy()}, Resolve(own, c)); diff != "" {
		t.Errorf("a Rollout's fields replace whole defaults (-want +got):\n%s", diff)
	}
}

// TestResolveAgreesWithSchema checks against the CRD that a default is ignored if and only if it would make
// the spec invalid. Every rule of the spec must reject a sample, so a new rule needs a new sample.
func TestResolveAgreesWithSchema(t *testing.T) {
	rules := specSchema(t)
	validator, seen := cel.NewValidator(rules, false, celconfig.PerCallLimit), map[string]bool{}
	isValid := func(spec v1alpha1.RolloutSpec) bool {
		object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&spec)
		if err != nil {
			t.Fatal(err)
		}
		errs, _ := validator.Validate(t.Context(), nil, rules, object, nil, math.MaxInt64)
		for _, err := range errs {
			seen[err.Detail] = true
		}
		return len(errs)+len(v1alpha1.ValidateSpec(&spec)) == 0
	}
	defaults := []string{
		allDefaults, "{}", "capacity: {type: Surge}", "capacity: {type: Replace}", "onNewVersion: Queue", "onScaledToZero: Hold",
		"{capacity: {type: Replace}, onNewVersion: Queue}", "steps: [{weight: 0.1%}]", "steps: [{weight: 5, replicas: 2}]", "steps: [{replicas: 2}, {replicas: 1}]",
	}
	own := append([]string{"steps: [{mirror: {weight: 5}}]", "steps: [{matches: [{headers: [{name: a, value: b}]}], fault: {weight: 5}}]"}, defaults...)
	traffics := []*v1alpha1.Traffic{nil, {ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}}
	for _, kind := range rules.Properties["traffic"].Properties["routeRefs"].Items.Properties["kind"].ValueValidation.Enum {
		traffics = append(traffics, &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: kind.Object.(string), Name: "web"}}})
	}
	check := func(r *v1alpha1.Rollout, text string) {
		got := Resolve(r, &v1alpha1.RolloutClass{Spec: v1alpha1.RolloutClassSpec{Defaults: *parse[v1alpha1.RolloutDefaults](t, text)}})
		if !isValid(got.Spec) {
			t.Errorf("defaults %s make a %s with provider %s invalid", text, r.Spec.WorkloadRef.Kind, r.Spec.Provider())
		}
		for _, ignored := range got.Ignored {
			with, value := got.Spec.DeepCopy(), (*parse[map[string]json.RawMessage](t, text))[ignored.Field]
			if err := json.Unmarshal([]byte(`{"`+ignored.Field+`":`+string(value)+`}`), with); err != nil || isValid(*with) {
				t.Errorf("defaults %s: %+v, but the schema allows it (%v)", text, ignored, err)
			}
		}
	}
	for _, kind := range rules.Properties["workloadRef"].Properties["kind"].ValueValidation.Enum {
		for _, traffic := range traffics {
			for _, fields := range own {
				r := &v1alpha1.Rollout{Spec: *parse[v1alpha1.RolloutSpec](t, fields)}
				if r.Spec.WorkloadRef.Kind, r.Spec.Traffic = kind.Object.(string), traffic; !isValid(r.Spec) {
					continue
				}
				for _, text := range defaults {
					check(r, text)
				}
			}
		}
	}
	for _, rule := range rules.XValidations {
		if !seen[rule.Message] {
			t.Errorf("no sample breaks the rule %q: add one", rule.Message)
		}
	}
}

// specSchema returns the schema of a Rollout's spec.
func specSchema(t *testing.T) *schema.Structural {
	t.Helper()
	text, err := charts.FS.ReadFile(charts.CRDDir + "/weir.dev_rollouts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	spec := parse[apiextensionsv1.CustomResourceDefinition](t, string(text)).Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	var props apiextensions.JSONSchemaProps
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(&spec, &props, nil); err != nil {
		t.Fatal(err)
	}
	structural, err := schema.NewStructural(&props)
	if err != nil {
		t.Fatal(err)
	}
	return structural
}
