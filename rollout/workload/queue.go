package workload

import (
	"context"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// maxReplicasAnnotation is the Deployment's replicas plus its surge when it last scaled a ReplicaSet.
const maxReplicasAnnotation = "deployment.kubernetes.io/max-replicas"

// checkPausedAdoption makes sure that the workload may adopt the canary while it holds the queued template.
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

// keepSize keeps a paused Deployment from taking pods of a set that it adopts.
//
// Such a Deployment scales each of its sets by the ratio of its replicas plus its surge to the
// set's annotation, and takes what is then too much from the oldest of the largest (scale in the
// Deployment controller's sync.go). With a ratio of 1, all of that comes from the stable set.
func (s *snapshot) keepSize(set *metav1.ObjectMeta) {
	size, surge := int(replicas(s.target.Spec.Replicas)), 0
	if rolling := s.target.Spec.Strategy.RollingUpdate; rolling != nil && rolling.MaxSurge != nil {
		surge, _ = intstr.GetScaledValueFromIntOrPercent(rolling.MaxSurge, size, true) // The API server has validated it.
	}
	metav1.SetMetaDataAnnotation(set, maxReplicasAnnotation, strconv.Itoa(size+surge))
}
