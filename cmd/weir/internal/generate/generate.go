// Package generate writes a Rollout and an analysis that fit a running workload, or a CassandraRollout that
// fits a ring.
package generate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
)

const kindTemplate = "AnalysisTemplate"

// sharedPrefix begins the name of a template that init has written for several Rollouts.
const sharedPrefix = "shared-metrics-"

// ErrNoAnalysis means that only a Rollout without an analysis is possible for now.
var ErrNoAnalysis = errors.New("cannot write an analysis")

// MaxNameLength is the limit for the name of a Rollout or a CassandraRollout.
const MaxNameLength = 52

// Manifests are the objects to apply.
type Manifests struct {
	// Source is nil unless the cluster needs one.
	Source *v1alpha1.MetricSource
	// Deployment is nil unless it replaces an Argo Rollout.
	Deployment *appsv1.Deployment
	// Template is nil if the Rollout has its class's analysis, or is converted and has none.
	Template *v1alpha1.AnalysisTemplate
	Rollout  *v1alpha1.Rollout
	findings
	// problems are why the controller would start no release.
	problems []decide.Problem
	// templates are those that exist in the namespace.
	templates []v1alpha1.AnalysisTemplate
}

type findings struct {
	// Notes say what was found, and Warnings what the user should change or know before a release.
	Notes, Warnings []string
}

type generator struct {
	Manifests
	cluster  *discovery.Cluster
	workload *discovery.Workload
	services []corev1.Service
	routing  discovery.Routing
	signals  *metrics.RequestCounters
	// source is nil while the metrics come from a file.
	source       *discovery.Source
	sourceObject *v1alpha1.MetricSource
	// countersErr is why a Counters metric cannot work, if that is known.
	countersErr error
	// class is nil if there is none, or if it is unknown.
	class          *v1alpha1.RolloutClass
	isClassUnknown bool
	// classTemplates are those of the class's analysis, if the Rollout would have that without one of its own.
	classTemplates []v1alpha1.TemplateReference
	// beforeMetrics holds the findings up to those about the source.
	beforeMetrics findings
	// written holds the metrics that this run has put into the template.
	written []v1alpha1.Metric
	now     time.Time
}

// For returns the manifests for a workload. If saved is not nil, it stands for the pods' metrics in
// Prometheus. For fails rather than return a Rollout that nothing judges.
func For(ctx context.Context, c *discovery.Cluster, w *discovery.Workload, saved *exporters.Snapshot, now time.Time) (*Manifests, error) {
	if len(w.Problems) > 0 {
		return nil, fmt.Errorf("cannot release %s in steps: %s", w, w.Problems[0].Message)
	}
	g := &generator{cluster: c, workload: w, now: now}
	defer g.closeSource()
	if w.Labels[v1alpha1.RolloutLabel] == v1alpha1.RolloutOff {
		g.warn("Weir ignores %s until you remove its label %s=off", w, v1alpha1.RolloutLabel)
	}
	if err := g.findObjects(ctx, v1alpha1.WorkloadReference{Kind: w.Kind, Name: w.Name}); err != nil {
		return nil, err
	}
	if err := g.addTraffic(ctx); err != nil {
		return nil, err
	}
	g.checkConfigMaps()
	stored := g.Template.Spec.DeepCopy()
	g.beforeMetrics = g.findings
	if err := g.addAnalysis(ctx, saved); !errors.Is(err, discovery.ErrNotScraped) && g.inheritAnalysis(ctx) {
		g.preflight(ctx, c)
		return &g.Manifests, nil
	} else if err != nil {
		return nil, fmt.Errorf("%w for %s: %w", ErrNoAnalysis, w, err)
	}
	g.addSteps(ctx, stored.Metrics)
	if len(stored.Metrics) > 0 && !equality.Semantic.DeepEqual(*stored, g.Template.Spec) {
		g.warn("this changes the metrics of the analysis: 'kubectl diff -f -' shows how")
		if strings.HasPrefix(g.Template.Name, sharedPrefix) { // The other Rollouts must keep theirs.
			g.share()
		}
	}
	for _, old := range g.Template.Spec.Metrics {
		if !slices.ContainsFunc(g.written, func(m v1alpha1.Metric) bool { return m.Name == old.Name }) {
			g.warn("the template keeps metric %s as it is: remove it if 'kubectl weir check' finds no data for it", old.Name)
		}
	}
	g.preflight(ctx, c)
	return &g.Manifests, nil
}

