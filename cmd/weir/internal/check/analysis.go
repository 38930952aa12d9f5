package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/words"
)

// analysis checks each source and metric, and then lists the faults that none of them shows.
func (c *checker) analysis(ctx context.Context) {
	r, add := c.Rollout, c.add("analysis")
	switch {
	case r.Spec.Analysis == nil && c.ClassErr != nil:
		add(c.incomplete(c.ClassErr))
		return
	case r.Spec.Analysis == nil:
		add(fail, words.NoAnalysis(r))
		return
	case r.Spec.Analysis.Reports():
		add(fail, words.NoAnalysis(r))
	}
	mayJudge, hasCounters, before := false, false, len(c.Lines)
	for _, ref := range r.Spec.Analysis.TemplateRefs {
		t, problem, err := analysis.NewCatalog(c.cluster).Template(ctx, r.Namespace, ref, "")
		mayJudge = mayJudge || t.Ref == "" || slices.ContainsFunc(t.Spec.Metrics, metrics.NeedsData)
		hasCounters = hasCounters || slices.ContainsFunc(t.Spec.Metrics, plan.IsRequiredCounters)
		switch {
		case problem != "":
			add(fail, problem)
		case t.Ref == "":
			add(c.incomplete(err))
		default: // Any error is about the source.
			c.template(ctx, t)
		}
	}
	switch {
	case mayJudge:
	case !hasCounters:
		add(fail, "nothing judges a release, because every metric is Advisory, of type Neighbors or a Gauge with a limit: make a Ratio of errors Required")
	case len(c.working) == 0 && !c.IsIncomplete:
		add(fail, "nothing judges a release until the metric of type Counters has data")
	}
	if !c.IsIncomplete && !(&Report{Lines: c.Lines[before:]}).Failed() {
		c.blindSpots(ctx)
	}
}

// holds reports whether a step would wait for m, whose check has failed. err is the error of its query, if any.
func holds(m v1alpha1.Metric, err error) bool {
	return metrics.NeedsData(m) || m.Neighbors != nil && m.Role != v1alpha1.RoleAdvisory && err != nil
}

func (c *checker) template(ctx context.Context, t metrics.Template) {
	s, err := c.sourceOf(ctx, t)
	if err != nil {
		c.add("source")(c.incomplete(err))
		s = &source{podsErr: errNoSource, signalsErr: errNoSource}
	}
	c.templates = append(c.templates, sourcedTemplate{t, s})
	for _, m := range t.Spec.Metrics {
		alone := t
		alone.Spec.Metrics = []v1alpha1.Metric{m}
		result, message, err := c.metric(ctx, s, alone)
		switch {
		case errors.Is(err, discovery.ErrNotScraped), metrics.MixedSeries.Describes(err):
			result, message = fail, err.Error()
		case err != nil:
			result, message, c.IsIncomplete = unknown, err.Error(), c.IsIncomplete || m.Role != v1alpha1.RoleAdvisory
		case result != fail && (metrics.NeedsData(m) || plan.IsRequiredCounters(m)):
			c.working = append(c.working, m)
			if m.Ratio != nil && m.Ratio.Signal != "" {
				c.signals = s.signals.Counters
			}
		}
		if result == fail && !holds(m, err) {
			result = warn
		}
		if result == pass && m.Role == v1alpha1.RoleAdvisory {
			message += "; it is Advisory, and rolls nothing back in that role"
		}
		c.add("metric "+m.Name)(result, message)
	}
	if s.Source != nil && s.podsErr == nil && slices.ContainsFunc(t.Spec.Metrics, plan.IsRequiredCounters) {
		c.add("logs")(c.logs(ctx, s))
	}
}

