package generate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/migrate"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/words"
)

// FindOld returns the Argo Rollout or Flagger Canary that has the name in key, or that manages such a Deployment. It
// returns nil if there is none, or if Weir has a Rollout with steps for it, whose settings must be kept.
func FindOld(ctx context.Context, c *discovery.Cluster, key client.ObjectKey) (*unstructured.Unstructured, error) {
	all, unread := c.Objects(ctx, key.Namespace, migrate.Kinds)
	i := slices.IndexFunc(all, func(o unstructured.Unstructured) bool { return migrate.Target(&o) == key.Name })
	if i < 0 {
		i = slices.IndexFunc(all, func(o unstructured.Unstructured) bool { return o.GetName() == key.Name })
	}
	if i < 0 {
		return nil, unread
	}
	var rollouts v1alpha1.RolloutList
	_ = c.List(ctx, &rollouts, client.InNamespace(key.Namespace)) // findObjects reports the error.
	if slices.ContainsFunc(rollouts.Items, func(r v1alpha1.Rollout) bool {
		return len(r.Spec.Steps) > 0 && !r.Spec.IsStatefulSet() && r.Spec.WorkloadRef.Name == migrate.Target(&all[i])
	}) {
		return nil, nil
	}
	return &all[i], nil
}

// ForOld is like [For] for the result of [FindOld]. If it finds nothing to compare, it only warns, because the
// Rollout still has the checks of the old one.
func ForOld(ctx context.Context, c *discovery.Cluster, old *unstructured.Unstructured, saved *exporters.Snapshot, now time.Time) (*Manifests, error) {
	conversion, serving, err := c.Convert(ctx, old)
	if err != nil {
		return nil, err
	}
	g := &generator{cluster: c, workload: serving, now: now}
	defer g.closeSource()
	g.note("These objects replace %s. Do not apply them yet: follow the steps in %s", conversion, migrate.Guide)
	if err := g.findObjects(ctx, conversion.Spec.WorkloadRef); err != nil {
		return nil, err
	}
	if g.Rollout.ResourceVersion != "" { // The steps of a migration also change the old object.
		return nil, fmt.Errorf("the move from %s has begun: use the file that init printed before, or undo the steps of %s and delete Weir's Rollout %s", conversion, migrate.Guide, g.Rollout.Name)
	}
	if g.services, err = c.Services(ctx, serving); err != nil {
		return nil, err
	}
	spec := &g.Rollout.Spec
	if spec.Traffic = conversion.Spec.Traffic; spec.Traffic != nil && len(spec.Traffic.RouteRefs) > 0 {
		g.routing, _ = c.Observe(ctx, g.Rollout, g.services) // The preflight reports the error.
	}
	if err := g.addAnalysis(ctx, saved); err != nil {
		g.Template.Spec.Metrics = nil
		g.warn("nothing compares the two versions: %v", err)
	}
	conversion.Finish(migrate.Comparison{Metrics: g.Template.Spec.Metrics, Signals: g.signals, Source: *g.prometheus()})
	conversion.Spec.Analysis = spec.Analysis
	*spec, g.Deployment, g.Warnings = conversion.Spec, conversion.Deployment, append(g.Warnings, conversion.Changed...)
	if g.Template.Spec.Metrics = append(g.Template.Spec.Metrics, conversion.Limits...); len(g.Template.Spec.Metrics) > 0 {
		g.dropUnknownRoles(c.Schema(ctx, kindTemplate))
		g.compareTimes(ctx, conversion)
	} else {
		g.Template, g.Source, spec.Analysis = nil, nil, nil
		g.note("The steps of a good release take %s, as they did until now", words.Span(conversion.Lasted))
	}
	for _, text := range conversion.Lost {
		g.warn("not carried over: %s", text)
	}
	g.preflight(ctx, moved{c, old, conversion})
	return &g.Manifests, nil
}

// compareTimes says how long the old steps took, and estimates the new ones. It assumes a rate if none is known.
func (g *generator) compareTimes(ctx context.Context, old *migrate.Conversion) {
	template := metrics.Template{Ref: kindTemplate + "/" + g.Template.Name, Spec: g.Template.Spec}
	load := cmp.Or(g.readLoad(ctx, template), &discovery.Load{Rate: 100})
	g.note("Until now, the steps of a good release took %s", words.Span(old.Lasted))
	g.estimate(ctx, class.Effective(g.Rollout, g.class), template, plan.Service{
		Rate: load.Rate, Scrape: load.Scrape, Probes: load.Probes, Replicas: g.workload.Replicas, Baseline: plan.DefaultBaseline,
	})
}

// prometheus returns the settings of the template's source, as far as they are known.
func (g *generator) prometheus() *v1alpha1.PrometheusSource {
	if g.sourceObject == nil {
		return &g.cluster.Flags
	}
	return g.sourceObject.Spec.Prometheus
}
