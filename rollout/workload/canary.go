package workload

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// createCanary creates the canary ReplicaSet from the Deployment's template.
func (c *Client) createCanary(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionReadsAt(ctx, basis, effect.Revision)
	if err != nil {
		return err
	}
	if err := s.checkNoDuplicate(effect.Revision); err != nil {
		return err
	}
	if !servesBoth(&basis.Rollout.Status) {
		if err := c.services(basis).CheckPinned(ctx); err != nil {
			return err
		}
	}
	switch names, err := c.adopters(ctx, basis.Rollout); {
	case err != nil:
		return err
	case len(names) > 0:
		return unmet("the selector of Deployment %s would adopt the canary", quoted(names))
	}
	full, err := c.wholeTarget(ctx, s)
	if err != nil {
		return err
	}
	canary, err := s.newCanary(full, effect.Revision, effect.Size)
	if err != nil {
		return err
	}
	labels, err := c.setLabels(ctx, s, s.target.Spec.Template.Labels, effect.Revision)
	if err != nil {
		return err
	}
	canary.SetLabels(labels)
	if err := c.linkToStable(ctx, s, canary); err != nil {
		return err
	}
	basis.setToken(canary)
	err = c.fence.Create(ctx, basis.confirm, canary)
	if apierrors.IsAlreadyExists(err) {
		return c.checkCanary(ctx, basis, canary.GetName(), s.digest)
	}
	if err != nil {
		return err
	}
	// Cache the digest. If this fails, it is computed on demand.
	_, _ = c.digests.OfWhole(canary)
	return nil
}

// checkNoDuplicate checks that no other ReplicaSet has the Deployment's template. The Deployment controller
// prefers the oldest match, and would replace the canary's pods after the handover.
func (s *snapshot) checkNoDuplicate(revision string) error {
	for _, set := range s.sets {
		canary := (set.owner != decide.OwnerTarget || set.isAttached()) && set.hash() == revision
		if !canary && set.digest == s.digest {
			return unmet("ReplicaSet %q of Deployment %q has the template of revision %q already", set.Name, s.target.Name, revision)
		}
	}
	return nil
}

// checkCanary checks that an existing ReplicaSet with the canary's name is the canary. An earlier
// attempt or another process may have created it.
func (c *Client) checkCanary(ctx context.Context, basis Basis, name, digest string) error {
	s, err := c.readLive(ctx, basis.Rollout, noPods)
	if err != nil {
		return err
	}
	set, ok := s.named(name)
	if !ok || set.owner != decide.OwnerWeir || set.digest != digest || set.DeletionTimestamp != nil {
		return unmet("ReplicaSet %q exists and is not the canary", name)
	}
	return nil
}

// newCanary builds the ReplicaSet. It is unstructured, so that no field of the
// template is lost.
func (s *snapshot) newCanary(full *unstructured.Unstructured, revision string, size int32) (*unstructured.Unstructured, error) {
	t, err := template.Of(full)
	if err != nil {
		return nil, err
	}
	selector := metav1.CloneSelectorAndAddLabel(s.target.Spec.Selector, HashLabel, revision)
	rawSelector, err := runtime.DefaultUnstructuredConverter.ToUnstructured(selector)
	if err != nil {
		return nil, fmt.Errorf("cannot render the selector of Deployment %q: %w", s.target.Name, err)
	}
	canary := &unstructured.Unstructured{Object: map[string]any{
		"spec": map[string]any{
			"replicas": int64(size),
			// Otherwise the Deployment would set this on adoption, and the pods would count as
			// unavailable until it has elapsed.
			"minReadySeconds": int64(s.target.Spec.MinReadySeconds),
			"selector":        rawSelector,
			"template":        map[string]any(t.WithHash(revision)),
		},
	}}
	canary.SetGroupVersionKind(replicaSetKind)
	canary.SetNamespace(s.target.Namespace)
	canary.SetName(replicaSetName(s.target.Name, revision))
	canary.SetAnnotations(map[string]string{template.RevisionAnnotation: s.nextRevisionNumber()})
	canary.SetOwnerReferences([]metav1.OwnerReference{deploymentOwner(s.target.Name, s.target.UID)})
	return canary, nil
}

// deploymentOwner returns a non-controller owner reference to a Deployment.
func deploymentOwner(name string, uid types.UID) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: deploymentKind.GroupVersion().String(), Kind: deploymentKind.Kind, Name: name, UID: uid}
}

