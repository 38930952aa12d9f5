package generate

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/exporters"
)

// addMetrics fills the template with the signals that have series. The pods' metrics supply the rest.
func (g *generator) addMetrics(ctx context.Context, saved *exporters.Snapshot) error {
	object, err := g.findSource(ctx, saved == nil && g.cluster.Flags.URL == "")
	if err != nil {
		return err
	}
	g.sourceObject, g.beforeMetrics = object, g.findings
	if saved != nil {
		if saved.IsEmpty {
			return errors.New("the file of --metrics is empty: save what a pod's metrics endpoint returns")
		}
		g.note("A file does not show whether Prometheus scrapes the pods: 'kubectl weir check' does")
		return g.addPodMetrics(ctx, *saved, metrics.Owners{})
	}
	source, err := g.open(ctx, object)
	if err != nil {
		return err
	}
	g.source = source
	signals, err := source.Signals(ctx, g.routing, g.now)
	if err != nil {
		return err
	}
	if g.signals = signals.Counters; signals.HasFailures {
		g.note("The gateway or mesh counts the requests, so the analysis uses its signals")
		g.set(v1alpha1.Metric{Name: "request-errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}})
	}
	if signals.HasDurations && !signals.IsCoarse {
		g.set(v1alpha1.Metric{Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Signal: v1alpha1.SignalRequestDuration}})
	}
	unseen := exporters.Missed(g.written, g.signals)
	// The pods may still tell endpoints apart, but that is not worth a metric that has no data for the canary.
	if len(unseen) == 0 && g.missedCanary(ctx) != "" {
		return nil
	}
	if err = g.readPods(ctx, source); err == nil || !signals.HasFailures {
		return err
	}
	for _, b := range unseen {
		g.warn("%s", b.Message)
	}
	g.note("The pods' metrics add nothing: %v", err)
	return nil
}

// open connects to a source. It gives a new one the labels under which the pods are scraped.
func (g *generator) open(ctx context.Context, object *v1alpha1.MetricSource) (*discovery.Source, error) {
	source, err := g.cluster.Open(ctx, object)
	if err != nil || object.ResourceVersion != "" {
		return source, err
	}
	pods, _ := source.Scraped(ctx, g.workload, g.now) // readPods reports the error.
	if pods.Label == "" {
		return source, nil
	}
	source.Close()
	object.Spec.Prometheus.PodLabel, object.Spec.Prometheus.NamespaceLabel = pods.Label, pods.NamespaceLabel
	return g.cluster.Open(ctx, object)
}

func (g *generator) closeSource() {
	if g.source != nil {
		g.source.Close()
	}
}

// readPods adds the metrics for the pods' series in source.
func (g *generator) readPods(ctx context.Context, source *discovery.Source) error {
	pods, err := source.Scraped(ctx, g.workload, g.now)
	if err != nil {
		return err
	}
	if _, err := source.TryCounters(ctx, pods, metrics.CompleteUntil(source, g.now)); metrics.BadQuery.Describes(err) || metrics.AnswerTooLarge.Describes(err) {
		g.countersErr = err
	} else if err != nil { // The next attempt may succeed.
		return err
	}
	snapshot, err := exporters.Read(ctx, source, pods, metrics.CompleteUntil(source, g.now))
	if err != nil {
		return err
	}
	if err := g.addPodMetrics(ctx, snapshot, pods); err != nil {
		return err
	}
	findings, err := evaluate.Diagnose(ctx, source.Source, metrics.Template{Spec: g.Template.Spec}, pods, g.workload.Probes, g.now)
	for _, f := range findings {
		if f.Kind != evaluate.CountsProbes { // The blind spots cover those.
			g.warn("metric %s: %s", f.Metric, f.Message)
		}
	}
	return err
}

// addPodMetrics adds metrics for the faults that are not seen yet, and warns of those that remain. pods are
// the owners of s, unless it is from a file.
func (g *generator) addPodMetrics(ctx context.Context, s exporters.Snapshot, pods metrics.Owners) error {
	all, err := exporters.Suggest(s, g.workload.Probes)
	switch {
	case err != nil && len(g.written) > 0: // The signals are in use already.
		return err
	case !g.workload.ServesUsers(g.services, all):
		if g.source != nil {
			if s.Counters, err = exporters.ReadCounters(ctx, g.source, pods, metrics.CompleteUntil(g.source, g.now)); err != nil {
				return err
			}
		}
		return g.withoutRequests(ctx, s, len(all) > 0)
	}
	unseen := exporters.Missed(g.written, g.signals)
	for _, a := range all {
		g.note("The pods' metrics look like those of %s", cmp.Or(a.Library, "an unknown library: check that the selectors count users' requests"))
		if len(a.OtherCounters) > 0 {
			g.note("Of several counters, the analysis uses the one with the most requests, %s, and not %s", a.Metrics[0].Ratio.Total, countersText(a.OtherCounters))
		}
		for _, m := range a.Metrics {
			if m.Ratio != nil && exporters.CountsInstead(string(m.Ratio.Bad), string(m.Ratio.Total)) {
				g.note("It counts an exception instead of its request, so Weir adds the exceptions to their total")
			}
			g.keepBy(m, s)
			hasSlices := m.Ratio != nil && m.Ratio.By != nil
			if hasSlices || slices.ContainsFunc(unseen, func(b exporters.BlindSpot) bool { return (b.Kind == exporters.Latency) == (m.Latency != nil) }) {
				g.set(m)
			}
		}
	}
	for _, b := range exporters.Missed(g.written, g.signals, all...) {
		if b.Kind != exporters.Panics { // The metrics do not show whether that is fixed.
			b.Message += ", and run init again"
		}
		g.warn("%s", b.Message)
	}
	g.warn("%s", g.missedCanary(ctx))
	return nil
}

func (g *generator) missedCanary(ctx context.Context) string {
	return g.cluster.MissedCanary(ctx, g.Rollout.Spec.Traffic, g.workload, g.services, g.routing.Backends)
}

// set adds a metric to the template. If one of that name and type exists, it keeps its role and limits.
func (g *generator) set(m v1alpha1.Metric) {
	all := &g.Template.Spec.Metrics
	m.Name = freeName(m.Name, func(name string) bool {
		return slices.ContainsFunc(*all, func(old v1alpha1.Metric) bool { return old.Name == name && old.Type != m.Type })
	})
	g.written = append(g.written, m)
	i := slices.IndexFunc(*all, func(old v1alpha1.Metric) bool { return old.Name == m.Name })
	if i < 0 {
		*all = append(*all, m)
		return
	}
	old := &(*all)[i]
	if m.Ratio != nil {
		m.Ratio.MaxRatio, m.Ratio.Tolerance = old.Ratio.MaxRatio, old.Ratio.Tolerance
	} else {
		m.Latency.Tolerance = old.Latency.Tolerance
	}
	old.Ratio, old.Latency = m.Ratio, m.Latency
}
