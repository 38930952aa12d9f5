package chart

import (
	"fmt"
	"testing"

	"github.com/google/cel-go/cel"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	crdcel "k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/version"
	plugincel "k8s.io/apiserver/pkg/admission/plugin/cel"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"
)

// TestExpressions compiles the chart's CEL expressions as each supported API server would. One invalid
// expression fails the whole installation. An API server accepts a new expression only if the previous
// Kubernetes version also supports it.
func TestExpressions(t *testing.T) {
	values := map[string]any{"ingress": withIngress["ingress"], "versionedConfigMaps": map[string]any{"enabled": true}}
	beta := []string{MutatingAdmissionPolicyBeta1}
	for _, cluster := range []Cluster{{Version: "v1.30.0"}, {"v1.34.0", beta}, {"v1.35.0", beta}, {"v1.36.0", modern.APIVersions}} {
		t.Run(cluster.Version, func(t *testing.T) {
			env := environment.MustBaseEnvSet(version.MustParseGeneric(cluster.Version).OffsetMinor(-1))
			compiled := 0
			for _, o := range mustRender(t, values, cluster) {
				if kind := o.GetKind(); kind == "ValidatingAdmissionPolicy" || kind == "MutatingAdmissionPolicy" {
					compiled += compilePolicy(t, o, env)
				}
			}
			crds, err := CRDs()
			if err != nil {
				t.Fatal(err)
			}
			for _, crd := range crds {
				compiled += compileCRD(t, crd, env)
			}
			t.Logf("%d expressions", compiled)
			if compiled < 50 {
				t.Errorf("only %d expressions were found", compiled)
			}
		})
	}
}

// expression is a CEL expression of a policy. Only variables have a name.
type expression struct{ name, text string }

func (e expression) GetName() string          { return e.name }
func (e expression) GetExpression() string    { return e.text }
func (e expression) ReturnTypes() []*cel.Type { return []*cel.Type{cel.AnyType} }

// compilePolicy compiles the expressions of a policy and returns their number.
func compilePolicy(t *testing.T, policy *unstructured.Unstructured, env *environment.EnvSet) int {
	t.Helper()
	compiler, err := plugincel.NewCompositedCompiler(env)
	if err != nil {
		t.Fatal(err)
	}
	options := plugincel.OptionalVariableDeclarations{HasAuthorizer: true, HasPatchTypes: policy.GetKind() == "MutatingAdmissionPolicy"}
	_, options.HasParams, _ = unstructured.NestedMap(policy.Object, "spec", "paramKind")
	compiled := 0
	for _, in := range []struct {
		list string
		path []string
	}{
		{"variables", []string{"expression"}}, {"matchConditions", []string{"expression"}},
		{"validations", []string{"expression"}}, {"validations", []string{"messageExpression"}},
		{"auditAnnotations", []string{"valueExpression"}}, {"mutations", []string{"jsonPatch", "expression"}},
	} {
		list, _, err := unstructured.NestedSlice(policy.Object, "spec", in.list)
		if err != nil {
			t.Fatal(err)
		}
		for i := range list {
			entry, _ := list[i].(map[string]any)
			name, _, _ := unstructured.NestedString(entry, "name")
			text, found, err := unstructured.NestedString(entry, in.path...)
			if err != nil {
				t.Fatal(err)
			}
			if !found {
				continue
			}
			compiled++
			var result plugincel.CompilationResult
			if in.list == "variables" {
				result = compiler.CompileAndStoreVariable(expression{name, text}, options, environment.NewExpressions)
			} else {
				result = compiler.CompileCELExpression(expression{name, text}, options, environment.NewExpressions)
			}
			if result.Error != nil {
				t.Errorf("%s: %s[%d] %s: %s", policy.GetName(), in.list, i, name, result.Error)
			}
		}
	}
	return compiled
}

// compileCRD compiles the validation rules of a CRD and returns their number.
func compileCRD(t *testing.T, object *unstructured.Unstructured, env *environment.EnvSet) int {
	t.Helper()
	var crd apiextensionsv1.CustomResourceDefinition
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &crd); err != nil {
		t.Fatal(err)
	}
	compiled := 0
	for _, v := range crd.Spec.Versions {
		var props apiextensions.JSONSchemaProps
		if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(v.Schema.OpenAPIV3Schema, &props, nil); err != nil {
			t.Fatal(err)
		}
		structural, err := schema.NewStructural(&props)
		if err != nil {
			t.Fatal(err)
		}
		compiled += compileRules(t, crd.Spec.Names.Kind, structural, true, env)
	}
	return compiled
}

// compileRules compiles the validation rules of a schema and returns their number.
func compileRules(t *testing.T, path string, s *schema.Structural, root bool, env *environment.EnvSet) int {
	t.Helper()
	results, err := crdcel.Compile(s, model.SchemaDeclType(s, root), celconfig.PerCallLimit, env, crdcel.NewExpressionsEnvLoader())
	if err != nil {
		t.Errorf("%s: %v", path, err)
	}
	for i, r := range results {
		if r.Error != nil {
			t.Errorf("%s: rule %q: %s", path, s.XValidations[i].Rule, r.Error)
		}
		if r.MessageExpressionError != nil {
			t.Errorf("%s: message of rule %q: %s", path, s.XValidations[i].Rule, r.MessageExpressionError)
		}
	}
	compiled := len(results)
	if s.Items != nil {
		compiled += compileRules(t, path+"[]", s.Items, false, env)
	}
	if s.AdditionalProperties != nil && s.AdditionalProperties.Structural != nil {
		compiled += compileRules(t, path+"{}", s.AdditionalProperties.Structural, false, env)
	}
	for name, property := range s.Properties {
		compiled += compileRules(t, fmt.Sprintf("%s.%s", path, name), &property, false, env)
	}
	return compiled
}
