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

// canarySetLabels returns the labels of every ReplicaSet that Weir creates.
func canarySetLabels(rollout, revision string) labels.Set {
	return labels.Set{v1alpha1.ManagedLabel: rollout, HashLabel: revision}
}

// setLabels returns the labels for a new ReplicaSet: canarySetLabels plus the pod labels, which policies
// and cost reports expect. To prevent adoption, it drops one required label for each Deployment whose
// selector matches. That does not work for a selector that only excludes labels; see adopters.
func (c *Client) setLabels(ctx context.Context, s *snapshot, pods labels.Set, revision string) (labels.Set, error) {
	found, err := c.neighbors(ctx, s.rollout)
	if err != nil {
		return nil, fmt.Errorf("cannot tell who would adopt the canary: %w", err)
	}
	// The Deployment may be newer than the cached neighbors.
	selectors := append([]labels.Selector{s.selector}, found.selectors...)
	weirs := canarySetLabels(s.rollout.Name, revision)
	set := labels.Merge(pods, weirs)
	for size := 0; size != len(set); { // Dropping a label may satisfy a selector that excludes it.
		size = len(set)
		for _, selector := range selectors {
			if selector.Matches(set) {
				delete(set, dispensable(selector, set, weirs))
			}
		}
	}
	return set, nil
}

// dispensable returns a label outside keep whose removal stops the selector from matching set, or "". It
// picks the application name last, because policies require that label most often.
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
	// adoptersAge is how long neighbors are cached, so that concurrent releases list a namespace once.
	// Fresher data would not help: selectors are immutable, and a Deployment created just after the
	// canary could still adopt it.
	adoptersAge = 30 * time.Second
	// maxNamespaces limits the number of cached namespaces.
	maxNamespaces = 1024
	// adoptersPage is the page size for listing Deployments.
	adoptersPage = 200
)

// neighbors summarizes the Deployments in a namespace.
type neighbors struct {
	read time.Time
	// adopters names the Deployments that would adopt a canary ReplicaSet.
	adopters []string
	// selectors contains the selector of every Deployment.
	selectors []labels.Selector
	// pods maps each Deployment's name to its pod labels.
	pods map[string]labels.Set
}

// adopters returns the names of the Deployments that would adopt the Rollout's canary ReplicaSet.
func (c *Client) adopters(ctx context.Context, rollout *v1alpha1.Rollout) ([]string, error) {
	found, err := c.neighbors(ctx, rollout)
	if err != nil {
		return nil, fmt.Errorf("cannot tell who would adopt the canary: %w", err)
	}
	return found.adopters, nil
}

// sharer returns the name of another Deployment whose template matches a selector, even if it has no
// pods, or "".
func (c *Client) sharer(ctx context.Context, s *snapshot, selector labels.Set) (string, error) {
	found, err := c.neighbors(ctx, s.rollout)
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

// neighbors returns the summary of the Rollout's namespace. Concurrent callers share one request.
func (c *Client) neighbors(ctx context.Context, rollout *v1alpha1.Rollout) (neighbors, error) {
	namespace, now := rollout.Namespace, c.now()
	if memo, ok := c.known.Get(namespace); ok && now.Sub(memo.(neighbors).read) < adoptersAge {
		return memo.(neighbors), nil
	}
	found, err, _ := c.neighborReads.Do(namespace, func() (any, error) {
		found, err := c.listNeighbors(ctx, namespace, canarySetLabels(rollout.Name, template.RevisionPrefix))
		if err == nil {
			found.read = now
			c.known.Add(namespace, found)
		}
		return found, err
	})
	return found.(neighbors), err //nolint:wrapcheck // it says what could not be read
}

// listNeighbors lists a namespace's Deployments in pages, because there may be thousands.
func (c *Client) listNeighbors(ctx context.Context, namespace string, canary labels.Set) (neighbors, error) {
	found := neighbors{pods: map[string]labels.Set{}}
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
