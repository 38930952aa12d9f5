package workload

import (
	"context"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/workload/template"
)

const (
	// maxSnapshotAge is how long effects may reuse the decision's snapshot.
	maxSnapshotAge = 2 * time.Second
	// maxStatusAge is how long a status update counts as a confirmation of earlier reads.
	maxStatusAge = time.Second
)

// reuseReads lets an effect use the decision's snapshot, with revisions named according to the updated status.
//
// This is as safe as reading again. Writes are compare-and-swap, so an older read only makes them stricter, and
// the later confirmation excludes other controllers. Other objects can change between any read and the write.
// Effects that increase exposure or move traffic shorten that window: see isCurrent.
func (c *Client) reuseReads(ctx context.Context, basis *Basis) error {
	if !c.isReusable(basis.Facts) {
		return nil
	}
	s := *basis.Facts.snapshot
	s.rollout, s.sets = basis.Rollout, slices.Clone(s.sets)
	if err := c.readDigests(ctx, &s); err != nil {
		return err
	}
	basis.decided, basis.current = &s, c.isCurrent(ctx, *basis)
	return nil
}

// isReusable reports whether facts come from recent live reads.
func (c *Client) isReusable(facts *Facts) bool {
	return facts != nil && facts.snapshot != nil && c.now().Sub(facts.snapshot.read) <= maxSnapshotAge
}

// isCurrent reports whether the decision's snapshot is reusable, and the caches show no later change to
// the Rollout, the Deployment's spec, the pod counts or the Services. It makes no request.
func (c *Client) isCurrent(ctx context.Context, basis Basis) bool {
	if !c.isReusable(basis.Facts) || basis.Facts.snapshot.target == nil {
		return false
	}
	isCached := func(read, cached client.Object) bool {
		return c.cached.Get(ctx, client.ObjectKeyFromObject(read), cached, client.UnsafeDisableDeepCopy) == nil && cached.GetUID() == read.GetUID()
	}
	s, rollout, target := basis.Facts.snapshot, &v1alpha1.Rollout{}, unstructuredDeployment()
	if !isCached(basis.Rollout, rollout) || objects.IsOlder(basis.Rollout, rollout) || !isCached(s.target, target) || target.GetGeneration() > s.target.Generation {
		return false
	}
	for _, read := range s.sets {
		cached := set{ReplicaSet: &appsv1.ReplicaSet{}}
		if read.size() > 0 && (!isCached(read, cached.ReplicaSet) ||
			objects.IsOlder(read, cached) && (cached.size() != read.size() || cached.Status.AvailableReplicas != read.Status.AvailableReplicas)) {
			return false
		}
	}
	for _, read := range s.services {
		if read.Service == nil || read.Service.Labels[v1alpha1.RolloutLabel] == "" {
			continue // The cache has only labeled Services.
		}
		if cached := (&corev1.Service{}); !isCached(read.Service, cached) || objects.IsOlder(read.Service, cached) {
			return false
		}
	}
	return true
}

// currentTarget returns the decision's Deployment if that is current, and otherwise reads it. The result
// must not be modified.
func (c *Client) currentTarget(ctx context.Context, basis Basis) (*appsv1.Deployment, error) {
	if c.isCurrent(ctx, basis) {
		return basis.Facts.snapshot.target, nil
	}
	return c.target(ctx, basis)
}

// watchedTarget is like currentTarget, but also reads the Deployment if the cache has yet to see the
// decision's generation. Such a cache lags, and would not show a later push.
func (c *Client) watchedTarget(ctx context.Context, basis Basis) (*appsv1.Deployment, error) {
	if c.isCurrent(ctx, basis) {
		read, cached := basis.Facts.snapshot.target, unstructuredDeployment()
		if c.cached.Get(ctx, client.ObjectKeyFromObject(read), cached, client.UnsafeDisableDeepCopy) == nil && cached.GetGeneration() == read.Generation {
			return read, nil
		}
	}
	return c.target(ctx, basis)
}

// decisionReads returns the decision's snapshot if it is reusable, and otherwise reads a new one.
func (c *Client) decisionReads(ctx context.Context, basis Basis) (*snapshot, error) {
	if basis.decided != nil {
		return basis.decided, nil
	}
	return c.readLive(ctx, basis.Rollout, noPods)
}

// decisionReadsAt is like decisionReads, but fails unless the Deployment's template is the given revision.
func (c *Client) decisionReadsAt(ctx context.Context, basis Basis, revision string) (*snapshot, error) {
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return nil, err
	}
	return s, s.templateIs(revision)
}

