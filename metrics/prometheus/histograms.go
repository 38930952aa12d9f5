package prometheus

import (
	"context"
	"fmt"
	"hash/maphash"
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// timePerHistogramQuery replaces timePerQuery for histograms, whose samples are dozens of times larger.
	timePerHistogramQuery = 10 * time.Minute
	// namesPerBucketsQuery replaces namesPerQuery if all buckets are read, each of which repeats the labels.
	namesPerBucketsQuery = 4

	// bucketSuffix and bucketLabel identify the bucket series of a classic histogram.
	bucketSuffix = "_bucket"
	bucketLabel  = "le"
	// countSuffix identifies the count series of a classic histogram.
	countSuffix = "_count"
)

// Histograms implements metrics.Source. It falls back to the classic histogram for owners without a
// native histogram, so that both kinds can be compared.
func (s *Source) Histograms(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	return s.HistogramsAt(ctx, selector, []metrics.BoundRange{{Min: math.Inf(-1), Max: math.Inf(1)}}, owners, start, end)
}

var _ metrics.BucketSelector = &Source{}

// HistogramsAt implements metrics.BucketSelector. It reads all buckets of native histograms, and of owners that
// have no bound in one of the ranges.
func (s *Source) HistogramsAt(ctx context.Context, selector v1alpha1.Selector, ranges []metrics.BoundRange, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	parsed, owners, err := s.parse(selector, owners)
	if err != nil {
		return nil, err
	}
	source, over, budget, ownerOf := s.forOwners(owners), span{start, end, timePerHistogramQuery}, maxSamples, ownerFunc(owners)
	read := func(read histogramsFunc, selector promql.Selector, owners metrics.Owners, names int) ([]metrics.Histogram, error) {
		reader := splitReader[metrics.Histogram]{
			podLabel: s.spec.PodLabel, names: names, budget: &budget, size: histogramCost,
			read: func(part promql.Selector, budget *int) ([]metrics.Histogram, error) {
				return read(ctx, owners.Namespace, part, over, budget)
			},
		}
		list, err := reader.all(selector, owners)
		for i := range list {
			list[i].Owner = ownerOf(list[i].Labels)
		}
		return list, err
	}
	native := func(owners metrics.Owners) ([]metrics.Histogram, error) {
		return read(source.native, parsed, owners, namesPerQuery)
	}
	classic := func(owners metrics.Owners) (all []metrics.Histogram, err error) {
		if pattern := boundsPattern(ranges); pattern != "" {
			selected, err := parsed.WithPattern(bucketLabel, pattern)
			if err != nil {
				return nil, badQuery(err)
			}
			if all, err = read(source.classic, selected, owners, namesPerQuery); err != nil {
				return nil, err
			}
			owners.Workload, owners.Names = "", lackingBounds(all, ranges)
			all = slices.DeleteFunc(all, func(h metrics.Histogram) bool { return slices.Contains(owners.Names, h.Owner) })
		}
		whole, err := read(source.classic, parsed, owners, namesPerBucketsQuery)
		return append(all, whole...), err
	}
	// Owners that have only a classic histogram keep it, so it is read first from then on.
	keyOf := func(owner string) uint64 {
		return maphash.Comparable(labelSeed, [...]string{string(selector), owners.Namespace, owners.Label, replicaSetOf(owner)})
	}
	isClassic := len(owners.Names) > 0 && !slices.ContainsFunc(owners.Names, func(owner string) bool {
		_, ok := s.classicOnly.Get(keyOf(owner))
		return !ok
	})
	first, second := native, classic
	if isClassic {
		first, second = classic, native
	}
	all, err := first(owners)
	if err != nil {
		return nil, err
	}
	others, err := second(without(owners, all, func(h metrics.Histogram) string { return h.Owner }))
	if err != nil {
		return nil, err
	}
	if !isClassic {
		for _, h := range others {
			s.classicOnly.Add(keyOf(h.Owner), nil)
		}
	}
	all = append(all, others...)
	if err := s.checkMixture(ctx, owners.Namespace, parsed.String(), originsOfHistograms(all)); err != nil {
		return nil, err
	}
	return all, nil
}

