package feed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/diagnose"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// diagnosisInterval is the minimum interval between diagnostic queries for a metric.
const diagnosisInterval = time.Minute

// lookup returns a Lookup for a subset of the pods of each given version.
func (e *Evidence) lookup(versions ...tally.Version) diagnose.Lookup {
	var pods []string
	for _, v := range versions {
		pods = append(pods, tally.Some(e.request.pods(v).Names, MaxPastPods)...)
	}
	return diagnose.NewLookup(e.source, &e.request.Request, pods)
}

// WhyNoSeries explains why a selector matches no series of the stable pods, or returns "".
func (e *Evidence) WhyNoSeries(selector promql.Selector, isHistogram bool) (string, error) {
	return get(e, [2]any{"no series", selector.String()}, func(ctx context.Context) (string, error) {
		why, _, err := e.lookup(tally.Stable).ExplainNoSeries(ctx, selector, isHistogram)
		return why, err
	})
}

// WhyUnlabeled explains that the series of the measure lack the labels that assign them to a pod, or returns "".
func (e *Evidence) WhyUnlabeled() string {
	selectors := slices.Concat(e.measure.Total, e.measure.Bad)
	if len(selectors) == 0 {
		return ""
	}

	return e.explain("unlabeled "+selectors[0].String(), func(ctx context.Context) (string, error) {
		why, isSure, err := e.lookup().Unlabeled(ctx, selectors[0])
		if !isSure {
			return "", err
		}

		return why, nil
	})
}

// Successor returns the name under which the canary counts the total events instead, or "".
func (e *Evidence) Successor() string {
	return e.explain("successor "+e.measure.Total[0].String(), func(ctx context.Context) (string, error) {
		// After an error, the canary still counts too little, which stops it too.
		return diagnose.FindSuccessor(ctx, e.lookup(tally.Canary), e.lookup(tally.Stable), e.measure)
	})
}

// WhyNoValue explains why a query has no value at a point, or returns "".
func (e *Evidence) WhyNoValue(query string, point metrics.QueryRange) string {
	return e.explain("no value "+query, func(ctx context.Context) (string, error) {
		return e.lookup(tally.Stable, tally.Canary).ExplainNoValue(ctx, query, point), nil
	})
}

// explain returns the result of find, which it calls at most once per diagnosisInterval while the source is up.
func (e *Evidence) explain(key string, find func(context.Context) (string, error)) string {
	why, _ := get(e, key, func(ctx context.Context) (string, error) { // The message is complete without it.
		last, entry := lock[search](e, key)
		defer entry.mutex.Unlock()
		if !last.isDue(e.request.Now) {
			return last.why, nil
		}

		why, err := find(ctx)
		if isOutage(err) {
			return last.why, nil
		}

		*last = search{why: why, at: e.request.Now}
		return why, nil
	})
	return why
}

// isOutage reports whether a query has failed without a refusal by the source, so that the next one may succeed.
func isOutage(err error) bool {
	if failure, ok := errors.AsType[*metrics.Error](err); ok {
		return failure.Failure == metrics.SourceUnavailable
	}

	return err != nil
}

// search is the state of a lookup that is repeated each diagnosisInterval until it has found something.
type search struct {
	isFound bool
	at      time.Time
	// why is the latest result of a diagnosis.
	why string
}

func (s *search) isDue(now time.Time) bool { return !s.isFound && now.Sub(s.at) >= diagnosisInterval }

// Typo describes a mistake in a selector of bad events that have their own metric, or returns "". The checks stop once
// the canary has series and the selector fits them.
func (e *Evidence) Typo(bad promql.Selector) (string, error) {
	return get(e, [2]any{"typo", bad.String()}, func(ctx context.Context) (string, error) {
		r := &e.request
		s, entry := lock[search](e, fmt.Sprint(bad, e.measure.Total))
		defer entry.mutex.Unlock()
		if !s.isDue(r.Now) {
			return "", nil
		}
		why, known, err := e.lookup(tally.Stable, tally.Canary).FindCounterTypo(ctx, bad, e.measure.Total)
		if known && why == "" {
			why, known, err = diagnose.FindRenamed(ctx, e.lookup(tally.Canary), e.lookup(tally.Stable), bad, r.Start)
		}
		if why == "" && err == nil {
			*s = search{isFound: known, at: r.Now}
		}
		return why, err
	})
}

// IsJVM reports whether the canary's pods export the metrics of a JVM.
func (e *Evidence) IsJVM() (bool, error) {
	return get(e, "jvm", func(ctx context.Context) (bool, error) {
		r := &e.request
		s, entry := lock[search](e, "jvm")
		defer entry.mutex.Unlock()
		if !s.isDue(r.Now) || len(r.CanaryPods) == 0 {
			return s.isFound, nil
		}
		names, err := metrics.FindNames(ctx, e.source, ownersOf(r.pods(tally.Canary), MaxPastPods), r.Now, func(name string) bool { return strings.Contains(name, "jvm_memory") })
		// A source that refuses to list names must not prevent every rollback.
		if isOutage(err) {
			return false, err
		}
		*s = search{isFound: slices.ContainsFunc(names, func(name string) bool { return strings.Contains("_"+name, "_jvm_") }), at: r.Now}
		return s.isFound, nil
	})
}
