package workload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// scalersAge is how long the autoscalers of a workload are remembered. Every live read of a release needs them.
const scalersAge = 30 * time.Second

var scaledObjectList = schema.GroupVersionKind{Group: "keda.sh", Version: "v1alpha1", Kind: "ScaledObjectList"}

// scalers are the autoscalers of a Deployment.
type scalers struct {
	read       time.Time
	horizontal []autoscalingv2.HorizontalPodAutoscaler
	queries    []scalerQuery
	// unread has a warning for each kind that Weir may not list.
	unread []string
}

// scalerQuery is the PromQL query of an autoscaler, which is named with its kind.
type scalerQuery struct{ autoscaler, query string }

// autoscalerProblems reports the autoscalers that do not measure the requests that a route sends to the canary.
func (c *Client) autoscalerProblems(ctx context.Context, s *snapshot, backends []decide.Backend) ([]decide.Problem, error) {
	isRouted := slices.ContainsFunc(backends, func(b decide.Backend) bool { return b.Canary })
	if s.target == nil || !isRouted || !s.hasStepsAhead() {
		return nil, nil
	}

	found, err := c.scalersOf(ctx, s)
	if err != nil {
		return nil, err
	}

	var splits []promql.Split
	for i := range backends {
		if b := &backends[i]; !b.Canary {
			splits = append(splits, promql.Split{
				Namespace: s.rollout.Namespace, Stable: b.Name, Canary: services.CanaryName(b.Name), SelectsAllPods: services.Shared(s.rollout),
			})
		}
	}

	var problems []decide.Problem
	for _, split := range splits {
		problems = append(problems, found.problems(split)...)
	}

	return problems, nil
}

// hasStepsAhead reports whether a release is in its steps, or a version waits for one.
func (s *snapshot) hasStepsAhead() bool {
	status := &s.rollout.Status
	if status.Release.Stage.UnderWay() {
		return status.Release.Stage == v1alpha1.StageProgressing
	}

	return !slices.Contains([]string{status.Stable.Revision, status.Release.FailedRevision}, s.revision(s.digest))
}

// problems returns a problem for each query or metric that measures only the stable Service.
func (s *scalers) problems(split promql.Split) []decide.Problem {
	var problems []decide.Problem
	add := func(autoscaler, remedy string) {
		problems = append(problems, decide.Problem{
			Reason: v1alpha1.ReasonHeld, Field: "spec.steps", IsOfAutoscaler: true,
			Message: fmt.Sprintf("%s measures Service %q but not %q, so it would remove pods as the canary gets traffic: %s",
				autoscaler, split.Stable, split.Canary, remedy),
		})
	}

	for _, q := range s.queries {
		if wider := promql.WithCanary(q.query, split); wider != "" {
			add(q.autoscaler, "change its query to "+wider)
		}
	}

	if split.SelectsAllPods {
		return problems // Nothing shows whether a metric is a proxy's.
	}

	for i := range s.horizontal {
		autoscaler := &s.horizontal[i]
		for j := range autoscaler.Spec.Metrics {
			if remedy := widerMetric(&autoscaler.Spec.Metrics[j], split); remedy != "" {
				add(horizontalName(autoscaler), remedy)
			}
		}
	}

	return problems
}

func horizontalName(autoscaler *autoscalingv2.HorizontalPodAutoscaler) string {
	return fmt.Sprintf("HorizontalPodAutoscaler %q", autoscaler.Name)
}

// widerMetric returns how to make a metric cover the canary Service, or "" if it does not name the stable one alone.
func widerMetric(metric *autoscalingv2.MetricSpec, split promql.Split) string {
	both := fmt.Sprintf("operator: In, values: [%s, %s]", split.Stable, split.Canary)

	var id autoscalingv2.MetricIdentifier
	switch {
	case metric.Object != nil:
		id = metric.Object.Metric
		if of := metric.Object.DescribedObject; of.Kind == "Service" && of.Name == split.Stable {
			return fmt.Sprintf("give metric %q the type Pods, or External with the selector matchExpressions: [{key: service, %s}]", id.Name, both)
		}
	case metric.External != nil:
		id = metric.External.Metric
	case metric.Pods != nil:
		id = metric.Pods.Metric
	}

	if label := labelOfStable(id.Selector, split); label != "" && !strings.HasPrefix(id.Name, "nginx_") {
		return fmt.Sprintf("select metric %q with matchExpressions: [{key: %s, %s}]", id.Name, label, both)
	}

	return ""
}

