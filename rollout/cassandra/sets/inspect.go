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
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/words"
)

// grantAccess is the remedy for missing rights in another cluster.
const grantAccess = "Install Weir's chart in that cluster with cassandra.remoteAccess=true and this namespace in cassandra.remoteNamespaces, and use the token of the ServiceAccount that this adds."

// Inspection holds the extra state that package check needs.
type Inspection struct {
	// Budgets maps each datacenter to the PodDisruptionBudgets in its cluster.
	Budgets map[string][]policyv1.PodDisruptionBudget
	// Problems would stop a release. Each includes its remedy.
	Problems []string
}

// Inspect reads the budgets and tests Weir's permissions in each datacenter that has StatefulSets.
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
		if err == nil {
			out.Problems = append(out.Problems, in.inspectJobs(ctx, owner, set.Datacenter)...)
		}
		switch {
		case err != nil:
			out.Problems = append(out.Problems, fmt.Sprintf("Weir cannot list the PodDisruptionBudgets of datacenter %s: %s.", set.Datacenter, err))
		case in.remote != nil && statefulset.IsRolling(set.StatefulSet):
			if problem := in.tryRelease(ctx, set); problem != "" {
				out.Problems = append(out.Problems, problem)
			}
		}
	}
	return out
}

// tryRelease lowers the partition in a dry run, and returns the problem or "". A hold policy that does not
// know Weir's user silently undoes that write, and a release would wait forever.
func (c *cluster) tryRelease(ctx context.Context, set StatefulSet) string {
	const lower = decide.Held - 1
	tried := set.DeepCopy()
	patch := fmt.Appendf(nil, `{"spec":{"updateStrategy":{"rollingUpdate":{"partition":%d}}}}`, lower)
	err := c.fence.Writer.Patch(ctx, tried, client.RawPatch(types.MergePatchType, patch), client.DryRunAll)
	refusal := fmt.Sprintf("The user of RemoteCluster %s may not lower the partition of StatefulSet %s (%s)", c.name, set.Name, set.Datacenter)
	switch {
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err):
		return refusal + ": " + words.Clip(err.Error(), maxError) + ". " + grantAccess
	case err != nil:
		return unread(c.name, fmt.Errorf("cannot try a write to StatefulSet %s: %w", set.Name, err)).Message
	case statefulset.Partition(tried) > lower:
		return refusal + ". " + grantAccess
	default:
		return ""
	}
}