var podSuffix = regexp.MustCompile(`(-[bcdfghj-np-tvwxz24-9]{8,10})-\w{5}$`)

// replicaSetOf returns the name of a pod's ReplicaSet, or else that of the owner itself.
func replicaSetOf(owner string) string { return podSuffix.ReplaceAllString(owner, "$1") }

// histogramsFunc reads one kind of histogram.
type histogramsFunc func(ctx context.Context, namespace string, selector promql.Selector, over span, budget *int) ([]metrics.Histogram, error)

// histogramCost returns what h deducts from a budget of samples. Each bucket counts, and each sample at least once.
func histogramCost(h metrics.Histogram) int {
	n := labelCost(h.Labels)
	for _, d := range h.Samples {
		n += max(1, len(d.Buckets))
	}
	return n
}

// native reads native histograms.
func (s *Source) native(ctx context.Context, namespace string, selector promql.Selector, over span, budget *int) ([]metrics.Histogram, error) {
	var list []metrics.Histogram
	index := map[model.Fingerprint]int{}
	err := s.read(ctx, namespace, selector, over, func(result rawResult, from, to time.Time) error {
		for _, series := range result.series {
			if _, ok := series.Labels[bucketLabel]; ok && len(series.Samples) > 0 && !series.IsHistogram {
				return unusable(selector, "selects buckets one by one: name the histogram, without the suffix "+bucketSuffix)
			}
		}
		for _, stream := range result.matrix {
			samples, err := distributions(stream.Histograms, selector, from, to, budget)
			if err != nil {
				return err
			}
			if len(samples) == 0 {
				continue
			}
			fingerprint := stream.Metric.Fingerprint()
			i, ok := index[fingerprint]
			if !ok {
				i = len(list)
				index[fingerprint] = i
				list = append(list, metrics.Histogram{Labels: labels(stream.Metric)})
			}
			list[i].Samples = append(list[i].Samples, samples...)
		}
		return nil
	})
	return list, err
}

// distributions converts the samples in the interval (from, to].
func distributions(pairs []model.SampleHistogramPair, selector promql.Selector, from, to time.Time, budget *int) ([]metrics.Distribution, error) {
	var list []metrics.Distribution
	for _, pair := range pairs {
		at := pair.Timestamp.Time().In(to.Location())
		if !at.After(from) || at.After(to) {
			continue
		}
		if err := spend(budget, max(1, len(pair.Histogram.Buckets)), selector); err != nil {
			return nil, err
		}
		d, ok := distribution(at, pair.Histogram)
		if !ok {
			return nil, unusable(selector, "has buckets that are no counts of events: select a histogram that only grows")
		}
		list = append(list, d)
	}
	return list, nil
}

// distribution converts a native histogram sample and reports whether it holds valid event counts.
//
// The buckets must be in ascending order. Empty buckets are dropped. Negative buckets include their
// lower bound instead of their upper bound; this affects all versions equally, so it is ignored.
func distribution(at time.Time, h *model.SampleHistogram) (metrics.Distribution, bool) {
	d := metrics.Distribution{Time: at, Count: float64(h.Count)}
	sum, bound := 0.0, math.Inf(-1)
	for _, b := range h.Buckets {
		if b == nil {
			return d, false
		}
		lower := max(float64(b.Lower), bound) // The zero bucket may overlap the next bucket.
		if !(float64(b.Upper) > lower) || !countable(float64(b.Count)) {
			return d, false
		}
		bound = float64(b.Upper)
		sum += float64(b.Count)
		if b.Count > 0 {
			d.Buckets = append(d.Buckets, metrics.Bucket{Lower: lower, Upper: bound, Count: float64(b.Count)})
		}
	}
	d.Count = max(d.Count, sum) // They may differ because of rounding.
	return d, countable(d.Count)
}

// countable reports whether count is finite and not negative.
func countable(count float64) bool { return count >= 0 && !math.IsInf(count, 1) }

// unusable returns the error for a selector that does not select a valid histogram.
func unusable(selector promql.Selector, why string) error {
	return badQuery(fmt.Errorf("%s %s", selector.Name(), why))
}
