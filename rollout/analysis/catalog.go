package analysis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/decide"
)

// Kinds of analysis templates.
const (
	kindTemplate        = "AnalysisTemplate"
	kindClusterTemplate = "ClusterAnalysisTemplate"
)

// Catalog resolves and validates the analysis templates of Rollouts. It caches validation results, so
// reconciling an idle Rollout is cheap. It is safe for concurrent use.
type Catalog struct {
	reader client.Reader

	mutex sync.Mutex
	// checked loses a template when a read finds it deleted. TemplateStatus reads it after every deletion.
	checked map[client.ObjectKey]*checked
}

// checked holds the validation results for one generation of a template.
type checked struct {
	uid        types.UID
	generation int64
	// problem is the result for the template itself. args holds the results by arguments and scope.
	problem string
	args    map[string]string
}

// maxArgs limits the number of cached argument sets per template.
const maxArgs = 256

// NewCatalog returns a Catalog. reader should be backed by a cache.
func NewCatalog(reader client.Reader) *Catalog {
	return &Catalog{reader: reader, checked: map[client.ObjectKey]*checked{}}
}

// Resolve returns a Rollout's templates in order. Unusable templates are omitted and reported as problems.
func (c *Catalog) Resolve(ctx context.Context, rollout *v1alpha1.Rollout) ([]metrics.Template, []decide.Problem, error) {
	if rollout.Spec.Analysis == nil {
		return nil, nil, nil
	}
	var templates []metrics.Template
	var problems []decide.Problem
	for i, ref := range rollout.Spec.Analysis.TemplateRefs {
		template, problem, err := c.Template(ctx, rollout.Namespace, ref, "")
		switch {
		case err != nil:
			return nil, nil, err
		case problem != "":
			problems = append(problems, decide.Problem{
				Reason: v1alpha1.ReasonInvalidSpec, Field: fmt.Sprintf("spec.analysis.templateRefs[%d]", i), Message: problem,
			})
		default:
			templates = append(templates, template)
		}
	}
	return templates, problems, nil
}

// Template reads a template. problem explains why it cannot be used, or is empty. sourceName, if set,
// overrides the template's MetricSource.
func (c *Catalog) Template(ctx context.Context, namespace string, ref v1alpha1.TemplateReference, sourceName string) (template metrics.Template, problem string, err error) {
	obj, spec, err := c.read(ctx, namespace, ref)
	name := fmt.Sprintf("%s %q", kind(ref), ref.Name)
	switch {
	case apierrors.IsNotFound(err):
		return template, name + " does not exist: create it, or correct the name", nil
	case err != nil:
		return template, "", err
	}
	template = metrics.Template{Ref: kind(ref) + "/" + ref.Name, Spec: *spec, Args: map[string]string{}}
	for _, arg := range ref.Args {
		template.Args[arg.Name] = arg.Value
	}
	if problem := c.validate(obj, spec); problem != "" {
		return template, fmt.Sprintf("%s cannot be used: %s", name, problem), nil
	}
	if problem := c.validateArgs(obj, spec, template.Args); problem != "" {
		return template, fmt.Sprintf("%s cannot be used with these args: %s", name, problem), nil
	}
	template.Spec.MetricSourceName = cmp.Or(sourceName, spec.MetricSourceName)
	source, problem, err := FindSource(ctx, c.reader, template.Spec.MetricSourceName)
	if source != nil {
		problem, err = c.accessProblem(ctx, source, obj, template, namespace)
		problem = cmp.Or(problem, c.fitProblem(source, obj, template, namespace))
	}
	if problem != "" {
		problem = name + ": " + problem
	}
	return template, problem, err
}

// read gets an AnalysisTemplate or ClusterAnalysisTemplate.
func (c *Catalog) read(ctx context.Context, namespace string, ref v1alpha1.TemplateReference) (client.Object, *v1alpha1.AnalysisTemplateSpec, error) {
	key := client.ObjectKey{Namespace: namespace, Name: ref.Name}
	obj, spec := client.Object(nil), (*v1alpha1.AnalysisTemplateSpec)(nil)
	if kind(ref) == kindClusterTemplate {
		t := &v1alpha1.ClusterAnalysisTemplate{}
		obj, spec, key.Namespace = t, &t.Spec, ""
	} else {
		t := &v1alpha1.AnalysisTemplate{}
		obj, spec = t, &t.Spec
	}
	if err := c.reader.Get(ctx, key, obj); err != nil {
		if apierrors.IsNotFound(err) {
			c.mutex.Lock()
			defer c.mutex.Unlock()
			delete(c.checked, key)
		}
		return nil, nil, fmt.Errorf("cannot read %s %q: %w", kind(ref), ref.Name, err)
	}
	return obj, spec, nil
}

