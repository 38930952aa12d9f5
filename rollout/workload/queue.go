package workload

import (
	"context"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// maxReplicasAnnotation is the Deployment's replicas plus its surge when it last scaled a ReplicaSet.
const maxReplicasAnnotation = "deployment.kubernetes.io/max-replicas"

// checkPausedAdoption checks that the Deployment may adopt the canary while it is paused with the queued
// template.
func (c *Client) checkPausedAdoption(ctx context.Context, basis Basis, s *snapshot) error {
	if err := s.templateIs(basis.Rollout.Status.Release.QueuedRevision); err != nil {
		return err
	}
	if t := s.target; !t.Spec.Paused || t.Status.ObservedGeneration < t.Generation {
		return unmet("Deployment %q is not paused, or its controller has not seen that yet", t.Name)
	}
	if err := c.services(basis).CheckRoutesRestored(ctx); err != nil {
		return err
	}
	return c.services(basis).CheckSelectCanary(ctx)
}

// keepSize keeps a paused Deployment from scaling down a ReplicaSet that it adopts.
//
// A paused Deployment scales each ReplicaSet by (replicas + surge) / max-replicas, and removes any
// excess from the largest ReplicaSet, oldest first (scale in the Deployment controller's sync.go). With
// a ratio of 1, the whole excess comes from the stable ReplicaSet.
func (s *snapshot) keepSize(set *metav1.ObjectMeta) {
	size, surge := int(replicas(s.target.Spec.Replicas)), 0
	if rolling := s.target.Spec.Strategy.RollingUpdate; rolling != nil && rolling.MaxSurge != nil {
		surge, _ = intstr.GetScaledValueFromIntOrPercent(rolling.MaxSurge, size, true) // The API server has validated it.
	}
	metav1.SetMetaDataAnnotation(set, maxReplicasAnnotation, strconv.Itoa(size+surge))
}
