package backtest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
)

// mostCases are kept of the failures.
const mostCases = 5

// Report says how templates judged versions that were no different.
type Report struct {
	Workload string          `json:"workload"`
	From     time.Time       `json:"from"`
	To       time.Time       `json:"to"`
	Length   metav1.Duration `json:"length"`
	// Failed are the plays in which the release would have been rolled back.
	Failed Count `json:"failed"`
	// Metrics that failed, of required ones as of advisory ones.
	Metrics []MetricCount `json:"metrics"`
	// Passed are the plays that came to a pass, after what time in the median.
	Passed      int              `json:"passed"`
	PassedAfter *metav1.Duration `json:"passedAfter,omitempty"`
	// Undecided are the others, by the reason.
	Undecided []Undecided `json:"undecided"`
	// Cases are the failures that came soonest, one of each stretch.
	Cases []Case `json:"cases"`
	// Skipped stretches had too few pods.
	Skipped int `json:"skipped"`
	// WithoutData are the undecided plays whose metrics were missing.
	WithoutData int `json:"withoutData"`

	after []time.Duration
}

// Count of plays.
type Count struct {
	Plays int `json:"plays"`
	// Number of them, and between which shares the true one is, with 95 % certainty.
	Number int     `json:"number"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`
}

// MetricCount is how often one metric failed.
type MetricCount struct {
	Name string `json:"name"`
	Count
}

// Undecided are plays without a failure and without a pass.
type Undecided struct {
	Reason string `json:"reason"`
	Plays  int    `json:"plays"`
	// Message of one of them.
	Message string `json:"message"`
}

// Case is a failure to look at.
type Case struct {
	Start time.Time       `json:"start"`
	After metav1.Duration `json:"after"`
	// Pods that played the canary.
	Pods    []string `json:"pods"`
	Message string   `json:"message"`
}

// outcome of one play.
type outcome struct {
	// lasted is how long it took to the last verdict, and passed to the first pass, zero
	// without one.
	lasted, passed time.Duration
	verdict        metrics.Verdict
	// failed are the metrics that failed at any look.
	failed map[string]bool
}

// play lets some of the pods be the canary from the beginning of a recording to its end, or
// until they fail.
func (r *Report) play(ctx context.Context, source *recording, subject Subject, pods, canary []string) error {
	others := slices.DeleteFunc(slices.Clone(pods), func(pod string) bool { return slices.Contains(canary, pod) })
	// What has failed by counters stays so. Only where the last look shows a failure is it
	// worth to find out when it came.
	o, err := watch(ctx, source, subject, canary, others, !subject.conditional())
	if err == nil && o.verdict.Value == v1alpha1.VerdictFail {
		o, err = watch(ctx, source, subject, canary, others, false)
	}
	if err != nil {
		return fmt.Errorf("cannot judge %s at %s: %w", canary[0], source.begin.Format(time.RFC3339), err)
	}
	r.count(o.failed)
	switch {
	case o.verdict.Value == v1alpha1.VerdictFail:
		r.Failed.Number++
		r.Cases = append(r.Cases, Case{Start: source.begin, After: metav1.Duration{Duration: o.lasted}, Pods: canary, Message: o.verdict.Message})
	case o.passed == 0:
		r.undecided(o.verdict)
	}
	if o.passed > 0 {
		r.after = append(r.after, o.passed)
	}
	return nil
}

// watch a play. Who is hasty looks once more after a pass, at the end.
func watch(ctx context.Context, source *recording, subject Subject, canary, others []string, hasty bool) (outcome, error) {
	o, e, length := outcome{failed: map[string]bool{}}, evaluator(source), source.end.Sub(source.begin)
	for o.lasted < length && o.verdict.Value != v1alpha1.VerdictFail {
		o.lasted = subject.next(o.lasted, length)
		if hasty && o.passed > 0 {
			o.lasted = length
		}
		var err error
		o.verdict, err = e.Evaluate(ctx, subject.request(source.begin, source.begin.Add(o.lasted), canary, others))
		if err = cmp.Or(err, source.failure); err != nil {
			return o, err
		}
		for _, m := range o.verdict.Metrics {
			o.failed[m.Name] = o.failed[m.Name] || m.Verdict == v1alpha1.VerdictFail
		}
		if o.passed == 0 && o.verdict.Step == v1alpha1.VerdictPass {
			o.passed = o.lasted
		}
	}
	return o, nil
}

// count a play, in which some metrics failed.
func (r *Report) count(failed map[string]bool) {
	r.Failed.Plays++
	for name, bad := range failed {
		i := slices.IndexFunc(r.Metrics, func(m MetricCount) bool { return m.Name == name })
		if i < 0 {
			i = len(r.Metrics)
			r.Metrics = append(r.Metrics, MetricCount{Name: name})
		}
		r.Metrics[i].Plays++
		if bad {
			r.Metrics[i].Number++
		}
	}
}

// undecided counts a play without a verdict.
func (r *Report) undecided(v metrics.Verdict) {
	i := slices.IndexFunc(r.Undecided, func(u Undecided) bool { return u.Reason == v.Reason })
	if i < 0 {
		i = len(r.Undecided)
		r.Undecided = append(r.Undecided, Undecided{Reason: v.Reason, Message: v.Message})
	}
	r.Undecided[i].Plays++
	if v.Value == v1alpha1.VerdictNoData {
		r.WithoutData++
	}
}

// finish computes what rests on all plays.
func (r *Report) finish() {
	r.Failed.bound()
	for i := range r.Metrics {
		r.Metrics[i].bound()
	}
	slices.SortFunc(r.Metrics, func(a, b MetricCount) int { return cmp.Or(b.Number-a.Number, cmp.Compare(a.Name, b.Name)) })
	slices.SortFunc(r.Undecided, func(a, b Undecided) int { return b.Plays - a.Plays })
	slices.SortStableFunc(r.Cases, func(a, b Case) int { return cmp.Compare(a.After.Duration, b.After.Duration) })
	kept := []Case{}
	for _, c := range r.Cases {
		// What befell several pods at once is one case.
		if len(kept) < mostCases && !slices.ContainsFunc(kept, func(k Case) bool { return k.Start.Equal(c.Start) }) {
			kept = append(kept, c)
		}
	}
	r.Cases = kept
	if r.Passed = len(r.after); r.Passed > 0 {
		slices.Sort(r.after)
		r.PassedAfter = &metav1.Duration{Duration: r.after[r.Passed/2]}
	}
}

// bound the true share.
func (c *Count) bound() {
	c.Low, c.High = judge.Counts{Bad: float64(c.Number), Total: float64(c.Plays)}.Interval(judge.Errors)
}
