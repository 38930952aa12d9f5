package workload

import (
	"cmp"
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/decide"
)

// listing summarizes a complete list of a Deployment's ReplicaSets.
type listing struct {
	generation int64
	// paused is true if the Deployment controller had seen the pause, and so creates no ReplicaSet.
	paused bool
	hashes []string
}

// listSets adds the live ReplicaSets to the snapshot.
//
// A complete list takes two requests, because Weir's ReplicaSets do not match the Deployment's selector. One
// is enough while the Deployment stays paused, and after it has adopted the canary. That one can miss a
// ReplicaSet that a former leader has just created, until the cache has it. Such a write can land after any read.
func (c *Client) listSets(ctx context.Context, s *snapshot) error {
	status, managed := &s.rollout.Status, labels.SelectorFromSet(labels.Set{v1alpha1.ManagedLabel: s.rollout.Name})
	if s.target == nil {
		return c.addLiveSets(ctx, s, managed)
	}
	switch last, ok := c.lastListing(ctx, s); {
	case !ok:
	case last.paused && last.generation == s.target.Generation:
		if known, err := labels.NewRequirement(HashLabel, selection.In, last.hashes); err == nil {
			return c.addLiveSets(ctx, s, labels.NewSelector().Add(*known))
		}
	case c.scopeOf(ctx, s.rollout) == noPods: // The cache shows the adoption.
		err := c.addLiveSets(ctx, s, s.selector)
		if _, adopted := s.ownSet(status.Canary.Revision); err != nil || adopted {
			return err
		}
		s.sets = nil // The cache has a deleted ReplicaSet with the canary's name.
	}
	if err := c.addLiveSets(ctx, s, managed, s.selector); err != nil {
		return err
	}
	if c.listings.Remove(s.target.UID); !slices.ContainsFunc(s.sets, s.isUnexpected) {
		t := s.target
		now := listing{generation: t.Generation, paused: t.Spec.Paused && t.Status.ObservedGeneration >= t.Generation}
		for _, set := range s.sets {
			now.hashes = append(now.hashes, set.hash())
		}
		c.listings.Add(t.UID, now)
	}
	return nil
}

// lastListing returns the last complete list, with the canary added. It returns false if no release
// advances or waits for its turn, or if the cache has other ReplicaSets.
func (c *Client) lastListing(ctx context.Context, s *snapshot) (listing, bool) {
	stored, _ := c.listings.Get(s.target.UID)
	last, ok := stored.(listing)
	status, cached := &s.rollout.Status, &snapshot{rollout: s.rollout, target: s.target}
	stage := status.Release.Stage
	waits := cmp.Or(stage, v1alpha1.StageIdle) == v1alpha1.StageIdle && status.Next.Revision != "" && s.rollout.DeletionTimestamp == nil
	if !ok || !waits && !stage.GoesUp() && stage != v1alpha1.StageAdopting || c.addCachedSets(ctx, cached) != nil {
		return listing{}, false
	}
	last.hashes = append(slices.Clone(last.hashes), status.Canary.Revision)
	return last, !slices.ContainsFunc(cached.sets, func(set set) bool { return s.isUnexpected(set) || !slices.Contains(last.hashes, set.hash()) })
}

// isUnexpected reports whether a ReplicaSet is neither a revision of the Deployment nor the canary.
func (s *snapshot) isUnexpected(set set) bool {
	return set.hash() == "" || set.owner != decide.OwnerTarget && set.hash() != s.rollout.Status.Canary.Revision
}

// addLiveSets concurrently lists the ReplicaSets that match the selectors, and adds them to the snapshot.
func (c *Client) addLiveSets(ctx context.Context, s *snapshot, selectors ...labels.Selector) error {
	lists := make([]appsv1.ReplicaSetList, len(selectors))
	group, ctx := safe.WithContext(ctx)
	for i, selector := range selectors {
		group.Go(func() error {
			return c.live.List(ctx, &lists[i], client.InNamespace(s.rollout.Namespace), client.MatchingLabelsSelector{Selector: selector})
		})
	}
	err := group.Wait()
	for _, list := range lists {
		for i := range list.Items {
			s.add(&list.Items[i])
		}
	}
	return err
}
