package sets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// memoryAnnotation holds the [decide.Memory] of a datacenter, on the first of its StatefulSets.
const memoryAnnotation = "weir.dev/datacenter-memory"

// Memories returns the memories of the datacenters that a status lacks.
func (f *Facts) Memories(st *v1alpha1.CassandraRolloutStatus) []decide.Memory {
	var known []string
	for i := range st.Datacenters {
		known = append(known, st.Datacenters[i].Name)
	}

	var all []decide.Memory
	for _, set := range f.StatefulSets {
		var m decide.Memory
		if slices.Contains(known, set.Datacenter) || json.Unmarshal([]byte(set.Annotations[memoryAnnotation]), &m) != nil {
			continue
		}

		m.Datacenter.Name = set.Datacenter
		all, known = append(all, m), append(known, set.Datacenter)
	}

	return all
}

// Remember updates the annotations that follow from owner's status on the StatefulSets in facts.
func (c *Client) Remember(ctx context.Context, owner *v1alpha1.CassandraRollout, facts Facts) error {
	memories := map[string]string{}
	for _, m := range decide.Memories(&owner.Status) {
		text, err := json.Marshal(m)
		if err != nil {
			return fmt.Errorf("cannot encode the memory of datacenter %s: %w", m.Datacenter.Name, err)
		}
		memories[m.Datacenter.Name] = string(text)
	}

	var errs []error
	for _, set := range facts.StatefulSets {
		if set.Labels[v1alpha1.RolloutLabel] != owner.Name || owner.Status.StatefulSet(set.Datacenter, set.Name) == nil {
			continue
		}

		after := set.DeepCopy()
		setAnnotation(after, memoryAnnotation, memories[set.Datacenter])
		setAnnotation(after, maxReplicasAnnotation, maxReplicas(&owner.Status, set))
		delete(memories, set.Datacenter) // One copy is enough.

		if !maps.Equal(set.Annotations, after.Annotations) {
			errs = append(errs, c.annotate(ctx, owner, set, after))
		}
	}

	return errors.Join(errs...)
}

// setAnnotation sets an annotation, or removes it if value is empty.
func setAnnotation(set *appsv1.StatefulSet, key, value string) {
	if value == "" {
		delete(set.Annotations, key)
		return
	}

	metav1.SetMetaDataAnnotation(&set.ObjectMeta, key, value)
}

func (c *Client) annotate(ctx context.Context, owner *v1alpha1.CassandraRollout, before StatefulSet, after *appsv1.StatefulSet) error {
	in, err := c.cluster(ctx, owner, owner.Spec.ClusterOf(before.Datacenter))
	if err != nil {
		return err
	}

	return in.fence.Patch(ctx, in.writer(owner).Confirm, before.StatefulSet, after)
}
