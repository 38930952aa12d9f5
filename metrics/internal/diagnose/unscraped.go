package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/metrics"
)

// ExplainUnscraped explains why at least half of the canary's pods have no samples, or returns "". It tells scrapes
// that fail from pods that are no target. s must name the pods.
func (s Lookup) ExplainUnscraped(ctx context.Context) (string, error) {
	pods := s.owners.Names
	if len(pods) == 0 {
		return "", nil
	}
	series, err := s.source.Counters(ctx, "up", s.owners, s.to.Add(-recentRange), s.to)
	if err != nil {
		return "", err //nolint:wrapcheck // Source errors already describe the query.
	}

	var failing []metrics.Series
	unknown := 0
	for _, pod := range pods {
		// A pod may be a target on several ports, of which only one has metrics.
		targets := slices.DeleteFunc(slices.Clone(series), func(up metrics.Series) bool { return up.Owner != pod })
		switch {
		case len(targets) == 0:
			unknown++
		case !slices.ContainsFunc(targets, isUp):
			failing = append(failing, targets[0])
		}
	}

	switch {
	case 2*(len(failing)+unknown) < len(pods):
		return "", nil
	case len(failing) > 0:
		return fmt.Sprintf("Prometheus finds the canary's pods, but cannot scrape %d of %d (up is 0 for %s): its page Targets shows why; check the new version's metrics port and path",
			len(failing), len(pods), targetText(failing[0])), nil
	}
	return fmt.Sprintf("Prometheus has no target for %d of %d pods of the canary: check that the new version's annotations, labels and ports still fit the monitor or scrape configuration",
		unknown, len(pods)), nil
}

// isUp reports whether the newest scrape of a target has succeeded.
func isUp(up metrics.Series) bool {
	return len(up.Samples) > 0 && up.Samples[len(up.Samples)-1].Value > 0
}

// targetText names a target as the page Targets of Prometheus does.
func targetText(up metrics.Series) string {
	text := cmp.Or(up.Labels["instance"], up.Owner)
	return strings.TrimSuffix(text+" in job "+up.Labels["job"], " in job ")
}