// metric checks the only metric of a template.
func (c *checker) metric(ctx context.Context, s *source, t metrics.Template) (v1alpha1.CheckResult, string, error) {
	m := t.Spec.Metrics[0]
	for _, key := range evaluate.PodLabels(t) {
		if !c.workload.HasPodLabel(key) {
			return fail, fmt.Sprintf("the pods of %s lack the label %s: set it in the pod template, with a new value for each release", c.workload, key), nil
		}
	}
	switch {
	case t.SourceType() != v1alpha1.SourcePrometheus, m.Neighbors != nil && m.Neighbors.Signal != "":
		return unknown, "it is queried only during a release", nil
	case metrics.UsesRequestSignal(m) && m.Latency != nil && s.signals.IsCoarse:
		return warn, "nearly all requests are in one wide bucket, which hides a slowdown: give the gateway's histogram bounds around the usual duration", nil
	case metrics.UsesRequestSignal(m):
		if m.Ratio != nil && s.signals.HasFailures || m.Latency != nil && s.signals.HasDurations {
			return pass, "the gateway or mesh has its series", nil
		}
		return fail, "no gateway or mesh has series of this signal for the workload: send requests through the route, and check that its proxies are scraped", s.signalsErr
	case s.Source == nil, s.podsErr != nil && (m.Ratio != nil || m.Latency != nil || m.Type == v1alpha1.MetricCounters):
		return unknown, "", cmp.Or(s.podsErr, errNoSource)
	}
	if result, message, err := c.canary(ctx, s, m, t); result != pass || err != nil {
		return result, message, err
	}
	all := metrics.Owners{Namespace: c.workload.Namespace, Workload: c.workload.Name, WorkloadKind: c.workload.Kind}
	empty, known, err := evaluate.PreflightPods(ctx, s.Source.Source, t, all, c.Now)
	switch {
	case err != nil:
		return unknown, "", err
	case empty != nil:
		return fail, empty.Why, nil
	case m.Condition != nil:
		message, ok, err := evaluate.TryCondition(ctx, s.Source.Source, t, *m.Condition, all, c.Now)
		if !ok { // The query may have no value until there is a canary.
			return unknown, message, err
		}
		return pass, message, nil
	case m.Type == v1alpha1.MetricCounters:
		result, message := c.counters(ctx, s, m)
		return result, message, nil
	case !known:
		return unknown, "the pods have no samples to check it against", nil
	case m.Count != nil:
		return pass, "its selector fits the pods' series so far", nil
	}
	findings, err := evaluate.Diagnose(ctx, s.Source.Source, t, s.pods, c.workload.Probes, c.Now)
	result, message := pass, "the pods have its series"
	for _, f := range findings {
		switch f.Kind {
		case evaluate.CountersDrop:
			return fail, f.Message, nil
		case evaluate.CoarseBuckets:
			result = warn
		case evaluate.CountsProbes:
		}
		message += "; " + f.Message
	}
	return result, message, err
}

func (c *checker) blindSpots(ctx context.Context) {
	if slices.ContainsFunc(c.working, func(m v1alpha1.Metric) bool { return !metrics.UsesRequestSignal(m) && m.Condition == nil }) {
		if missed := c.cluster.MissedCanary(ctx, c.Rollout.Spec.Traffic, c.workload, c.services, c.routing.Backends); missed != "" {
			c.add("scraping")(warn, missed)
		}
	}
	if len(c.services) > 0 && slices.ContainsFunc(c.working, func(m v1alpha1.Metric) bool { return m.Ratio != nil || m.Latency != nil }) {
		c.add("analysis")(pass, "it judges requests, but "+exporters.Content)
	}
	spots, err := c.missed(ctx)
	if err != nil {
		c.add("faults")(unknown, fmt.Sprint("cannot tell which ones the metrics miss: ", err))
	}
	prefix := ""
	if slices.ContainsFunc(c.working, func(m v1alpha1.Metric) bool { return m.Condition != nil || m.Count != nil }) {
		prefix = "unless a Condition or a Count covers this, "
	}
	for _, b := range spots {
		c.add(string(b.Kind))(warn, prefix+b.Message)
	}
}

// missed returns the blind spots with the remedies for the pods' library, or else with general ones.
func (c *checker) missed(ctx context.Context) ([]exporters.BlindSpot, error) {
	for _, s := range c.sources {
		if s.Source == nil || s.podsErr != nil {
			continue
		}
		snapshot, err := exporters.Read(ctx, s, s.pods, metrics.CompleteUntil(s.Source, c.Now))
		if err != nil {
			return nil, err
		}
		if all, err := exporters.Suggest(snapshot, c.workload.Probes); err == nil {
			if !c.workload.ServesUsers(c.services, all) && !slices.ContainsFunc(c.working, metrics.NeedsData) {
				break
			}
			return exporters.Missed(c.working, c.signals, all...), nil
		}
	}
	if len(c.services) == 0 && c.routingErr == nil {
		return nil, nil // The workload serves no requests.
	}
	return exporters.Missed(c.working, c.signals), nil
}
