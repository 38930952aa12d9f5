package backtest

import (
	"cmp"
	"context"
	"errors"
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

// Evaluation is the verdict at one point in a release.
type Evaluation struct {
	After   metav1.Duration       `json:"after"`
	Verdict v1alpha1.VerdictValue `json:"verdict"`
	Reason  string                `json:"reason"`
	Message string                `json:"message"`
	// Held is true if a failure would hold the release instead of rolling it back.
	Held bool `json:"held,omitempty"`
	// Notices are the messages of the notices that this evaluation was the first to have.
	Notices []string `json:"notices,omitempty"`
}

// Release identifies a past release by its time range and a pattern for the canary's pod names.
type Release struct {
	Canary *regexp.Regexp
	Start  time.Time
	Length time.Duration
}

// Replay evaluates a past release until it ends or fails. It returns each evaluation that changed the
// verdict or added a notice, and the final evaluation.
func Replay(ctx context.Context, source metrics.Source, subject Subject, release Release) ([]Evaluation, error) {
	end := release.Start.Add(release.Length)
	found, err := subject.finder(source).Between(ctx, release.Start.Add(-evaluate.Lately), end)
	if err != nil {
		return nil, err
	}
	canary, stable := splitPods(found, release.Canary)
	if len(canary) == 0 {
		return nil, fmt.Errorf("no pod matches --canary-pods between %s and %s; the pods of %s were %s",
			release.Start.Format(time.RFC3339), end.Format(time.RFC3339), subject.Workload, formatPods(stable))
	}
	if len(stable) == 0 && subject.Kind == v1alpha1.KindStatefulSet {
		return nil, errors.New("--canary-pods matches all pods, and their metrics do not show when they were stable: replay an earlier step")
	}
	stable = pickEvenly(stable, maxPods, 0)
	cached := subject.cached(source)
	cached.advance(release.Start, end, slices.Concat(canary, stable))

	var (
		evaluations []Evaluation
		last        metrics.Verdict
	)
	e, noticed := evaluator(cached), map[string]bool{}
	for now := release.Start; now.Before(end) && (last.Value != v1alpha1.VerdictFail || subject.holds(&last)); {
		now = tally.Earlier(now.Add(max(minInterval/3, now.Sub(release.Start)/100).Truncate(time.Second)), end)
		v, err := e.Evaluate(ctx, subject.request(release.Start, now, found.By(canary, now), found.By(stable, now)))
		if err = cmp.Or(err, cached.failure); err != nil {
			return nil, fmt.Errorf("cannot judge the release at %s: %w", now.Format(time.RFC3339), err)
		}
		evaluation := Evaluation{After: metav1.Duration{Duration: now.Sub(release.Start)}, Verdict: v.Step, Reason: v.Reason, Message: v.Message, Held: subject.holds(&v)}
		for _, n := range v.Notices {
			if !noticed[n.Subject] {
				noticed[n.Subject], evaluation.Notices = true, append(evaluation.Notices, n.Message)
			}
		}
		if len(evaluation.Notices) > 0 || v.Step != last.Step || v.Reason != last.Reason || evaluation.Held != subject.holds(&last) || !now.Before(end) {
			evaluations = append(evaluations, evaluation)
		}
		last = v
	}
	return evaluations, nil
}

// splitPods splits the pods into canary pods and all others.
func splitPods(found evaluate.Lives, canary *regexp.Regexp) (canaries, others []string) {
	for _, pod := range slices.Sorted(maps.Keys(found)) {
		if canary.MatchString(pod) {
			canaries = append(canaries, pod)
		} else {
			others = append(others, pod)
		}
	}
	return canaries, others
}

// formatPods formats pod names for an error message.
func formatPods(pods []string) string {
	const limit = 5
	switch {
	case len(pods) == 0:
		return "none at all"
	case len(pods) > limit:
		return words.List(pods, limit)
	}
	return strings.Join(pods, ", ")
}
