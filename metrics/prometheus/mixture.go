package prometheus

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// The query API does not say which labels are external ones, so they are known by their usual names.
var (
	// clusterLabels have one value in all targets of a job.
	clusterLabels = []string{"cluster", "cluster_id", "cluster_name", "k8s_cluster", "k8s_cluster_name", "k8s.cluster.name", "kube_cluster", "kubernetes_cluster"}
	// replicaLabels name the server that has scraped a target. They differ between the shards of one cluster.
	replicaLabels = []string{"prometheus", "prometheus_replica", "__replica__", "receive_replica"}
	// externalLabels have one value in each pod.
	externalLabels = slices.Concat(clusterLabels, []string{"datacenter", "dc", "env", "environment", "location", "project_id", "region", "site", "tenant_id", "replica"}, replicaLabels)
)

// targetLookback is long enough to hold several scrapes of a target.
const targetLookback = 5 * time.Minute

// An origin holds the labels of a series, and the times of its first and last sample.
type origin struct {
	labels      map[string]string
	first, last time.Time
}

// A conflict is a pair of series that differ in a label that should have one value. a ends last.
type conflict struct {
	label string
	a, b  origin
}

// checkInputs returns an error if a selector of a query reads a mixture. The query's own result
// does not show that, because an aggregation drops the labels.
func (s *Source) checkInputs(ctx context.Context, namespace, query string, points metrics.QueryRange) error {
	by := slices.Concat([]string{model.JobLabel, model.InstanceLabel, s.spec.NamespaceLabel, s.spec.PodLabel}, externalLabels)
	if !strings.Contains(s.spec.PodLabel, ".") { // The server may not parse names with dots.
		by = slices.DeleteFunc(by, func(label string) bool { return strings.Contains(label, ".") })
	}
	for _, input := range promql.Inputs(query, by) {
		matrix, err := s.matrix(ctx, namespace, input, points)
		if err != nil {
			return err
		}
		var series collection
		series.add(seriesOf(matrix), time.Time{}, metrics.Never(points.Start))
		if err := s.checkMixture(ctx, namespace, input, originsOfSeries(series.list)); err != nil {
			return err
		}
	}
	return nil
}

// checkMixture returns an error if the answer to a query has series of several clusters or replicas. A pattern
// for the label, in the query or the source's matchers, asks for several values.
func (s *Source) checkMixture(ctx context.Context, namespace, query string, answer []origin) error {
	for _, c := range s.conflicts(answer) {
		if sent, _ := s.match(query); promql.HasPattern(sent, c.label) {
			continue
		}
		targets, err := s.targets(ctx, namespace, c)
		if err != nil {
			return err
		}
		if confirmed, ok := c.confirm(targets); ok {
			return confirmed.err()
		}
		if len(targets) == 0 && c.isLikely() {
			switch isOwn, err := s.isOwnLabel(ctx, namespace, c, answer); {
			case err != nil:
				return err
			case !isOwn:
				return c.err()
			}
		}
	}
	return nil
}

