package backtest

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/tally"
	"github.com/weir-dev/weir/rollout/words"
)

// Look is the verdict on a release as it was after a time.
type Look struct {
	After   metav1.Duration       `json:"after"`
	Verdict v1alpha1.VerdictValue `json:"verdict"`
	Reason  string                `json:"reason"`
	Message string                `json:"message"`
}

// Release is one that was: its canary's pods, by a regular expression for their names, and
// when it began.
type Release struct {
	Canary *regexp.Regexp
	Start  time.Time
	Length time.Duration
}

// Replay looks at a release again, up to its end or until it fails. It gives the looks at
// which the verdict changed, and the last one.
func Replay(ctx context.Context, source metrics.Source, subject Subject, release Release) ([]Look, error) {
	end := release.Start.Add(release.Length)
	found, err := subject.finder(source).Between(ctx, release.Start.Add(-evaluate.Lately), end)
	if err != nil {
		return nil, err
	}
	canary, stable := parties(found, release.Canary)
	if len(canary) == 0 {
		return nil, fmt.Errorf("no pod matches --canary-pods between %s and %s; the pods of %s were %s",
			release.Start.Format(time.RFC3339), end.Format(time.RFC3339), subject.Workload, listed(stable))
	}
	stable = some(stable, mostPods, 0)
	recorded := newRecording(source, subject.Namespace)
	recorded.wind(release.Start, end, slices.Concat(canary, stable))

	var (
		looks []Look
		last  metrics.Verdict
	)
	e := evaluator(recorded)
	for now := release.Start; now.Before(end) && last.Value != v1alpha1.VerdictFail; {
		now = tally.Earlier(now.Add(max(closest/3, now.Sub(release.Start)/100).Truncate(time.Second)), end)
		v, err := e.Evaluate(ctx, subject.request(release.Start, now, found.By(canary, now), found.By(stable, now)))
		if err == nil {
			err = recorded.failure
		}
		if err != nil {
			return nil, fmt.Errorf("cannot judge the release at %s: %w", now.Format(time.RFC3339), err)
		}
		look := Look{After: metav1.Duration{Duration: now.Sub(release.Start)}, Verdict: v.Step, Reason: v.Reason, Message: v.Message}
		if v.Step != last.Step || v.Reason != last.Reason || !now.Before(end) {
			looks = append(looks, look)
		}
		last = v
	}
	return looks, nil
}

// parties are the pods of the canary, and the others.
func parties(found evaluate.Lives, canary *regexp.Regexp) (canaries, others []string) {
	for _, pod := range slices.Sorted(maps.Keys(found)) {
		if canary.MatchString(pod) {
			canaries = append(canaries, pod)
		} else {
			others = append(others, pod)
		}
	}
	return canaries, others
}

// listed names some pods.
func listed(pods []string) string {
	const most = 5
	switch {
	case len(pods) == 0:
		return "none at all"
	case len(pods) > most:
		return words.List(pods, most)
	}
	return strings.Join(pods, ", ")
}
