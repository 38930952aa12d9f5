// Package lint validates Weir manifests without a cluster. It uses the schemas and CEL rules of the
// CRDs, so an API server admits the manifests that pass.
package lint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/rollout/class"
)

// Finding is one problem in one object.
type Finding struct {
	// File is the file name, or "-" for standard input.
	File string `json:"file"`
	// Object is Kind/name. It is empty if the file cannot be read.
	Object string `json:"object"`
	// Field is the path of the field, and Message describes the problem.
	Field   string `json:"field"`
	Message string `json:"message"`
	// Warning is true if an API server would still admit the object.
	Warning bool `json:"warning,omitempty"`
}

// String returns the finding as one line.
func (f Finding) String() string {
	parts := []string{f.File, "", f.Object, f.Field, f.Message}
	if f.Warning {
		parts[1] = "warning"
	}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ": ")
}

// Linter checks objects. It is safe for concurrent use.
type Linter struct {
	kinds map[string]*kind
}

// kind holds the validators of one kind.
type kind struct {
	structural *schema.Structural
	schema     validation.SchemaValidator
	rules      *cel.Validator
	// warnings holds the rules that produce only admission warnings.
	warnings *cel.Validator
	// fieldRules caches the compiled rules of string fields.
	fieldRules sync.Map
	namespaced bool
}

// New returns a Linter for the CRD files in crds. warnings is the chart's file of warning rules for Rollouts.
func New(crds fs.FS, warnings []byte) (*Linter, error) {
	files, err := fs.Glob(crds, "*.yaml")
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("cannot find CRDs: %w", errors.Join(err, fs.ErrNotExist))
	}
	l := &Linter{kinds: map[string]*kind{}}
	for _, name := range files {
		if err := l.add(crds, name); err != nil {
			return nil, fmt.Errorf("cannot use CRD %s: %w", name, err)
		}
	}
	if err := l.loadWarnings(warnings); err != nil {
		return nil, fmt.Errorf("cannot use the warnings: %w", err)
	}
	return l, nil
}

// add reads one CRD.
func (l *Linter) add(crds fs.FS, name string) error {
	text, err := fs.ReadFile(crds, name)
	if err != nil {
		return err
	}
	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.UnmarshalStrict(text, &crd); err != nil {
		return err
	}
	version, err := apihelpers.GetSchemaForVersion(&crd, v1alpha1.GroupVersion.Version)
	if err != nil {
		return err
	}
	var props apiextensions.JSONSchemaProps
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(version.OpenAPIV3Schema, &props, nil); err != nil {
		return err
	}
	structural, err := schema.NewStructural(&props)
	if err != nil {
		return err
	}
	schemaValidator, _, err := validation.NewSchemaValidator(&props)
	if err != nil {
		return err
	}
	l.kinds[crd.Spec.Names.Kind] = &kind{
		structural: structural,
		schema:     schemaValidator,
		namespaced: crd.Spec.Scope == apiextensionsv1.NamespaceScoped,
		rules:      cel.NewValidator(structural, true, celconfig.PerCallLimit),
	}
	return nil
}

// Check validates each Weir object, and then checks the objects against each other, assuming that they
// are applied together. It marks the invalid ones, which [Classes] then skips. The result is incomplete if ctx is done.
func (l *Linter) Check(ctx context.Context, objects []Object) (findings []Finding, checked int) {
	classes := NewClasses(objects)
	for i, o := range objects {
		if len(findings) > maxFindings || ctx.Err() != nil {
			break
		}
		findings = append(findings, o.losses...)
		if !o.isOurs {
			continue
		}
		checked++
		var object unstructured.Unstructured
		if err := o.Decode(&object.Object); err != nil {
			findings = append(findings, Finding{File: o.File, Message: err.Error()})
			continue
		}
		for _, f := range l.object(ctx, &object) {
			f.File, objects[i].isInvalid = o.File, objects[i].isInvalid || !f.Warning
			findings = append(findings, f)
		}
	}
	findings = slices.Concat(findings, overwritten(objects), l.crossCheck(ctx, objects, classes), gitOpsFindings(ctx, objects, classes),
		leftoverFindings(ctx, objects, classes.all))
	if len(findings) > maxFindings {
		findings = append(findings[:maxFindings], Finding{
			File: findings[maxFindings].File, Message: fmt.Sprintf("the check stops after %d findings: correct these, or check fewer files at a time", maxFindings),
		})
	}
	return findings, checked
}

