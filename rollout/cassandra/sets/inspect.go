package sets

import (
	"context"
	"fmt"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// grantAccess is the remedy for missing rights in another cluster.
const grantAccess = "Install Weir's chart in that cluster with cassandra.remoteAccess=true and this namespace in cassandra.remoteNamespaces, and use the token of the ServiceAccount that this adds."

// Inspection is what only the checks need to know.
type Inspection struct {
	// Budgets in the cluster of each datacenter.
	Budgets map[string][]policyv1.PodDisruptionBudget
	// Problems that would stop a release, each with its remedy.
	Problems []string
}

// Inspect looks at each datacenter that has StatefulSets.
func (c *Client) Inspect(ctx context.Context, owner *v1alpha1.CassandraRollout, facts Facts) Inspection {
	out := Inspection{Budgets: map[string][]policyv1.PodDisruptionBudget{}}
	for _, set := range facts.StatefulSets {
		if _, done := out.Budgets[set.Datacenter]; done {
			continue
		}
		budgets := &policyv1.PodDisruptionBudgetList{}
		in, err := c.cluster(ctx, owner, owner.Spec.ClusterOf(set.Datacenter))
		if err == nil {
			err = in.live.List(ctx, budgets, client.InNamespace(owner.Namespace))
		}
		out.Budgets[set.Datacenter] = budgets.Items
		switch {
		case err != nil:
			out.Problems = append(out.Problems, fmt.Sprintf("Weir cannot list the PodDisruptionBudgets of datacenter %s: %s.", set.Datacenter, err))
		case in.remote != nil && rolls(set.StatefulSet) && in.refusesRelease(ctx, set):
			out.Problems = append(out.Problems, fmt.Sprintf("The user of RemoteCluster %s may not lower the partition of StatefulSet %s (%s). %s", in.name, set.Name, set.Datacenter, grantAccess))
		}
	}
	return out
}

// refusesRelease lowers the partition in a dry run. If the hold policy does not know Weir's user,
// it silently undoes that, and a release would wait forever.
func (c *cluster) refusesRelease(ctx context.Context, set StatefulSet) bool {
	const lower = decide.Held - 1
	tried := set.DeepCopy()
	patch := fmt.Appendf(nil, `{"spec":{"updateStrategy":{"rollingUpdate":{"partition":%d}}}}`, lower)
	err := c.fence.Writer.Patch(ctx, tried, client.RawPatch(types.MergePatchType, patch), client.DryRunAll)
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || err == nil && partitionOf(tried) > lower
}
