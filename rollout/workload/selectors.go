package workload

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// canarySetLabels are the labels that every ReplicaSet of Weir's has.
func canarySetLabels(rollout, revision string) labels.Set {
	return labels.Set{v1alpha1.ManagedLabel: rollout, HashLabel: revision}
}

// setLabels returns the labels for a ReplicaSet of Weir's: canarySetLabels and those
// of its pods, which policies and cost reports expect. A Deployment adopts every ReplicaSet
// whose labels match its selector, so one label that each such selector needs is left out.
// That does not help against a selector that only excludes: see adopters.
func (c *Client) setLabels(ctx context.Context, s *snapshot, pods labels.Set, revision string) (labels.Set, error) {
	found, err := c.neighbours(ctx, s.rollout)
	if err != nil {
		return nil, fmt.Errorf("cannot tell who would take in the canary: %w", err)
	}
	// The workload may be newer than what is remembered of the namespace.
	selectors := append([]labels.Selector{s.selector}, found.selectors...)
	weirs := canarySetLabels(s.rollout.Name, revision)
	set := labels.Merge(pods, weirs)
	for size := 0; size != len(set); { // A label less may match a selector that excludes it.
		size = len(set)
		for _, selector := range selectors {
			if selector.Matches(set) {
				delete(set, dispensable(selector, set, weirs))
			}
		}
	}
	return set, nil
}

// dispensable returns a label of set, not one of keep, without which the selector does not
// match, or "" if there is none. The name of the application comes last, because policies
// ask for it most often.
func dispensable(selector labels.Selector, set, keep labels.Set) string {
	found := ""
	for _, key := range slices.Sorted(maps.Keys(set)) {
		rest := maps.Clone(set)
		delete(rest, key)
		if keep.Has(key) || selector.Matches(rest) {
			continue
		}
		if key != "app" && key != "app.kubernetes.io/name" {
			return key
		}
		found = key
	}
	return found
}

const (
	// adoptersAge is how long the adopters of a namespace are remembered, so
	// that many releases at once list its Deployments once. Selectors are
	// immutable, and a Deployment made a moment after the canary adopts it as
	// well as one made a moment before.
	adoptersAge = 30 * time.Second
	// maxNamespaces bounds for how many namespaces they are.
	maxNamespaces = 1024
	// adoptersPage is how many Deployments are in memory at a time.
	adoptersPage = 200
)

// neighbours is what is remembered of the Deployments of a namespace.
type neighbours struct {
	read time.Time
	// adopters would take in the ReplicaSet of a canary.
	adopters []string
	// selectors are those of all of them.
	selectors []labels.Selector
	// pods are the labels that the pods of each get.
	pods map[string]labels.Set
}

// adopters are the Deployments in the Rollout's namespace, by name, that would
// take in the ReplicaSet of a canary.
func (c *Client) adopters(ctx context.Context, rollout *v1alpha1.Rollout) ([]string, error) {
	found, err := c.neighbours(ctx, rollout)
	if err != nil {
		return nil, fmt.Errorf("cannot tell who would take in the canary: %w", err)
	}
	return found.adopters, nil
}

// sharer is another Deployment whose pods a selector takes, whether it has any now or not; empty
// if there is none.
func (c *Client) sharer(ctx context.Context, s *snapshot, selector labels.Set) (string, error) {
	found, err := c.neighbours(ctx, s.rollout)
	if err != nil {
		return "", fmt.Errorf("cannot tell who else is behind a Service: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(found.pods)) {
		if name != s.target.Name && selector.AsSelector().Matches(found.pods[name]) {
			return name, nil
		}
	}
	return "", nil
}

// neighbours reads the Deployments of the Rollout's namespace. Those who ask at the same time
// share one look.
func (c *Client) neighbours(ctx context.Context, rollout *v1alpha1.Rollout) (neighbours, error) {
	namespace, now := rollout.Namespace, c.now()
	if memo, ok := c.known.Get(namespace); ok && now.Sub(memo.(neighbours).read) < adoptersAge {
		return memo.(neighbours), nil
	}
	found, err, _ := c.looking.Do(namespace, func() (any, error) {
		found, err := c.listNeighbours(ctx, namespace, canarySetLabels(rollout.Name, template.RevisionPrefix))
		if err == nil {
			found.read = now
			c.known.Add(namespace, found)
		}
		return found, err
	})
	return found.(neighbours), err //nolint:wrapcheck // it says what could not be read
}

// listNeighbours reads the Deployments of a namespace, of which there may be
// thousands, page by page.
func (c *Client) listNeighbours(ctx context.Context, namespace string, canary labels.Set) (neighbours, error) {
	found := neighbours{pods: map[string]labels.Set{}}
	for next := ""; ; {
		page := &appsv1.DeploymentList{}
		if err := c.live.List(ctx, page, client.InNamespace(namespace), client.Limit(adoptersPage), client.Continue(next)); err != nil {
			return found, fmt.Errorf("cannot list the Deployments of namespace %q: %w", namespace, err)
		}
		for i := range page.Items {
			d := &page.Items[i]
			selector, err := metav1.LabelSelectorAsSelector(d.Spec.Selector)
			if err != nil {
				return found, fmt.Errorf("cannot read spec.selector of Deployment %q: %w", d.Name, err)
			}
			found.pods[d.Name] = d.Spec.Template.Labels
			found.selectors = append(found.selectors, selector)
			if selector.Matches(canary) {
				found.adopters = append(found.adopters, d.Name)
			}
		}
		if next = page.Continue; next == "" {
			slices.Sort(found.adopters)
			return found, nil
		}
	}
}