// object checks one object of Weir's group.
func (l *Linter) object(ctx context.Context, object *unstructured.Unstructured) []Finding {
	name := object.GetKind() + "/" + object.GetName()
	if want := v1alpha1.GroupVersion.String(); object.GetAPIVersion() != want {
		message := fmt.Sprintf("%q does not exist: write %s", object.GetAPIVersion(), want)
		if object.GetAPIVersion() == "" {
			message = "it is missing or misspelled: write apiVersion: " + want
		}
		return []Finding{{Object: name, Field: "apiVersion", Message: message}}
	}
	k, ok := l.kinds[object.GetKind()]
	if !ok {
		return []Finding{{Object: name, Field: "kind", Message: fmt.Sprintf("%q is not a kind of %s: use one of %s",
			object.GetKind(), object.GetAPIVersion(), strings.Join(slices.Sorted(maps.Keys(l.kinds)), ", "))}}
	}
	findings := checkName(object)
	findings = append(findings, metadataFindings(object, name)...)
	ignored := k.ignored(object)
	corrections := k.coerceTypes(ctx, object.Object)
	unknown := pruning.PruneWithOptions(object.Object, k.structural, true, schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
	if len(unknown) > maxErrors {
		findings = append(findings, Finding{Object: name, Field: unknown[maxErrors], Message: fmt.Sprintf("this is the first of %d more unknown fields", len(unknown)-maxErrors)})
		unknown = unknown[:maxErrors]
	}
	for _, path := range unknown {
		findings = append(findings, Finding{Object: name, Field: path, Message: unknownFieldMessage(object, k.structural, path)})
	}
	defaulting.Default(object.Object, k.structural)
	var long trimmer
	if long.trim(object.Object, k.structural); long.trimmed {
		findings = append(findings, Finding{Object: name, Message: fmt.Sprintf("its lists have more than %d errors, so their later items were not checked", maxErrors)})
	}
	errs := validation.ValidateCustomResource(nil, object.Object, k.schema)
	explainTimes(object, errs)
	var ruleErrs field.ErrorList
	if !slices.ContainsFunc(errs, blocksRules) { // The CEL rules assume a valid structure.
		ruleErrs, _ = k.rules.Validate(ctx, nil, k.structural, object.Object, nil, math.MaxInt64)
		// Prefer a rule's readable message to the schema's error for the same field.
		errs = slices.DeleteFunc(errs, func(e *field.Error) bool {
			return slices.ContainsFunc(ruleErrs, func(reported *field.Error) bool { return reported.Field == e.Field })
		})
		errs = append(errs, ruleErrs...)
	}
	errs = append(errs, listtype.ValidateListSetsAndMaps(nil, k.structural, object.Object)...)
	for _, e := range beyondSchema(object, errs) {
		// The parsers of a template say more about a value than its rule can.
		errs = slices.DeleteFunc(errs, func(reported *field.Error) bool {
			_, isText := reported.BadValue.(string)
			return isText && reported.Field == e.Field && slices.Contains(ruleErrs, reported) && strings.HasSuffix(object.GetKind(), "AnalysisTemplate")
		})
		// Skip the error if the schema already reported the field or its list.
		if !slices.ContainsFunc(errs, func(reported *field.Error) bool { return strings.HasPrefix(e.Field, reported.Field) }) {
			errs = append(errs, e)
		}
	}
	errs = slices.DeleteFunc(errs, func(e *field.Error) bool { return isLeftEmpty(e, unknown) })
	for _, e := range errs {
		findings = append(findings, Finding{Object: name, Field: e.Field, Message: e.ErrorBody()})
	}
	for _, m := range corrections {
		// If the corrected value is invalid too, report only that error.
		if !slices.ContainsFunc(errs, func(e *field.Error) bool { return e.Field == m.Field }) {
			findings = append(findings, Finding{Object: name, Field: m.Field, Message: m.Message})
		}
	}
	if len(findings) == 0 { // The warnings assume a valid object.
		for _, e := range slices.Concat(ignored, metricWarnings(object)) {
			findings = append(findings, Finding{Object: name, Field: e.Field, Message: e.Detail, Warning: true})
		}
	}
	return findings
}

// metricWarnings returns warnings about metrics that are valid, but unlikely to measure what the author intended.
func metricWarnings(object *unstructured.Unstructured) field.ErrorList {
	var t v1alpha1.AnalysisTemplate // A ClusterAnalysisTemplate has the same spec.
	if !strings.HasSuffix(object.GetKind(), "AnalysisTemplate") || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &t) != nil {
		return nil
	}
	return evaluate.Suspect(t.Spec, field.NewPath("spec"))
}

// blocksRules reports whether e makes an API server skip the CEL rules.
func blocksRules(e *field.Error) bool {
	return slices.Contains([]field.ErrorType{
		field.ErrorTypeNotSupported, field.ErrorTypeRequired, field.ErrorTypeTooLong, field.ErrorTypeTooMany, field.ErrorTypeTypeInvalid,
	}, e.Type)
}

// checkName reports a name that is missing or not a string. It sets a placeholder, because the rules
// assume a name.
func checkName(object *unstructured.Unstructured) []Finding {
	if object.GetName() != "" || object.GetGenerateName() != "" {
		return nil
	}
	message := "the name is missing"
	if name, _, _ := unstructured.NestedFieldNoCopy(object.Object, "metadata", "name"); name != nil {
		message = "YAML reads this name as " + plain(name) + ", which is not a string: write it in quotes"
	}
	object.SetName("nameless")
	return []Finding{{Object: object.GetKind(), Field: "metadata.name", Message: message}}
}

// beyondSchema runs the controller's validation, which covers what a schema cannot express. It skips
// objects that do not decode, because the schema has already reported them.
func beyondSchema(object *unstructured.Unstructured, reported field.ErrorList) field.ErrorList {
	if slices.ContainsFunc(reported, func(e *field.Error) bool { return e.Type == field.ErrorTypeTooLong }) {
		return nil // The query and pattern parsers rely on the schema's length limits.
	}
	typed, err := ownKinds().New(object.GroupVersionKind())
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed) != nil {
		return nil
	}
	switch o := typed.(type) {
	case *v1alpha1.Rollout:
		return v1alpha1.ValidateSpec(&o.Spec)
	case *v1alpha1.RolloutClass:
		if len(reported) == 0 { // It would repeat the errors in windows.
			return class.Validate(o)
		}
	case *v1alpha1.MetricSource:
		if len(reported) == 0 && o.Spec.Prometheus != nil {
			return prometheus.Validate(o.Spec.Prometheus)
		}
	case *v1alpha1.Freeze:
		return validateFreeze(o)
	case *v1alpha1.CassandraRollout:
		return v1alpha1.ValidateCassandraSpec(&o.Spec)
	case *v1alpha1.AnalysisTemplate:
		return evaluate.Validate(o.Spec, field.NewPath("spec"))
	case *v1alpha1.ClusterAnalysisTemplate:
		return evaluate.Validate(o.Spec, field.NewPath("spec"))
	}
	return nil
}