// decisionWithPods is like decisionReads, but includes the canary's pods.
func (c *Client) decisionWithPods(ctx context.Context, basis Basis) (*snapshot, error) {
	if s := basis.decided; s != nil && s.target != nil && s.podsOf == basis.Rollout.Status.Canary.Revision {
		return s, nil
	}
	return c.readLive(ctx, basis.Rollout, canaryPods)
}

// renew reads the Deployment and the canary again. It uses Get, because a List can wait 100 ms for the
// API server's watch cache to catch up.
func (c *Client) renew(ctx context.Context, basis Basis, s *snapshot, canary string) error {
	at := slices.IndexFunc(s.sets, func(set set) bool { return set.owner != decide.OwnerTarget && set.hash() == canary })
	if at < 0 {
		return unmet("there is no canary of revision %q", canary)
	}
	old := s.sets[at]
	group, groupCtx := safe.WithContext(ctx)
	group.Go(func() error {
		now, err := c.target(groupCtx, basis)
		if err == nil && now.UID != s.target.UID {
			return unmet("Deployment %q is another one", now.Name)
		}
		s.target = now
		return err
	})
	group.Go(func() (err error) {
		s.sets[at].ReplicaSet, err = c.liveSet(groupCtx, basis, old.Name)
		return err
	})
	if err := group.Wait(); err != nil {
		return err
	}
	if owner, ok := s.ownerOf(s.sets[at].ReplicaSet); !ok || s.sets[at].UID != old.UID || owner != old.owner {
		return unmet("ReplicaSet %q is another one", old.Name)
	}
	return c.readDigests(ctx, s)
}

// sameTarget checks that the Deployment's spec and handover lock are unchanged, and that it is not being
// deleted.
func (c *Client) sameTarget(ctx context.Context, basis Basis, read *appsv1.Deployment) error {
	now, err := c.target(ctx, basis)
	if err != nil {
		return fence.Missing(err)
	}
	if now.UID != read.UID || now.Generation != read.Generation || now.DeletionTimestamp != nil || hasHandoverLock(now) != hasHandoverLock(read) {
		return unmet("Deployment %q changed since it was read", now.Name)
	}
	return nil
}

// isRecorded reports whether this reconcile has just written the Rollout. That compare-and-swap confirms the
// reads before it, but only for maxStatusAge, because the process may have stalled.
func (c *Client) isRecorded(basis Basis) bool {
	return !basis.Recorded.IsZero() && c.now().Sub(basis.Recorded) <= maxStatusAge
}

// writesAsRead reports whether an effect sizes the canary or writes a Service, as the snapshot has them.
func (s *snapshot) writesAsRead(effect decide.Effect) bool {
	_, hasSet := s.named(effect.Name)
	_, hasService := s.services[effect.Name]
	return effect.Kind == decide.EffectCreateCanary || effect.Kind == decide.EffectScaleCanary && hasSet || writesService(effect.Kind) && hasService
}

// confirmChange confirms a write to an existing object. Unless the write increases exposure, isRecorded is
// enough, and so is an equally recent confirmation of an earlier effect. A write to the Deployment skips the
// template check, which its own compare-and-swap covers.
func (c *Client) confirmChange(ctx context.Context, basis Basis, obj client.Object) error {
	s := basis.decided
	if _, ok := obj.(*appsv1.Deployment); ok && basis.increase {
		return c.confirmNotDeleted(ctx, basis)
	}
	if basis.increase || s == nil || !s.contains(obj) || !c.isRecorded(basis) && c.now().Sub(s.confirmed) > maxStatusAge {
		return basis.confirm(ctx)
	}
	return nil
}

// contains reports whether the snapshot has obj at the same resourceVersion.
func (s *snapshot) contains(obj client.Object) bool {
	same := func(have client.Object) bool {
		return have.GetUID() == obj.GetUID() && have.GetResourceVersion() == obj.GetResourceVersion()
	}
	return s.target != nil && same(s.target) || slices.ContainsFunc(s.sets, func(set set) bool { return same(set.ReplicaSet) })
}

// keepDigest carries the cached digest over to a patched object, because no patch changes the template.
// If admission has changed it, the typed templates differ and the digest is not kept.
func (c *Client) keepDigest(before, after client.Object) {
	digest, ok := c.digests.Remembered(before)
	if !ok || before.GetUID() != after.GetUID() {
		return
	}
	switch after := after.(type) {
	case *appsv1.Deployment:
		if old, ok := before.(*appsv1.Deployment); !ok || !template.Equal(&old.Spec.Template, &after.Spec.Template) {
			return
		}
	case *appsv1.ReplicaSet:
		if old, ok := before.(*appsv1.ReplicaSet); !ok || !template.Equal(&old.Spec.Template, &after.Spec.Template) {
			return
		}
	default:
		return
	}
	c.digests.Remember(after, digest)
}
