package lint

import (
	"context"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/words"
)

// checkTemplates warns if o is a template that does not fit its MetricSource, or a CassandraRollout that cannot
// use its templates.
func checkTemplates(o *Object, all catalog, warn warnFunc) {
	var (
		template v1alpha1.AnalysisTemplate
		ring     v1alpha1.CassandraRollout
	)
	switch {
	case !o.isOurs:
	case strings.HasSuffix(o.Kind, "AnalysisTemplate") && o.Decode(&template) == nil:
		name, needed := template.Spec.MetricSourceName, metrics.Template{Spec: template.Spec}.SourceType()
		typeOf := func(s *v1alpha1.MetricSource) []string { return []string{s.Spec.Type} }
		for _, has := range problemsGiven(all, "MetricSource", "", checked{name: name}, typeOf) {
			if has != needed {
				warn("spec.metricSourceName", "MetricSource %s has type %s: for these metrics, name one of type %s", name, has, needed)
			}
		}
	case o.Kind == v1alpha1.KindCassandraRollout && o.Decode(&ring) == nil:
		for _, to := range templateReferences("spec", ring.Spec.Analysis) {
			for _, problem := range problemsGiven(all, to.kind, o.Namespace, checked{to.name, o.Kind}, ringProblems) {
				warn(to.field, "%s", problem)
			}
		}
	}
}

// WithoutAnalysis returns a note for each Rollout that nothing in the files judges. These are no findings,
// because a class in the cluster may supply the analysis.
func WithoutAnalysis(ctx context.Context, objects []Object) (notes []string) {
	classes := NewClasses(objects)
	for _, o := range objects {
		var r v1alpha1.Rollout
		if len(notes) == maxFindings || !o.isOurs || o.Kind != v1alpha1.KindRollout || o.Decode(&r) != nil {
			continue
		}
		choice := classes.Of(&r)
		r.Spec = classes.Resolve(ctx, &r, choice.Class).Spec
		if text := words.NoAnalysis(&r); text != "" && (choice.Class != nil || choice.Name == "") {
			notes = append(notes, o.File+": Rollout/"+o.Name+": note: "+text+".")
		}
	}
	return notes
}

func ringProblems(t *v1alpha1.AnalysisTemplate) []string {
	if problem := analysis.RingProblem(metrics.Template{Ref: t.Kind + "/" + t.Name, Spec: t.Spec}); problem != "" {
		return []string{problem}
	}
	return nil
}
