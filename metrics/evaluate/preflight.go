package evaluate

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/diagnose"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/promql"
)

// Validate checks a template without querying a server. It reports invalid queries, selectors and
// numbers, and unknown placeholders. Each error names its field below path.
func Validate(spec v1alpha1.AnalysisTemplateSpec, path *field.Path) field.ErrorList {
	return diagnose.Validate(spec, path)
}

// ValidateArgs reports template arguments that are missing, unknown, or make a query invalid.
func ValidateArgs(spec v1alpha1.AnalysisTemplateSpec, args map[string]string, path *field.Path) field.ErrorList {
	return diagnose.ValidateArgs(spec, args, path)
}

// ValidateScope returns an error for the first Condition of a template that cannot be confined to
// a scope. It skips queries that ValidateArgs refuses.
func ValidateScope(template metrics.Template, scope promql.Scope) error {
	return diagnose.ValidateScope(template, scope)
}

// ValidateSource returns an error for the first metric of a valid template that a source cannot
// measure. namespace is empty if it is not known.
func ValidateSource(template metrics.Template, source *v1alpha1.MetricSourceSpec, namespace string) error {
	return diagnose.ValidateSource(template, source, namespace)
}

// Suspect finds likely mistakes in a valid template without querying a server, such as selectors that
// match nothing or match both versions. Each error names its field below path.
func Suspect(spec v1alpha1.AnalysisTemplateSpec, path *field.Path) field.ErrorList {
	return diagnose.Suspect(spec, path)
}

// EmptyMetric describes a metric that matches no series of a workload's pods.
type EmptyMetric struct {
	// Metric is the metric's name. Why describes the problem and suggests a fix.
	Metric, Why string
	// Sure is true if the metric can never match. Otherwise the workload may just have had no events yet.
	Sure bool
}

// Preflight checks a template against a Deployment's current pods. It returns the first metric that would
// have no data in a release, or nil. known is false if the source has neither scraped the pods nor any
// series that explains why.
func Preflight(ctx context.Context, source metrics.Source, template metrics.Template, namespace, workload string, now time.Time) (empty *EmptyMetric, known bool, err error) {
	return PreflightPods(ctx, source, template, metrics.Owners{Namespace: namespace, Workload: workload}, now)
}

// PreflightPods is like Preflight for the pods of any kind of workload.
func PreflightPods(ctx context.Context, source metrics.Source, template metrics.Template, workload metrics.Owners, now time.Time) (empty *EmptyMetric, known bool, err error) {
	found, known, err := diagnose.Preflight(ctx, source, template, workload, now)
	return (*EmptyMetric)(found), known, err
}

// TryCondition runs the query of a Condition once, with all pods of a workload as both versions. It describes
// the result, and reports whether that is a usable value.
func TryCondition(ctx context.Context, source metrics.Source, template metrics.Template, m v1alpha1.ConditionMetric, workload metrics.Owners, now time.Time) (result string, ok bool, err error) {
	return diagnose.TryCondition(ctx, source, template, m, workload, now)
}

// ExplainUnscraped explains why a source has no samples of the canary's pods in a release, or returns "". isUnseen is
// true if the analysis lacks such samples. Otherwise, a port that fails beside one that works may just have no metrics.
func ExplainUnscraped(ctx context.Context, source metrics.Source, template metrics.Template, release metrics.Request, isUnseen bool) (string, error) {
	if len(release.CanaryPods) == 0 {
		return "", nil
	}

	release.Now = metrics.CompleteUntil(source, release.Now)
	canary, err := diagnose.NewLookup(metrics.ForTemplate(source, template), &release, release.CanaryPods).Targets(ctx, release.Start)
	if err != nil {
		return "", err
	}
	if !canary.MissesPods() && !isUnseen {
		return "", nil
	}

	return canary.Explain(), nil
}

// ExplainRename explains that the canary of a release has renamed the series of a Ratio or Latency, or returns "".
func ExplainRename(ctx context.Context, source metrics.Source, template metrics.Template, metric v1alpha1.Metric, release metrics.Request) (string, error) {
	isOfPods := (metric.Ratio != nil || metric.Latency != nil) && !metrics.UsesRequestSignal(metric)
	if !isOfPods || len(release.CanaryPods) == 0 || len(release.StablePods) == 0 {
		return "", nil
	}
	source, release.Now = metrics.ForTemplate(source, template), metrics.CompleteUntil(source, release.Now)
	e := evaluation{request: feed.Request{Request: release}}
	c, err := e.parseEvents(metric)
	if err != nil {
		return "", err
	}

	canary, stable := diagnose.NewLookup(source, &release, release.CanaryPods), diagnose.NewLookup(source, &release, release.StablePods)
	successor, err := diagnose.FindSuccessor(ctx, canary, stable, c.Measure)
	if successor == "" {
		return "", err
	}
	return diagnose.RenameText(c.Total[0].Name(), successor), nil
}

// Finding describes a metric whose data can mislead.
type Finding struct {
	Metric  string
	Kind    FindingKind
	Message string
}

// FindingKind is a way in which a metric that has data can mislead.
type FindingKind int

// Kinds of findings, from the mildest to the worst.
const (
	// CountsProbes means that a selector includes probes. The analysis leaves them out.
	CountsProbes = FindingKind(diagnose.CountsProbes)
	// CoarseBuckets means that nearly all requests are in the first or the last bucket of a histogram.
	CoarseBuckets = FindingKind(diagnose.CoarseBuckets)
	// CountersDrop means that counters drop without a restart.
	CountersDrop = FindingKind(diagnose.CountersDrop)
)

// Diagnose checks the recent data of a template's Ratio and Latency metrics in a few pods. [PreflightPods]
// reports the metrics that have none.
func Diagnose(ctx context.Context, source metrics.Source, template metrics.Template, workload metrics.Owners, list []metrics.Probe, now time.Time) ([]Finding, error) {
	found, err := diagnose.Diagnose(ctx, source, template, workload, list, now)
	var findings []Finding
	for _, f := range found {
		findings = append(findings, Finding{f.Metric, FindingKind(f.Kind), f.Message})
	}
	return findings, err
}
