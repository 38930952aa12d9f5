package generate

import (
	"context"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/steps"
)

// addSteps fits the steps of a new Rollout, and says what to expect of a release. stored holds the metrics
// that the template had before.
func (g *generator) addSteps(ctx context.Context, stored []v1alpha1.Metric) {
	template := metrics.Template{Ref: kindTemplate + "/" + g.Template.Name, Spec: g.Template.Spec}
	service := plan.Service{Replicas: g.workload.Replicas, Baseline: plan.DefaultBaseline}
	isWorker := isForWorker(template.Spec.Metrics)
	if !isWorker && len(stored) > 0 && isForWorker(stored) && len(g.Rollout.Spec.Steps) > 0 {
		g.warn("the steps were chosen before anything judged requests: if they begin with a large weight, remove spec.steps, and 'kubectl weir check' names those that fit")
	}
	load := &discovery.Load{}
	if !isWorker {
		if load = g.readLoad(ctx, template); load == nil {
			return
		}
	}
	service.Rate, service.Scrape, service.Probes = load.Rate, load.Scrape, load.Probes
	var why string
	switch spec := &class.Effective(g.Rollout, g.class).Spec; {
	case g.Rollout.ResourceVersion != "":
	case g.isClassUnknown:
		why = "The Rollout gets no steps, because they might replace those of a RolloutClass"
	case len(spec.Steps) > 0:
		why = "The steps are those of RolloutClass " + g.class.Name
	case isWorker:
		g.Rollout.Spec.Steps, why = steps.ForWorker(spec, service.Replicas)
	default:
		g.Rollout.Spec.Steps, why = steps.FitProbed(spec, service.Replicas, load.Rate, load.ProbeRate)
	}
	if why != "" {
		g.note("%s", why)
	}
	g.estimate(ctx, class.Effective(g.Rollout, g.class), template, service)
}

// readLoad returns the workload's traffic, or nil if it is unknown.
func (g *generator) readLoad(ctx context.Context, template metrics.Template) (load *discovery.Load) {
	var err error
	if g.source == nil && g.cluster.Flags.URL != "" { // A file of metrics does not show the traffic.
		g.source, err = g.open(ctx, g.sourceObject)
	}
	if g.source != nil {
		load, err = g.source.Load(ctx, g.workload, g.routing, template, g.now)
	}
	if err != nil {
		g.warn("cannot read the traffic of the last day: %v", err)
	}
	if load == nil {
		g.note("The traffic is not known, so the steps may not fit it: 'kubectl weir check' shows that once Prometheus has samples")
	} else if text := load.ProbesText(); text != "" {
		g.note("Usually, %s", text)
	}
	return load
}

// estimate says how long a good release takes, and which faults it can find.
func (g *generator) estimate(ctx context.Context, r *v1alpha1.Rollout, template metrics.Template, service plan.Service) {
	if g.isClassUnknown || len(r.Spec.Analysis.TemplateRefs) > 1 || len(template.Spec.Parameters) > 0 {
		return // The estimate would rest on a part of the settings.
	}
	switch text, passes, err := plan.Summary(ctx, r, []metrics.Template{template}, service); {
	case err != nil:
		g.warn("cannot estimate a release: %v", err)
	case passes:
		g.note("In a simulation, %s", text)
	default:
		g.warn("in a simulation, %s", text)
	}
}