// addAnalysis fills the template with the metrics that compare the two versions.
func (g *generator) addAnalysis(ctx context.Context, saved *exporters.Snapshot) error {
	if err := g.addMetrics(ctx, saved); err != nil {
		return err
	}
	if len(g.classTemplates) > 0 {
		g.warn("this analysis replaces the default of RolloutClass %s: to keep its templates, add them to spec.analysis.templateRefs", g.class.Name)
	}
	if len(g.written) > 0 {
		g.note("The analysis judges requests, but %s", exporters.Content)
	}
	schema := g.cluster.Schema(ctx, kindTemplate)
	if err := g.addCounters(schema); err != nil {
		return err
	}
	g.dropUnknownFields(schema)
	return nil
}

func (f *findings) note(format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, args...))
}

// warn adds a warning, unless it is empty or known.
func (f *findings) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != "" && !slices.Contains(f.Warnings, text) {
		f.Warnings = append(f.Warnings, text)
	}
}

// findObjects sets the Rollout and its template. It starts from those that exist, because applying a
// manifest removes the fields that it omits.
func (g *generator) findObjects(ctx context.Context, ref v1alpha1.WorkloadReference) error {
	var rollouts v1alpha1.RolloutList
	var templates v1alpha1.AnalysisTemplateList
	w := g.workload
	for _, list := range []client.ObjectList{&rollouts, &templates} {
		if err := g.cluster.List(ctx, list, client.InNamespace(w.Namespace)); err != nil && !meta.IsNoMatchError(err) {
			return explain.Cannot("look for an existing Rollout", err)
		}
	}
	g.Rollout = &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{WorkloadRef: ref}}
	g.Rollout.Namespace, g.Rollout.Name = w.Namespace, freeName(ref.Name, func(name string) bool {
		return name == v1alpha1.RolloutOff || slices.ContainsFunc(rollouts.Items, func(r v1alpha1.Rollout) bool { return r.Name == name })
	})
	if i := slices.IndexFunc(rollouts.Items, func(r v1alpha1.Rollout) bool {
		return r.Spec.WorkloadRef.Kind == ref.Kind && r.Spec.WorkloadRef.Name == ref.Name
	}); i >= 0 {
		g.Rollout = &rollouts.Items[i]
		g.note("Rollout %s exists, and keeps its traffic, steps and other settings", g.Rollout.Name)
	}
	r := g.Rollout
	g.templates = templates.Items
	name := freeName(r.Name, func(name string) bool {
		t := g.stored(name)
		return t != nil && (!uses(r, name) || metrics.Template{Spec: t.Spec}.SourceType() != v1alpha1.SourcePrometheus) ||
			slices.ContainsFunc(rollouts.Items, func(other v1alpha1.Rollout) bool { return other.Name != r.Name && uses(&other, name) })
	})
	for _, t := range templates.Items {
		if strings.HasPrefix(t.Name, sharedPrefix) && uses(r, t.Name) {
			name = t.Name
		}
	}
	g.Template = cmp.Or(g.stored(name), &v1alpha1.AnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: name}})
	g.findClass(ctx)
	if r.Spec.Analysis == nil {
		r.Spec.Analysis = g.classAnalysis()
	}
	if !uses(r, name) {
		r.Spec.Analysis.TemplateRefs = append(r.Spec.Analysis.TemplateRefs, v1alpha1.TemplateReference{Name: name})
	}
	if r.Spec.Analysis.Reports() {
		g.warn("the analysis only reports: remove enforcement: Report to let it roll back")
	}
	return nil
}

