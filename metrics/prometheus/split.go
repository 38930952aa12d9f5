package prometheus

import (
	"errors"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// seriesCost is the least that the labels of a series deduct from a budget of samples. Long ones deduct a sample
	// for each sampleBytes.
	seriesCost, sampleBytes = 16, 32
	// podEndings holds the characters in which the names that Kubernetes generates for pods end.
	podEndings = "0bcd1fg2hj3kl4mn5pq6rs7tv8wx9z"
)

// A splitReader reads series in parts, and halves a part that is too large for Weir or for the server.
type splitReader[T any] struct {
	podLabel string
	// names limits the owners of one part.
	names int
	// read reads one part within a budget of its own.
	read func(part promql.Selector, budget *int) ([]T, error)
	// size returns the samples of a result. They are deducted from budget, which all parts share.
	size   func(T) int
	budget *int

	results []T
}

// all reads the owners' series. A whole workload is not split, because it is read only to see whether it has series.
func (r *splitReader[T]) all(selector promql.Selector, owners metrics.Owners) ([]T, error) {
	if owners.Workload != "" {
		return r.read(parts(selector, owners)[0], r.budget)
	}
	endings := podEndings
	if owners.Label == r.podLabel {
		endings = ""
	}
	for rest := owners.Names; len(rest) > 0; {
		names := rest[:min(len(rest), r.names)]
		part := selector.OfOwners(owners.Label, owners.Pattern, owners.Namespace, names...)
		err := r.add(part)
		if r.shouldSplit(err) && len(names) > 1 {
			r.names = (len(names) + 1) / 2
			continue
		}
		if err := r.splitByPods(part, endings, err); err != nil {
			return nil, err
		}
		rest = rest[len(names):]
	}
	return r.results, nil
}

// splitByPods reads a part in halves if err says that it is too large, and otherwise returns err. A Service has
// series from each calling pod. The names of those are unknown, so their last characters divide them.
func (r *splitReader[T]) splitByPods(part promql.Selector, endings string, err error) error {
	if !r.shouldSplit(err) || len(endings) < 2 {
		return err
	}
	first, rest := endings[:len(endings)/2], endings[len(endings)/2:]
	for _, h := range []struct{ pattern, endings string }{{".*[" + first + "]", first}, {"(.*[^" + first + "])?", rest}} {
		half, err := part.WithPattern(r.podLabel, h.pattern)
		if err != nil {
			return badQuery(err)
		}
		if err := r.splitByPods(half, h.endings, r.add(half)); err != nil {
			return err
		}
	}
	return nil
}

// add reads a part and keeps its results.
func (r *splitReader[T]) add(part promql.Selector) error {
	results, err := r.read(part, new(maxSamples))
	if err != nil {
		return err
	}
	size := 0
	for _, result := range results {
		size += r.size(result)
	}
	r.results = append(r.results, results...)
	return spend(r.budget, size, part.Bare())
}

func labelCost(labels map[string]string) int {
	bytes := 0
	for name, value := range labels {
		bytes += len(name) + len(value)
	}
	return max(seriesCost, bytes/sampleBytes)
}

// shouldSplit reports whether smaller parts may avoid err. Their results add up, so they need no less memory.
func (r *splitReader[T]) shouldSplit(err error) bool {
	return metrics.AnswerTooLarge.Describes(err) && *r.budget >= 0 && !errors.Is(err, allowance.ErrSplit)
}
