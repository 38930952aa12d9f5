package check

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/steps"
	"github.com/weir-dev/weir/rollout/words"
)

// steps estimates a release at the usual traffic, and warns of steps that only cost time.
func (c *checker) steps(ctx context.Context) {
	if c.Rollout.Spec.Analysis == nil || c.IsIncomplete || c.Failed() {
		return
	}
	var templates []metrics.Template
	var load *discovery.Load
	for _, t := range c.templates {
		if templates = append(templates, t.Template); load != nil || t.source.Source == nil {
			continue
		}
		var err error
		if load, err = t.source.Load(ctx, c.workload, c.routing, t.Template, c.Now); err != nil {
			c.add("steps")(unknown, fmt.Sprint("cannot read the traffic of the last day: ", err))
			return
		}
	}
	c.stepsAt(ctx, templates, load)
}

// stepsAt checks the steps for a load, which is nil if it is unknown.
func (c *checker) stepsAt(ctx context.Context, templates []metrics.Template, load *discovery.Load) {
	add, service := c.add("steps"), plan.Service{Replicas: max(c.workload.Replicas, 1), Baseline: plan.DefaultBaseline}
	probes := ""
	switch {
	case load != nil:
		service.Rate, service.Scrape, service.Probes, probes = load.Rate, load.Scrape, load.Probes, load.ProbesText()
		if text := wastedSteps(&c.Rollout.Spec, service, load.ProbeRate); text != "" {
			add(warn, text)
		}
	case slices.ContainsFunc(c.working, func(m v1alpha1.Metric) bool { return m.Ratio != nil || m.Latency != nil }):
		add(unknown, "no Ratio has counted requests in the last day: 'kubectl weir plan' estimates a release for a given --rate")
		return
	}
	switch text, passes, err := plan.Summary(ctx, c.Rollout, templates, service); {
	case err != nil:
		add(unknown, err.Error())
	case passes:
		add(pass, words.Join("; ", text, probes))
	default:
		add(warn, words.Join("; ", text, probes))
	}
}

// wastedSteps describes the steps that only cost time, or returns "".
func wastedSteps(spec *v1alpha1.RolloutSpec, s plan.Service, probeRate float64) string {
	small, repeated := steps.Wasted(spec, s.Replicas, s.Rate)
	text := ""
	if small != nil {
		text = fmt.Sprintf("at %s, the canary gets fewer than %d a minute in %s, which proves little", steps.RateText(s.Rate), steps.MinPerMinute, plan.StepsText(small))
	}
	if repeated != nil {
		text = words.Join("; ", text, "the canary gets no more pods or requests in "+plan.StepsText(repeated)+" than before")
	}
	if text == "" {
		return ""
	}
	if len(spec.Steps) > 0 {
		return text + ": raise or remove " + plan.StepsText(slices.Sorted(slices.Values(slices.Concat(small, repeated)))) + " in the Rollout or its class, unless you want the time"
	}
	fitted, _ := steps.FitProbed(spec, s.Replicas, s.Rate, probeRate)
	list, _ := json.Marshal(fitted) // Steps have no value that can fail.
	return text + ": set spec.steps to " + strings.NewReplacer(`"`, "", ":", ": ", ",", ", ").Replace(string(list))
}