// stored returns a copy of the named template, or nil if it does not exist.
func (m *Manifests) stored(name string) *v1alpha1.AnalysisTemplate {
	if i := slices.IndexFunc(m.templates, func(t v1alpha1.AnalysisTemplate) bool { return t.Name == name }); i >= 0 {
		return m.templates[i].DeepCopy()
	}
	return nil
}

// share names the template after its spec, so that equal ones become one. If it exists, it keeps the user's edits.
func (m *Manifests) share() {
	spec, _ := json.Marshal(m.Template.Spec) // A spec has no value that can fail.
	name := fmt.Sprintf("%s%08x", sharedPrefix, crc32.ChecksumIEEE(spec))
	for i, ref := range m.Rollout.Spec.Analysis.TemplateRefs {
		if ref.Name == m.Template.Name && cmp.Or(ref.Kind, kindTemplate) == kindTemplate {
			m.Rollout.Spec.Analysis.TemplateRefs[i].Name = name
		}
	}
	m.Template.Name = name
	m.Template = cmp.Or(m.stored(name), m.Template)
}

// findClass sets the class of the Rollout.
func (g *generator) findClass(ctx context.Context) {
	var classes v1alpha1.RolloutClassList
	var namespace corev1.Namespace
	if g.isClassUnknown = apierrors.IsForbidden(g.cluster.List(ctx, &classes)); len(classes.Items) > 0 {
		_ = g.cluster.Get(ctx, client.ObjectKey{Name: g.Rollout.Namespace}, &namespace) // Without its labels, the default class is assumed.
	}
	g.class = class.Of(g.Rollout, namespace.Labels, classes.Items).Class
}

// classAnalysis returns the settings of the class's default analysis, without its templates.
func (g *generator) classAnalysis() *v1alpha1.Analysis {
	if g.isClassUnknown {
		g.warn("you may not list RolloutClasses: if this namespace has one, this analysis replaces its default")
	}
	settings := cmp.Or(class.Effective(g.Rollout, g.class).Spec.Analysis.DeepCopy(), &v1alpha1.Analysis{})
	g.classTemplates, settings.TemplateRefs = settings.TemplateRefs, nil
	return settings
}

// inheritAnalysis reports whether the class has an analysis that works for the workload. If so, it drops the
// new one and the messages about it, and completes the Rollout.
func (g *generator) inheritAnalysis(ctx context.Context) bool {
	var all v1alpha1.AnalysisTemplateSpec
	for _, ref := range g.classTemplates {
		t, _, _ := analysis.NewCatalog(g.cluster).Template(ctx, g.Rollout.Namespace, ref, "") // The command check reports its problems.
		all.Metrics, all.Parameters = append(all.Metrics, t.Spec.Metrics...), append(all.Parameters, t.Spec.Parameters...)
	}
	if len(all.Metrics) == 0 || g.signals == nil && slices.ContainsFunc(all.Metrics, metrics.UsesRequestSignal) {
		return false
	}
	g.findings, g.Rollout.Spec.Analysis, g.Template.Spec = g.beforeMetrics, nil, all
	g.note("The analysis is that of RolloutClass %s: 'kubectl weir check' shows whether it has data, and what it misses", g.class.Name)
	g.addSteps(ctx, nil)
	g.Template = nil
	return true
}

// uses reports whether r refers to the named AnalysisTemplate.
func uses(r *v1alpha1.Rollout, template string) bool {
	return r.Spec.Analysis != nil && slices.ContainsFunc(r.Spec.Analysis.TemplateRefs, func(ref v1alpha1.TemplateReference) bool {
		return ref.Name == template && (ref.Kind == "" || ref.Kind == kindTemplate)
	})
}

// freeName returns base, shortened to the limit for a Rollout, with a number if that is taken.
func freeName(base string, isTaken func(string) bool) string {
	for n, suffix := 2, ""; ; n, suffix = n+1, fmt.Sprint("-", n) {
		if name := strings.TrimRight(base[:min(len(base), MaxNameLength-len(suffix))], "-.") + suffix; !isTaken(name) {
			return name
		}
	}
}
