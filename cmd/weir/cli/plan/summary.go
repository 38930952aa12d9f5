package plan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/steps"
)

// Summary says in a few words how long a good release takes, and which faults are found in that time. The
// service needs no rate if no metric counts requests. passes is false if a good version would not be promoted.
func Summary(ctx context.Context, rollout *v1alpha1.Rollout, templates []metrics.Template, service Service) (text string, passes bool, err error) {
	// Shorter intervals take long to simulate, and change little.
	service.Scrape, service.Replicas = max(service.Scrape, DefaultScrape), max(service.Replicas, 1)
	p := newPlanner(rollout, templates, service)
	p.skipsMetrics = true
	plan, err := p.plan(ctx)
	if err != nil {
		return "", false, err
	}
	at := ""
	if service.Rate > 0 {
		at = " at " + steps.RateText(service.Rate)
	}
	if i := slices.IndexFunc(plan.Steps, func(s Step) bool { return s.End == EndHeld || s.End == EndRolledBack }); i >= 0 {
		return fmt.Sprintf("a good release stops in step %d%s: %s", i+1, at, plan.Steps[i].Message), false, nil
	}
	text = "a good release takes about " + About(plan.Lasts.Duration) + at + ", plus pod starts"
	if slices.ContainsFunc(plan.Steps, func(s Step) bool { return len(s.Approvals)+len(s.Jobs) > 0 || s.End == EndUnknown }) {
		text += " and other gates"
	}
	var found []string
	for _, kind := range []struct {
		metric v1alpha1.MetricType
		what   string
	}{{v1alpha1.MetricRatio, "errors"}, {v1alpha1.MetricLatency, "very slow requests"}} {
		i := slices.IndexFunc(p.required, func(at place) bool { return p.templates[at.template].Spec.Metrics[at.metric].Type == kind.metric })
		if i < 0 {
			continue
		}
		switch least, err := p.smallestInRelease(ctx, plan, p.required[i]); {
		case err != nil:
			return "", false, err
		case least == 0:
			found = append(found, "cannot detect "+kind.what)
		default:
			found = append(found, "can find "+kind.what+" from about "+Percent(least))
		}
	}
	if len(found) > 0 {
		text += "; if " + Percent(service.Baseline) + " of the requests usually fail, the analysis " + strings.Join(found, ", and ")
	}
	if slices.ContainsFunc(templates, func(t metrics.Template) bool { return slices.ContainsFunc(t.Spec.Metrics, IsRequiredCounters) }) {
		text += "; a version is held if a counter of errors more than triples"
	}
	return text, true, nil
}

// IsRequiredCounters reports whether m is of type Counters, and may hold a release.
func IsRequiredCounters(m v1alpha1.Metric) bool {
	return m.Type == v1alpha1.MetricCounters && m.Role != v1alpha1.RoleAdvisory
}

// smallestInRelease returns the smallest fault that a metric finds in the time that a good version takes for
// the simulated steps, or zero.
func (p *planner) smallestInRelease(ctx context.Context, plan *Plan, at place) (float64, error) {
	w, end := p.simulation(), begin
	for i, e := range p.exposures {
		w.phases = append(w.phases, p.phase(e, end))
		end = end.Add(plan.Steps[i].Lasts.Duration)
	}
	request := evaluate.Alone(p.request(w, w.phases[len(w.phases)-1].from, end), at.template, at.metric)
	return smallest(cmp.Or(w.baseline, minFault), 0, func(fault float64) (bool, error) {
		w.fault = faults{failed: fault, slow: fault}
		v, err := evaluator(w).Evaluate(ctx, request)
		return v.Value == v1alpha1.VerdictFail, err
	})
}