func (c *Client) scaleCanary(ctx context.Context, basis Basis, effect decide.Effect) error {
	canary, err := c.canary(ctx, basis, effect.Name)
	if err != nil {
		return err
	}
	have := replicas(canary.Spec.Replicas)
	if grows := effect.Size > have; have != effect.Size && grows != effect.Raise {
		return unmet("ReplicaSet %q has size %d, from which %d is not the change that was decided", canary.Name, have, effect.Size)
	}
	if effect.Raise {
		if token := fence.TokenOf(canary); token < basis.Rollout.Status.Record.TermSeq {
			return unmet("ReplicaSet %q has fencing token %d from an earlier term", canary.Name, token)
		}
		if basis.Rollout.Status.Release.Stage != v1alpha1.StageAdopting && !servesBoth(&basis.Rollout.Status) {
			if err := c.services(basis).CheckPinned(ctx); err != nil {
				return err
			}
		}
	}
	before := canary.DeepCopy()
	canary.Spec.Replicas = &effect.Size
	basis.setToken(canary)
	return c.patch(ctx, basis, before, canary)
}

// fenceCanary writes only the fencing token to the canary, so that older writes in flight fail.
func (c *Client) fenceCanary(ctx context.Context, basis Basis, effect decide.Effect) error {
	canary, err := c.managedSet(ctx, basis, effect.Name)
	if err != nil {
		return err
	}
	before := canary.DeepCopy()
	basis.setToken(canary)
	return c.patch(ctx, basis, before, canary)
}

// deleteCanary scales the canary to zero, and deletes it in a later call once all its pods are
// terminating. Foreground deletion would block the ReplicaSet's name until the last pod is gone, which
// can take an hour, or forever on a lost node.
func (c *Client) deleteCanary(ctx context.Context, basis Basis, effect decide.Effect) error {
	canary, err := c.canary(ctx, basis, effect.Name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil || canary.DeletionTimestamp != nil {
		return err
	}
	if err := c.services(basis).CheckNoTraffic(ctx, canary.Labels[HashLabel]); err != nil {
		return err
	}
	if replicas(canary.Spec.Replicas) > 0 {
		before := canary.DeepCopy()
		canary.Spec.Replicas = new(int32)
		basis.setToken(canary)
		return c.patch(ctx, basis, before, canary)
	}
	if !empty(canary) {
		return nil // The ReplicaSet controller is about to delete the pods.
	}
	return c.fence.Delete(ctx, basis.confirm, canary, metav1.DeletePropagationBackground)
}

// canary returns a ReplicaSet that Weir created for the Rollout. It fails if the ReplicaSet is adopted
// or fenced.
func (c *Client) canary(ctx context.Context, basis Basis, name string) (*appsv1.ReplicaSet, error) {
	rs, err := c.managedSet(ctx, basis, name)
	if err == nil && controllerOf(rs) != nil {
		return nil, unmet("ReplicaSet %q has a controller", name)
	}
	return rs, err
}

// managedSet is like canary, but also returns an attached ReplicaSet.
func (c *Client) managedSet(ctx context.Context, basis Basis, name string) (*appsv1.ReplicaSet, error) {
	rs, err := c.replicaSet(ctx, basis, name)
	if err != nil {
		return nil, err
	}
	if rs.Labels[v1alpha1.ManagedLabel] != basis.Rollout.Name {
		return nil, unmet("ReplicaSet %q was not made by Weir for this Rollout, or is adopted", name)
	}
	return rs, basis.check(rs)
}

// replicaSet returns a ReplicaSet from the decision's snapshot, or else from the API server.
func (c *Client) replicaSet(ctx context.Context, basis Basis, name string) (*appsv1.ReplicaSet, error) {
	if basis.decided != nil {
		if set, ok := basis.decided.named(name); ok {
			return set.DeepCopy(), nil
		}
	}
	return c.liveSet(ctx, basis, name)
}

// liveSet reads a ReplicaSet from the API server.
func (c *Client) liveSet(ctx context.Context, basis Basis, name string) (*appsv1.ReplicaSet, error) {
	rs := &appsv1.ReplicaSet{}
	if err := c.live.Get(ctx, key(basis.Rollout, name), rs); err != nil {
		return nil, fmt.Errorf("cannot read ReplicaSet %q: %w", name, err)
	}
	return rs, nil
}
