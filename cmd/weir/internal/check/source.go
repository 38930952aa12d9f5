package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/analysis"
)

var errNoSource = errors.New("not checked, because the source cannot be asked")

// A source is a MetricSource, and what it has about the workload.
type source struct {
	// Source is nil unless it is a Prometheus that answers the user.
	*discovery.Source
	name                string
	pods                metrics.Owners
	signals             discovery.Signals
	podsErr, signalsErr error
	// names caches the result of Names.
	names []string
}

// Names implements metrics.NameLister with one query, because all checks ask about the same pods and time.
func (s *source) Names(ctx context.Context, pods metrics.Owners, at time.Time) (_ []string, err error) {
	if s.names == nil {
		s.names, err = s.Source.Names(ctx, pods, at)
	}
	return slices.Clone(s.names), err
}

// A sourcedTemplate is a template and the source of its metrics.
type sourcedTemplate struct {
	metrics.Template
	source *source
}

// sourceOf returns the source of a template. Users who may not read MetricSources can give its address.
func (c *checker) sourceOf(ctx context.Context, t metrics.Template) (*source, error) {
	object, problem, err := analysis.FindSource(ctx, c.cluster, t.Spec.MetricSourceName)
	switch {
	case object != nil:
		return c.open(ctx, object), nil
	case err == nil:
		return nil, errors.New(problem)
	case apierrors.IsForbidden(err) && c.cluster.Flags.URL != "":
		return c.open(ctx, c.cluster.Unsaved("")), nil
	}
	return nil, fmt.Errorf("%w: to check the metrics anyway, pass --prometheus URL", err)
}

// open checks a source at its first use.
func (c *checker) open(ctx context.Context, object *v1alpha1.MetricSource) *source {
	for _, s := range c.sources {
		if s.name == object.Name {
			return s
		}
	}
	s := &source{name: object.Name}
	c.sources = append(c.sources, s)
	var err error
	if object.Spec.Prometheus != nil {
		s.podsErr, s.signalsErr = errNoSource, errNoSource
		s.Source, err = c.cluster.Open(ctx, object)
	}
	if s.Source != nil {
		s.pods, s.podsErr = s.Scraped(ctx, c.workload, c.Now)
		if s.signalsErr = c.routingErr; s.signalsErr == nil {
			s.signals, s.signalsErr = s.Signals(ctx, c.routing, c.Now)
		}
		if s.name == "" && c.routing.Uncounted != "" {
			s.signalsErr = errors.New("not checked, because you may not read the MetricSource")
		}
	}
	c.add("source")(c.sourceState(ctx, object, err))
	c.sourcePort(ctx, object)
	return s
}

// sourcePort warns if Weir's NetworkPolicy does not open the port of a source that is down. That is a finding of its
// own, because the status does not show that it is the cause: the cluster may enforce no policies.
func (c *checker) sourcePort(ctx context.Context, object *v1alpha1.MetricSource) {
	if object.Spec.Prometheus == nil || analysis.Outage(object) == nil {
		return
	}

	if blocked := c.cluster.BlockedPort(ctx, object.Spec.Prometheus.URL); blocked != "" {
		c.add("network")(warn, blocked)
	}
}

// sourceState returns what the controller says about a source. err is why the user cannot ask it.
func (c *checker) sourceState(ctx context.Context, object *v1alpha1.MetricSource, err error) (v1alpha1.CheckResult, string) {
	name := "MetricSource " + object.Name
	switch ready := meta.FindStatusCondition(object.Status.Conditions, v1alpha1.ConditionReady); {
	case ready != nil && ready.Status == metav1.ConditionFalse:
		return fail, name + " is not ready: " + ready.Message
	case err != nil:
		return unknown, err.Error()
	case object.Name == "":
		return unknown, "you may not read the MetricSource, so the controller may not see what you see"
	case ready == nil || ready.Status != metav1.ConditionTrue || object.Status.ObservedGeneration != object.Generation:
		c.IsPending = c.IsPending || c.Outage == "" && ready == nil && c.Now.Sub(object.CreationTimestamp.Time) < time.Minute
		return unknown, "the controller has not tried " + name + " yet"
	}
	return pass, name + " is ready"
}

func (c *checker) closeSources() {
	for _, s := range c.sources {
		if s.Source != nil {
			s.Close()
		}
	}
}
