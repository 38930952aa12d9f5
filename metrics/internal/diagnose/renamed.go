package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// FindRenamed explains that the canary seems to have renamed or removed a separate counter of bad events that
// the stable pods have, or returns "". known is true if the canary has the counter, too. start is that of the release.
func FindRenamed(ctx context.Context, canary, stable Lookup, bad promql.Selector, start time.Time) (why string, known bool, err error) {
	canary.from = tally.Later(canary.from, start)
	now, err := canary.labels(ctx, bad.Bare())
	if err != nil {
		return "", false, err
	}
	old, err := stable.source.Counters(ctx, v1alpha1.Selector(bad.Bare().String()), stable.owners, stable.from, stable.to)
	if err != nil {
		return "", false, err //nolint:wrapcheck // Source errors already describe the query.
	}
	earlier, startsAtZero := promql.Metric{}, false
	for _, s := range old {
		earlier.See(s.Labels)
		startsAtZero = startsAtZero || slices.ContainsFunc(s.Samples, func(s metrics.Sample) bool { return s.Value == 0 })
	}
	if len(now) > 0 {
		if why = cmp.Or(bad.Unmet(promql.Describe(now)), bad.Outdated(earlier, promql.Describe(now))); why != "" {
			why = fmt.Sprintf("the canary has changed %s: %s", bad.Name(), why)
		}
		return why, true, nil
	}
	isLikeBad := func(name string) bool { return isSimilar(bad.Name(), name) }
	names, err := canary.names(ctx, func(name string) bool { return isLikeBad(name) || name == "up" || name == metrics.TargetInfo })
	if err != nil {
		return "", false, err
	}
	oldNames, err := stable.names(ctx, func(name string) bool { return slices.Contains(names, name) })
	if err != nil {
		return "", false, err
	}
	added := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(oldNames, name) })
	i := slices.IndexFunc(added, isLikeBad)
	switch {
	case i >= 0 && len(old) > 0:
		why = fmt.Sprintf("the canary has %s instead of %s: export both names for one release", added[i], bad.Name())
	case startsAtZero && len(names) > 0 && canary.to.Sub(start) >= tally.Grace:
		why = fmt.Sprintf("the canary has no series %s, which stable pods have before their first event: export it, or change the template", bad.Name())
	}
	return why, false, nil
}

// isSimilar reports whether name looks like a new name for the metric old.
func isSimilar(old, name string) bool {
	return strings.HasSuffix(name, "_"+old) || strings.HasSuffix(old, "_"+name) || mostSimilar(old, []string{name}, false) != ""
}
