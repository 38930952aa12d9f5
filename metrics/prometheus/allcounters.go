package prometheus

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// maxPodSeries limits the work of the server, and maxPodCounters the size of its answer.
	maxPodSeries, maxPodCounters = 50_000, 1000
	// seriesMetric is the number of series that a scrape has stored.
	seriesMetric = "scrape_samples_post_metric_relabeling"
	// nameLabel holds a copy of the metric's name, which operators ignore or drop.
	nameLabel = "weir_name"
)

var _ metrics.CounterReader = &Source{}

// CheckSeriesCount implements metrics.CounterReader.
func (s *Source) CheckSeriesCount(ctx context.Context, pods metrics.Owners, at time.Time) error {
	excess, err := s.vector(ctx, pods.Namespace, excessQuery(s.ofPods(pods)), at)
	if err != nil || len(excess) == 0 {
		return err
	}
	return tooManySeries(float64(excess[0].Value))
}

// AllCounters implements metrics.CounterReader.
func (s *Source) AllCounters(ctx context.Context, pods metrics.Owners, points metrics.QueryRange) (all metrics.PodCounters, err error) {
	matrix, err := s.matrix(ctx, pods.Namespace, s.countersQuery(pods), points)
	if err != nil {
		return all, err
	}
	perPod := map[string]int{}
	for _, series := range seriesOf(matrix) {
		name := series.Labels[nameLabel]
		series.Owner, series.Labels[model.MetricNameLabel] = series.Labels[s.spec.PodLabel], name
		delete(series.Labels, nameLabel)
		switch {
		case len(series.Samples) == 0:
		case name == seriesMetric:
			return metrics.PodCounters{}, tooManySeries(series.Samples[0].Value)
		case name == "up":
			all.Scrapes = append(all.Scrapes, series)
		case perPod[series.Owner] == maxPodCounters:
			return metrics.PodCounters{}, tooLarge("a pod has more than %d counters: look for a label such as error or reason that has many values", maxPodCounters)
		default:
			perPod[series.Owner]++
			all.Counters = append(all.Counters, series)
		}
	}
	return all, nil
}

// ofPods selects the series of the pods, except those of Linkerd's proxy. It lacks a metric name.
func (s *Source) ofPods(pods metrics.Owners) promql.Selector {
	inNamespace := promql.Selector{}.With(s.spec.NamespaceLabel, pods.Namespace)
	if pods.Workload != "" {
		return inNamespace.OfWorkloadKind(s.spec.PodLabel, pods.WorkloadKind, pods.Workload).WithoutProxy()
	}

	return inNamespace.With(s.spec.PodLabel, pods.Names...).WithoutProxy()
}

// countersQuery returns the query of AllCounters. It avoids increase, which fails for several metric names and
// misses the events with which a series begins.
func (s *Source) countersQuery(pods metrics.Owners) string {
	of, pod := s.ofPods(pods), s.spec.PodLabel
	if !model.LegacyValidation.IsValidLabelName(pod) {
		pod = strconv.Quote(pod)
	}
	named := func(query, name string) string {
		return fmt.Sprintf(`label_replace(%s, %q, %q, "__name__", "(.*)")`, query, nameLabel, name)
	}
	by := pod + "," + strings.Join(promql.OutcomeLabels(), ",")
	scrapes := fmt.Sprintf("((timestamp(%[1]s) and %[1]s == 1) or timestamp(%[2]s))", of.Named("up"), of.Named(metrics.TargetInfo))
	counters := of.AnyCounter()
	// Servers without UTF-8 names refuse to group by OpenTelemetry's labels, but accept them as an argument.
	for _, label := range []string{promql.ErrorTypeLabel, promql.StatusCodeLabel} {
		counters = fmt.Sprintf(`label_replace(%s, %q, "$1", %q, "(.+)")`, counters, strings.ReplaceAll(label, ".", "_"), label)
	}
	sums := named(fmt.Sprintf("sum by (__name__,job,%s) (%s)", by, counters), "$1")
	// The kubelet also has series about a pod, but from another job. A pod that two jobs scrape counts once.
	own := fmt.Sprintf("max by (%s,%s) (%s and on (job,%s) %s)", nameLabel, by, sums, pod, scrapes)
	return fmt.Sprintf("topk by (%s) (%d, %s > 0) or %s or %s", pod, maxPodCounters+1, own,
		named(fmt.Sprintf("max by (%s) %s", pod, scrapes), "up"), named(excessQuery(of), seriesMetric))
}

// excessQuery has a result if one of the pods has too many series.
func excessQuery(pods promql.Selector) string {
	return fmt.Sprintf("max(%s) > %d", pods.Named(seriesMetric), maxPodSeries)
}

func tooManySeries(number float64) error {
	return tooLarge("a pod has %.0f series, and the limit is %d: export fewer, or name the important ones in metrics of type Count", number, maxPodSeries)
}
