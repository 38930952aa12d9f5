package lint

import (
	"context"
	"math"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// warning is an entry in the chart's warnings file, which also generates the admission policy.
type warning struct {
	Field string `json:"field"`
	// Rule and Message are CEL expressions. The message is shown if the rule is false.
	Rule    string `json:"rule"`
	Message string `json:"message"`
}

// loadWarnings loads the warning rules for Rollouts. They run like the validation rules of a CRD.
func (l *Linter) loadWarnings(text []byte) error {
	var warnings []warning
	if err := yaml.UnmarshalStrict(text, &warnings); err != nil {
		return err
	}
	rollout, ok := l.kinds[v1alpha1.KindRollout]
	if !ok || len(warnings) == 0 {
		return nil
	}
	structural := rollout.structural.DeepCopy()
	others := schema.Visitor{Structural: func(s *schema.Structural) bool {
		s.XValidations = nil
		return true
	}}
	others.Visit(structural)
	for _, w := range warnings {
		structural.XValidations = append(structural.XValidations, apiextensionsv1.ValidationRule{
			Rule: w.Rule, MessageExpression: w.Message, FieldPath: "." + w.Field,
		})
	}
	rollout.warnings = cel.NewValidator(structural, true, celconfig.PerCallLimit)
	return nil
}

// warnings returns the warnings for a valid Rollout.
func (l *Linter) warnings(ctx context.Context, r *v1alpha1.Rollout) field.ErrorList {
	k := l.kinds[v1alpha1.KindRollout]
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(r)
	if err != nil || k.warnings == nil {
		return nil
	}
	defaulting.Default(content, k.structural)
	errs, _ := k.warnings.Validate(ctx, nil, k.structural, content, nil, math.MaxInt64)
	return errs
}