// labelOfStable returns the label by which a selector, which may be nil, selects the stable Service alone, or "".
func labelOfStable(selector *metav1.LabelSelector, split promql.Split) string {
	if selector == nil {
		return ""
	}

	for _, label := range slices.Sorted(maps.Keys(selector.MatchLabels)) {
		if promql.IsServiceLabel(label) && selector.MatchLabels[label] == split.Stable {
			return label
		}
	}

	for _, e := range selector.MatchExpressions {
		isOfStable := slices.Contains(e.Values, split.Stable) && !slices.Contains(e.Values, split.Canary)
		if promql.IsServiceLabel(e.Key) && e.Operator == metav1.LabelSelectorOpIn && isOfStable {
			return e.Key
		}
	}

	return ""
}

// scalersOf returns the autoscalers of the snapshot's Deployment, as read within scalersAge.
func (c *Client) scalersOf(ctx context.Context, s *snapshot) (*scalers, error) {
	if memo, ok := c.scalers.Get(s.target.UID); ok && c.now().Sub(memo.(*scalers).read) < scalersAge {
		return memo.(*scalers), nil
	}

	found := &scalers{read: c.now()}
	horizontal, horizontalErr := c.autoscalersOf(ctx, deploymentKind, s.target)
	queries, kedaErr := c.kedaQueries(ctx, s.target)
	for _, err := range []error{horizontalErr, kedaErr} {
		if apierrors.IsForbidden(err) {
			found.unread = append(found.unread, "Weir cannot check that autoscalers measure the canary too: "+err.Error())
		} else if err != nil {
			return nil, err
		}
	}

	horizontal = slices.DeleteFunc(horizontal, neverShrinks)
	found.horizontal, found.queries = horizontal, slices.Concat(queries, annotatedQueries(horizontal))
	c.scalers.Add(s.target.UID, found)

	return found, nil
}

// neverShrinks reports whether an autoscaler removes no pods, whatever it measures.
func neverShrinks(autoscaler autoscalingv2.HorizontalPodAutoscaler) bool {
	spec := &autoscaler.Spec
	if spec.Behavior != nil && spec.Behavior.ScaleDown != nil && ptr.Deref(spec.Behavior.ScaleDown.SelectPolicy, "") == autoscalingv2.DisabledPolicySelect {
		return true
	}

	return replicas(spec.MinReplicas) == spec.MaxReplicas
}

// unreadScalerWarnings warns if autoscalerProblems was not allowed to list a kind of autoscaler.
func (c *Client) unreadScalerWarnings(target client.Object) []string {
	if memo, ok := c.scalers.Get(target.GetUID()); ok {
		return memo.(*scalers).unread
	}

	return nil
}

// annotatedQueries returns the queries that kube-metrics-adapter reads from the annotations of autoscalers.
func annotatedQueries(autoscalers []autoscalingv2.HorizontalPodAutoscaler) []scalerQuery {
	var queries []scalerQuery
	for i := range autoscalers {
		autoscaler := &autoscalers[i]
		for _, key := range slices.Sorted(maps.Keys(autoscaler.Annotations)) {
			if strings.HasPrefix(key, "metric-config.") && strings.Contains(key, ".prometheus/") {
				queries = append(queries, scalerQuery{horizontalName(autoscaler), autoscaler.Annotations[key]})
			}
		}
	}

	return queries
}

// kedaQueries returns the queries of the Prometheus triggers by which KEDA scales a Deployment.
func (c *Client) kedaQueries(ctx context.Context, target client.Object) ([]scalerQuery, error) {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(scaledObjectList)

	switch err := c.live.List(ctx, list, client.InNamespace(target.GetNamespace())); {
	case meta.IsNoMatchError(err), apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot list the ScaledObjects of namespace %q: %w", target.GetNamespace(), err)
	}

	var queries []scalerQuery
	for _, scaled := range list.Items {
		ref, _, _ := unstructured.NestedStringMap(scaled.Object, "spec", "scaleTargetRef")
		if ref["name"] != target.GetName() || cmp.Or(ref["kind"], deploymentKind.Kind) != deploymentKind.Kind {
			continue
		}

		triggers, _, _ := unstructured.NestedSlice(scaled.Object, "spec", "triggers")
		for _, item := range triggers {
			trigger, _ := item.(map[string]any)
			if query, _, _ := unstructured.NestedString(trigger, "metadata", "query"); trigger["type"] == "prometheus" {
				queries = append(queries, scalerQuery{fmt.Sprintf("ScaledObject %q", scaled.GetName()), query})
			}
		}
	}

	return queries, nil
}