// isOwnLabel reports whether all series of an answer have the label of c, and none of the namespace's targets.
// It decides for series without a target, such as those of recording rules and of pods that are gone.
func (s *Source) isOwnLabel(ctx context.Context, namespace string, c conflict, answer []origin) (bool, error) {
	// The replicas that evaluate rules may scrape nothing.
	if c.isOfReplicas() || slices.ContainsFunc(answer, func(o origin) bool { return o.labels[c.label] == "" }) {
		return false, nil
	}
	for _, name := range targetMetrics {
		all := promql.Selector{}.Named(name).With(s.spec.NamespaceLabel, namespace)
		if found, err := s.vector(ctx, namespace, fmt.Sprintf("group(%s)", all.Without(c.label, "")), c.a.last); err != nil || len(found) > 0 {
			return false, err
		}
		if found, err := s.vector(ctx, namespace, fmt.Sprintf("group(%s)", all), c.a.last); err != nil || len(found) > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// conflicts returns at most two conflicts for each job and label: one within a pod, and one within the job.
func (s *Source) conflicts(answer []origin) (found []conflict) {
	type group struct {
		job, namespace, pod string
		isPod               bool
	}
	for _, label := range externalLabels {
		if !slices.ContainsFunc(answer, func(o origin) bool { return o.labels[label] != answer[0].labels[label] }) {
			continue
		}
		// Each series is paired with the newest of its group, because one that has ended may overlap no other.
		slices.SortStableFunc(answer, func(a, b origin) int { return b.last.Compare(a.last) })
		newest, chosen := map[group]origin{}, map[group]int{}
		add := func(g group, o origin) {
			if _, ok := newest[g]; !ok {
				newest[g] = o
			}
			c, kind := conflict{label, newest[g], o}, group{job: g.job, isPod: g.isPod}
			switch i, ok := chosen[kind]; {
			case c.a.labels[label] == c.b.labels[label]:
			case !ok:
				chosen[kind], found = len(found), append(found, c)
			case c.isLikely() && !found[i].isLikely():
				found[i] = c
			}
		}
		for _, o := range answer {
			job := o.labels[model.JobLabel]
			// Recording rules drop the target, and may keep any label of an application.
			if pod := cmp.Or(o.labels[s.spec.PodLabel], o.labels[model.InstanceLabel]); pod != "" || slices.Contains(replicaLabels, label) {
				add(group{job, o.labels[s.spec.NamespaceLabel], pod, true}, o)
			}
			// No value counts as one: a Prometheus that receives other clusters' series does not label its own.
			if slices.Contains(clusterLabels, label) {
				add(group{job: job}, o)
			}
		}
	}
	return found
}

// targets returns the series that describe the targets of a conflict, or nil unless both have one. These
// have the external labels, but none of the application's. A gateway's are in another namespace.
func (s *Source) targets(ctx context.Context, namespace string, c conflict) ([]origin, error) {
	a, b := c.a.labels[model.InstanceLabel], c.b.labels[model.InstanceLabel]
	selector := promql.Selector{}.With(model.JobLabel, c.a.labels[model.JobLabel]).With(model.InstanceLabel, a, b)
	over, budget := span{start: c.b.last.Add(-targetLookback), end: c.a.last, portion: timePerQuery}, maxSamples
	for _, name := range targetMetrics {
		series, err := cmp.Or(s.unconfined, s).raw(ctx, namespace, selector.Named(name), over, &budget)
		has := func(instance string) bool {
			return slices.ContainsFunc(series, func(s metrics.Series) bool { return s.Labels[model.InstanceLabel] == instance })
		}
		if err != nil || has(a) && has(b) {
			return originsOfSeries(series), err
		}
	}
	return nil, nil
}

// confirm returns the conflict among the targets of c, if they had two values of the label at the same time.
func (c conflict) confirm(targets []origin) (conflict, bool) {
	for i, a := range targets {
		for _, b := range targets[:i] {
			if pair := (conflict{c.label, a, b}); a.labels[c.label] != b.labels[c.label] && pair.overlaps() {
				return pair, true
			}
		}
	}
	return c, false
}

func (c conflict) isOfReplicas() bool { return strings.Contains(c.label, "replica") }

func (c conflict) overlaps() bool { return !c.a.first.After(c.b.last) && !c.b.first.After(c.a.last) }

// isLikely reports whether the series neither follow each other nor come from one scrape.
func (c conflict) isLikely() bool {
	instance := c.a.labels[model.InstanceLabel]
	isOneScrape := instance != "" && instance == c.b.labels[model.InstanceLabel] && c.a.last.Equal(c.b.last)
	return c.overlaps() && (!isOneScrape || slices.Contains(replicaLabels, c.label))
}

func (c conflict) err() error {
	const maxValue = 40
	a, b := plaintext.Sanitize(c.a.labels[c.label], maxValue), plaintext.Sanitize(c.b.labels[c.label], maxValue)
	remedy := "select this cluster in the MetricSource's spec.prometheus.matchers"
	if c.isOfReplicas() {
		remedy = "have the server deduplicate them, or select one in the MetricSource's spec.prometheus.matchers"
	}
	return &metrics.Error{Failure: metrics.MixedSeries, Message: fmt.Sprintf("the source mixes series with %[1]s=%[2]q and %[1]s=%[3]q: %[4]s", c.label, min(a, b), max(a, b), remedy)}
}

func originsOfSeries(series []metrics.Series) []origin {
	list := make([]origin, 0, len(series))
	for _, s := range series {
		if n := len(s.Samples); n > 0 {
			list = append(list, origin{s.Labels, s.Samples[0].Time, s.Samples[n-1].Time})
		}
	}
	return list
}

func originsOfHistograms(histograms []metrics.Histogram) (list []origin) {
	for _, h := range histograms {
		if n := len(h.Samples); n > 0 {
			list = append(list, origin{h.Labels, h.Samples[0].Time, h.Samples[n-1].Time})
		}
	}
	return list
}
