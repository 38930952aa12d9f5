package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/lint"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/probes"
)

// Kinds of analysis templates.
const (
	kindTemplate        = "AnalysisTemplate"
	kindClusterTemplate = "ClusterAnalysisTemplate"
)

// manifestSet holds the Rollouts, classes and analysis templates read from files.
type manifestSet struct {
	rollouts []*v1alpha1.Rollout
	classes  *lint.Classes
	objects  []lint.Object
	// templates holds both kinds of template, in file order.
	templates []*v1alpha1.AnalysisTemplate
	// named indexes templates by name.
	named map[string][]*v1alpha1.AnalysisTemplate
}

// readFiles reads Rollouts and templates. It returns an error if an API server would reject one.
func readFiles(ctx context.Context, paths []string, stdin io.Reader) (*manifestSet, error) {
	objects, findings, _, err := lintAll(ctx, paths, stdin)
	if err != nil {
		return nil, err
	}
	for _, f := range findings {
		if !f.Warning {
			return nil, errors.New(f.String())
		}
	}
	all := &manifestSet{objects: objects, classes: lint.NewClasses(objects), named: map[string][]*v1alpha1.AnalysisTemplate{}}
	for _, object := range objects {
		if err := all.add(object); err != nil {
			return nil, fmt.Errorf("%s: %w", object.File, err)
		}
	}
	return all, nil
}

// add stores object if it is a Rollout or an analysis template.
func (f *manifestSet) add(object lint.Object) error {
	if object.Group != v1alpha1.GroupVersion.Group {
		return nil
	}
	var into any
	switch object.Kind {
	case v1alpha1.KindRollout:
		r := &v1alpha1.Rollout{}
		f.rollouts, into = append(f.rollouts, r), r
	case kindTemplate, kindClusterTemplate:
		t := &v1alpha1.AnalysisTemplate{} // A ClusterAnalysisTemplate has the same spec.
		f.templates, into = append(f.templates, t), t
		f.named[object.Name] = append(f.named[object.Name], t)
	default:
		return nil
	}
	return object.Decode(into)
}

// workload returns a workload, or nil if the files lack it. A StatefulSet has its template and replicas in the same place.
func (f *manifestSet) workload(kind, namespace, name string) *appsv1.Deployment {
	for _, o := range f.objects {
		var w appsv1.Deployment
		if o.Kind == kind && o.Name == name && cmp.Or(o.Namespace, namespace) == namespace && o.Decode(&w) == nil {
			return &w
		}
	}
	return nil
}

// probesOf returns the probes of a workload. If the files lack it, only its scrapes are known.
func (f *manifestSet) probesOf(kind, namespace, name string) []metrics.Probe {
	if w := f.workload(kind, namespace, name); w != nil {
		return probes.Of(&w.Spec.Template)
	}
	return probes.Default()
}

// applyClass gives r its effective spec, returns its class or nil, and explains the choice to notes.
// namespace applies if r has none. If the files do not decide, a single class among them counts.
func (f *manifestSet) applyClass(ctx context.Context, r *v1alpha1.Rollout, namespace string, notes io.Writer) (*v1alpha1.RolloutClass, error) {
	placed := *r
	placed.Namespace = cmp.Or(r.Namespace, namespace)
	choice, all := f.classes.Of(&placed), f.classes.Items
	switch {
	case choice.Problem != "":
		return nil, fmt.Errorf("rollout %s: %s", r.Name, choice.Problem)
	case choice.Class != nil:
	case choice.Name != "":
		return nil, fmt.Errorf("rollout %s: RolloutClass %s is in none of the files: add its file with -f", r.Name, choice.Name)
	case len(all) == 0:
		return nil, nil
	case len(all) == 1 && !f.classes.HasNamespace(placed.Namespace):
		choice.Class, choice.Source = &all[0], "the only one in the files"
	default:
		return nil, render.Printf(notes, "rollout %s has no class: to give it one, set spec.rolloutClassName, or add its Namespace with the label %s\n", r.Name, v1alpha1.RolloutClassLabel)
	}
	resolved := f.classes.Resolve(ctx, &placed, choice.Class)
	r.Spec = resolved.Spec
	text := fmt.Sprintf("rollout %s has class %s (%s)", r.Name, choice.Class.Name, choice.Source)
	for _, ignored := range resolved.Ignored {
		text += fmt.Sprintf("; its default of %s is ignored: %s", ignored.Field, ignored.Reason)
	}
	return choice.Class, render.Printf(notes, "%s\n", text)
}

// templateIn returns a function that resolves template references in namespace. An empty namespace
// matches any other, because manifests often omit it.
func (f *manifestSet) templateIn(namespace string) func(v1alpha1.TemplateReference) (*v1alpha1.AnalysisTemplateSpec, error) {
	return func(ref v1alpha1.TemplateReference) (*v1alpha1.AnalysisTemplateSpec, error) {
		var fit []*v1alpha1.AnalysisTemplate
		for _, t := range f.named[ref.Name] {
			there := ref.Kind == kindClusterTemplate || namespace == "" || t.Namespace == "" || t.Namespace == namespace
			if t.Kind == ref.Kind && there {
				fit = append(fit, t)
			}
		}
		switch len(fit) {
		case 0:
			return nil, fmt.Errorf("%s %s is in none of the files: add its file with -f", ref.Kind, ref.Name)
		case 1:
			return &fit[0].Spec, nil
		}
		return nil, fmt.Errorf("%s %s is in the files %d times: pass the files of one namespace only", ref.Kind, ref.Name, len(fit))
	}
}

// resolveTemplates returns the templates that r references, with their arguments. A Rollout without a name is a
// placeholder for templates that were given without a Rollout.
func resolveTemplates(r *v1alpha1.Rollout, find func(v1alpha1.TemplateReference) (*v1alpha1.AnalysisTemplateSpec, error)) ([]metrics.Template, error) {
	if r.Spec.Analysis == nil {
		return nil, nil
	}
	var templates []metrics.Template
	of, remedy := "rollout "+r.Name+": ", ""
	if r.Name == "" {
		of, remedy = "", ": use -f to add a Rollout that sets them"
	}
	for _, ref := range r.Spec.Analysis.TemplateRefs {
		ref.Kind = cmp.Or(ref.Kind, kindTemplate)
		spec, err := find(ref)
		if err != nil {
			return nil, fmt.Errorf("%s%w", of, err)
		}
		t := metrics.Template{Ref: ref.Kind + "/" + ref.Name, Spec: *spec, Args: map[string]string{}}
		for _, arg := range ref.Args {
			t.Args[arg.Name] = arg.Value
		}
		if errs := evaluate.ValidateArgs(t.Spec, t.Args, field.NewPath("args")); len(errs) > 0 {
			return nil, fmt.Errorf("%s%s: %w%s", of, t.Ref, errs.ToAggregate(), remedy)
		}
		templates = append(templates, t)
	}
	return templates, nil
}
