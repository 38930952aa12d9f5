package sets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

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

// Remember writes the memories of owner's status that have changed to the StatefulSets in facts.
func (c *Client) Remember(ctx context.Context, owner *v1alpha1.CassandraRollout, facts Facts) error {
	var errs []error
	for _, m := range decide.Memories(&owner.Status) {
		at := slices.IndexFunc(facts.StatefulSets, func(set StatefulSet) bool { return set.Datacenter == m.Datacenter.Name })
		if at >= 0 && facts.StatefulSets[at].Labels[v1alpha1.RolloutLabel] == owner.Name {
			errs = append(errs, c.remember(ctx, owner, facts.StatefulSets[at], &m))
		}
	}

	return errors.Join(errs...)
}

func (c *Client) remember(ctx context.Context, owner *v1alpha1.CassandraRollout, set StatefulSet, m *decide.Memory) error {
	text, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("cannot encode the memory of datacenter %s: %w", set.Datacenter, err)
	}
	if set.Annotations[memoryAnnotation] == string(text) {
		return nil
	}

	in, err := c.cluster(ctx, owner, owner.Spec.ClusterOf(set.Datacenter))
	if err != nil {
		return err
	}

	after := set.DeepCopy()
	metav1.SetMetaDataAnnotation(&after.ObjectMeta, memoryAnnotation, string(text))

	return in.fence.Patch(ctx, in.writer(owner).Confirm, set.StatefulSet, after)
}
