package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// maxSuccessors limits the names whose series one search reads.
const maxSuccessors = 3

// partialName matches the names of metrics that count only trouble, or requests that may never end. A version that
// loses its requests may well have added one.
var partialName = regexp.MustCompile(`err|fail|panic|exception|timeout|retr|drop|reject|started`)

// FindSuccessor returns the name under which the canary counts the total events of m, if it has given up the name
// that m selects. Otherwise it returns "".
func FindSuccessor(ctx context.Context, canary, stable Lookup, m tally.Measure) (string, error) {
	old := m.Total[0].Name()
	isOld := func(name string) bool { return withoutPart(name) == withoutPart(old) }
	names, err := canary.names(ctx, func(name string) bool { return isOld(name) || maySucceed(name, old, m.IsHistogram()) })
	if err != nil || slices.ContainsFunc(names, isOld) {
		return "", err
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !maySucceed(name, old, m.IsHistogram()) })
	if len(names) == 0 {
		return "", nil
	}

	before, err := stable.names(ctx, func(name string) bool { return isOld(name) || slices.Contains(names, name) })
	if err != nil || !slices.ContainsFunc(before, isOld) {
		return "", err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(before, name) })
	matcher := strutil.NewJaroWinklerMatcher(escaped(old))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(matcher.Score(escaped(b)), matcher.Score(escaped(a))) })

	for _, name := range tally.Some(names, maxSuccessors) {
		if m.IsHistogram() {
			name = withoutPart(name)
		}
		isCounting, err := canary.hasCounted(ctx, m, name)
		if err != nil {
			return "", err
		}
		if isCounting {
			return name, nil
		}
	}
	return "", nil
}

// RenameText explains a result of [FindSuccessor].
func RenameText(old, successor string) string {
	return fmt.Sprintf("the canary exports %s instead of %s, so its faults would not show: update the template once it is promoted, or export both names for one release", successor, old)
}

// withoutPart returns the name of the classic histogram to which a series belongs, or else its own.
func withoutPart(name string) string {
	for _, suffix := range []string{"_bucket", "_count", "_sum"} {
		if histogram, ok := strings.CutSuffix(name, suffix); ok {
			return histogram
		}
	}
	return name
}

// maySucceed reports whether a name suggests that its series count the events of the metric old.
func maySucceed(name, old string, isHistogram bool) bool {
	if partialName.MatchString(name) && !partialName.MatchString(old) {
		return false
	}
	if !hasSameKind(name, old, isHistogram) {
		return false
	}
	if isHistogram {
		name = withoutPart(name)
	}

	countsRequests := func(name string) bool { return probes.CountsRequests(map[string]string{model.MetricNameLabel: name}) }
	if countsRequests(old) { // A library chooses these names, and another one chooses them differently.
		return countsRequests(name)
	}
	return isSimilar(old, name)
}

// hasSameKind reports whether a name fits a counter or, if old is a histogram, the buckets of one that measures the same.
func hasSameKind(name, old string, isHistogram bool) bool {
	isCounter := strings.HasSuffix(name, "_total") || strings.HasSuffix(name, "_count")
	if !isHistogram {
		return isCounter
	}
	if isCounter || strings.HasSuffix(name, "_sum") {
		return false
	}

	return exporters.Unit(old) == 0 || exporters.Unit(withoutPart(name)) > 0
}

// hasCounted reports whether the named metric has counted events that m would not ignore, as it does probes.
func (s Lookup) hasCounted(ctx context.Context, m tally.Measure, name string) (bool, error) {
	m.Total = []promql.Selector{promql.Selector{}.Named(name)}
	series, err := m.Totals(ctx, s.source, s.owners, s.to.Add(-recentRange), s.to)
	for _, one := range series {
		if n := len(one.Samples); n > 0 && one.Samples[n-1].Value > 0 && !m.Ignores(one.Labels) {
			return true, nil
		}
	}
	return false, err
}