// known returns the validation results for a template's current generation. The caller must hold the mutex.
func (c *Catalog) known(obj client.Object, spec *v1alpha1.AnalysisTemplateSpec) *checked {
	key := client.ObjectKeyFromObject(obj)
	if known, ok := c.checked[key]; ok && known.uid == obj.GetUID() && known.generation == obj.GetGeneration() {
		return known
	}
	known := &checked{
		uid:        obj.GetUID(),
		generation: obj.GetGeneration(),
		problem:    joinErrors(evaluate.Validate(*spec, field.NewPath("spec"))),
		args:       map[string]string{},
	}
	c.checked[key] = known
	return known
}

// validate returns a template's validation errors, or "". Each generation is validated once.
func (c *Catalog) validate(obj client.Object, spec *v1alpha1.AnalysisTemplateSpec) string {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.known(obj, spec).problem
}

// validateArgs returns the validation errors for a template's arguments, or "".
func (c *Catalog) validateArgs(obj client.Object, spec *v1alpha1.AnalysisTemplateSpec, args map[string]string) string {
	// The cache key is deterministic, because fmt sorts map keys.
	return c.once(obj, spec, fmt.Sprintf("%q", args), func() string {
		return joinErrors(evaluate.ValidateArgs(*spec, args, field.NewPath("args")))
	})
}

// once runs a check of a template, or returns its earlier result for the same input.
func (c *Catalog) once(obj client.Object, spec *v1alpha1.AnalysisTemplateSpec, input string, check func() string) string {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	known := c.known(obj, spec)
	problem, ok := known.args[input]
	if !ok {
		problem = check()
		if len(known.args) < maxArgs {
			known.args[input] = problem
		}
	}
	return problem
}

// joinErrors joins errs into one message.
func joinErrors(errs field.ErrorList) string {
	if len(errs) == 0 {
		return ""
	}
	return errs.ToAggregate().Error()
}

// SourceProblem explains why the named MetricSource cannot be found, or returns "". An empty name means
// the default source.
func (c *Catalog) SourceProblem(ctx context.Context, name string) (string, error) {
	_, problem, err := FindSource(ctx, c.reader, name)
	return problem, err
}

// FindSource returns the named MetricSource, or the default source if name is empty. If there is no such
// source, or several defaults, problem explains how to fix that.
func FindSource(ctx context.Context, reader client.Reader, name string) (source *v1alpha1.MetricSource, problem string, err error) {
	if name != "" {
		source = &v1alpha1.MetricSource{}
		err := reader.Get(ctx, client.ObjectKey{Name: name}, source)
		if apierrors.IsNotFound(err) {
			return nil, fmt.Sprintf("MetricSource %q does not exist: create it, or correct metricSourceName", name), nil
		}
		if err != nil {
			return nil, "", fmt.Errorf("cannot read MetricSource %q: %w", name, err)
		}
		return source, "", nil
	}
	list := &v1alpha1.MetricSourceList{}
	if err := reader.List(ctx, list); err != nil {
		return nil, "", fmt.Errorf("cannot list MetricSources: %w", err)
	}
	defaults := slices.DeleteFunc(list.Items, func(s v1alpha1.MetricSource) bool {
		return s.Annotations[v1alpha1.DefaultMetricSourceAnnotation] != "true"
	})
	switch len(defaults) {
	case 1:
		return &defaults[0], "", nil
	case 0:
		return nil, fmt.Sprintf("there is no default MetricSource: name one in metricSourceName, or put annotation %s: \"true\" on one",
			v1alpha1.DefaultMetricSourceAnnotation), nil
	default:
		return nil, fmt.Sprintf("there are %d default MetricSources: leave annotation %s on one of them",
			len(defaults), v1alpha1.DefaultMetricSourceAnnotation), nil
	}
}

// kind returns the kind of a reference. Admission sets the default, but older objects may lack it.
func kind(ref v1alpha1.TemplateReference) string {
	return cmp.Or(ref.Kind, kindTemplate)
}
