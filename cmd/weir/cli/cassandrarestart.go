package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/explain"
)

// restartManager keeps the restart mark of a ring. Flux would remove a mark of kubectl's, and so revert the restart.
// Weir's other field managers hand their fields over to the tool that applies the template.
const restartManager = "weir-restart"

// restartedAt is the template annotation that 'kubectl rollout restart' sets.
const restartedAt = "kubectl.kubernetes.io/restartedAt"

func (s *session) restartCommand() *cobra.Command {
	var datacenter, rack, node string
	c := &cobra.Command{
		Use:   "restart NAME | wcr/NAME [--datacenter D] [--rack R] | wcr/NAME --node POD [--datacenter D]",
		Short: "Restart the pods that serve, or the nodes of a Cassandra ring",
		Long: `Replace the pods of a Rollout's workload that serve, one at a time, and wait for that. They
keep their version, and wait for no step, approval, pause or Freeze. A release goes on.
To test new configuration in steps, use 'kubectl rollout restart' between releases instead.

Or restart the nodes of a Cassandra ring, as spec.restartBy says, and only while all others
are up and connected. It does what 'kubectl rollout restart' does to the StatefulSets: a
release of its own, with all steps and gates.

With --node it restarts one node, which keeps its template, as soon as that is safe.

For a datacenter in another cluster, it uses the kubeconfig context that is named like the
RemoteCluster. If there is none, it prints the command to run there.`,
		Example: `  # Restart the pods of a Rollout
  kubectl weir restart web

  # Restart one datacenter of a Cassandra ring
  kubectl weir restart wcr/orders --datacenter eu-1`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch name, isRing := cassandraName(args[0]); {
			case !isRing && datacenter+rack+node == "":
				return s.restartRollout(cmd.Context(), name)
			case !isRing:
				return usageError(cmd, fmt.Errorf("%q is not a CassandraRollout: write wcr/%s", name, name))
			case node != "" && rack != "":
				return usageError(cmd, errors.New("--node names one node: omit --rack"))
			default:
				return s.restart(cmd.Context(), name, datacenter, rack, node)
			}
		},
	}
	c.Flags().StringVar(&datacenter, "datacenter", "", "only nodes of this datacenter")
	c.Flags().StringVar(&rack, "rack", "", "only nodes of this rack, which must have a StatefulSet of its own")
	c.Flags().StringVar(&node, "node", "", "only the node in this pod, at the template that it has")
	return c
}

// restart restarts the selected nodes of a ring.
func (s *session) restart(ctx context.Context, name, datacenter, rack, node string) error {
	c, r, err := s.ring(ctx, name)
	if err != nil {
		return err
	}
	sets, err := c.StatefulSets(ctx, r, datacenter)
	if err != nil {
		return err
	}
	if node != "" {
		return s.restartNode(ctx, c.Local(), r, sets, node)
	}
	if sets, err = inRack(r, sets, rack); err != nil {
		return err
	}
	return s.restartSets(ctx, r, sets)
}

func (s *session) restartSets(ctx context.Context, r *v1alpha1.CassandraRollout, sets []inspect.RingSet) error {
	for i := range sets {
		if err := requireManaged(r, sets[i].StatefulSet); err != nil && sets[i].API != nil {
			return err
		}
		if r.Status.StatefulSet(sets[i].Datacenter, sets[i].Name).HasFailed() {
			return fmt.Errorf("StatefulSet %s (%s) has a template that failed or was aborted, and a restart would release it again: nothing was changed. "+
				"To restart one node as it is, add --node. To restore the old template, run: %s", sets[i].Name, sets[i].Datacenter, explain.SubjectOf(r).DecisionCommand("abort", "--revert"))
		}
	}
	// Hold the StatefulSet in the same write, in case its partition was removed.
	patch := restartPatch(true)
	var left error
	for i := range sets {
		if sets[i].API == nil {
			left = errors.Join(left, manualStepError(r, sets[i].Datacenter, "rollout restart statefulset/"+sets[i].Name+" --field-manager="+restartManager))
			continue
		}
		if err := sets[i].API.Patch(ctx, sets[i].StatefulSet, patch, client.FieldOwner(restartManager)); err != nil {
			return explain.Cannot("change StatefulSet "+sets[i].Name, err)
		}
		if err := s.printf("statefulset.apps/%s (%s) will restart\n", sets[i].Name, sets[i].Datacenter); err != nil {
			return err
		}
	}
	if left != nil {
		return left
	}
	how := "one by one"
	if r.Spec.RestartBy == v1alpha1.RestartByRack {
		how = "rack by rack, where that is safe"
	}
	return s.printf("Weir restarts the nodes %s. To watch it, run: kubectl weir watch %s\n", how, explain.RingReference(r))
}

// requireManaged returns an error unless r manages the StatefulSet. Without Weir, each StatefulSet rolls out
// independently, so one node in every rack would restart at the same time.
func requireManaged(r *v1alpha1.CassandraRollout, set client.Object) error {
	if sets.HasOtherOwnerKind(set) {
		return fmt.Errorf("StatefulSet %s belongs to a %s, so it was not changed: correct the datacenter's selector",
			set.GetName(), set.GetAnnotations()[v1alpha1.OwnerKindAnnotation])
	}
	if set.GetLabels()[v1alpha1.RolloutLabel] == r.Name {
		return nil
	}
	return fmt.Errorf("StatefulSet %s does not have the label %s=%s, so its nodes would restart without Weir, whatever state the others are in: it was not changed. To see why, run: kubectl weir why %s",
		set.GetName(), v1alpha1.RolloutLabel, r.Name, explain.RingReference(r))
}

// inRack returns the StatefulSets that have nodes in rack. It returns an error if one also has nodes in
// another rack, because those nodes would restart too.
func inRack(r *v1alpha1.CassandraRollout, sets []inspect.RingSet, rack string) ([]inspect.RingSet, error) {
	if rack == "" {
		return sets, nil
	}
	var racks []string
	var out []inspect.RingSet
	for i := range sets {
		in, others := false, ""
		for _, n := range r.Status.Nodes {
			if n.Datacenter != sets[i].Datacenter || !sets[i].Has(n.Name) || n.Rack == "" { // The rack of an unreachable node is unknown.
				continue
			}
			if !slices.Contains(racks, n.Rack) {
				racks = append(racks, n.Rack)
			}
			if n.Rack == rack {
				in = true
			} else {
				others = n.Rack
			}
		}
		if in && others != "" {
			return nil, fmt.Errorf("--rack %s: StatefulSet %s has nodes in rack %s, too, and they would restart: name single nodes by --node", rack, sets[i].Name, others)
		}
		if in {
			out = append(out, sets[i])
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("--rack %q: the racks are %s", rack, strings.Join(racks, ", "))
	}
	return out, nil
}

// restartNode asks Weir to restart the node in a pod. The request names the pod's UID, so that the
// replacement pod is not restarted too.
func (s *session) restartNode(ctx context.Context, local client.Client, r *v1alpha1.CassandraRollout, sets []inspect.RingSet, node string) error {
	errUnknownPod := fmt.Errorf("--node %q: this pod belongs to no StatefulSet of CassandraRollout %s. To list the nodes, run: kubectl weir status %s", node, r.Name, explain.RingReference(r))
	switch sets = slices.DeleteFunc(sets, func(set inspect.RingSet) bool { return !set.Has(node) }); {
	case len(sets) == 0:
		return errUnknownPod
	case len(sets) > 1:
		return fmt.Errorf("--node %q: both %s and %s have a pod of this name: add --datacenter", node, sets[0].Datacenter, sets[1].Datacenter)
	case sets[0].API == nil:
		return manualStepError(r, sets[0].Datacenter, fmt.Sprintf("annotate pod %[1]s %[2]s=$(kubectl -n %[3]s get pod %[1]s -o jsonpath='{.metadata.uid}')", node, v1alpha1.RestartAnnotation, r.Namespace))
	}
	set, pod := sets[0], &corev1.Pod{}
	if err := set.API.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: node}, pod); err != nil {
		return explain.Cannot("read pod "+node, err)
	}
	if !metav1.IsControlledBy(pod, set.StatefulSet) {
		return errUnknownPod
	}
	before := pod.DeepCopy()
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, v1alpha1.RestartAnnotation, string(pod.UID))
	if err := set.API.Patch(ctx, pod, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return explain.Cannot("annotate pod "+node, err)
	}
	// The controller does not watch the pods of an idle ring, so request a check.
	if err := requestCheck(ctx, local, r); err != nil {
		return err
	}
	if r.Spec.Paused {
		return s.printf("requested a restart of %s. The CassandraRollout is paused, so a healthy node waits for: kubectl weir resume %s\n", node, explain.RingReference(r))
	}
	return s.printf("%s restarts when all other nodes are up and connected. To see what it waits for, run: kubectl weir why %s\n", node, explain.RingReference(r))
}

func (s *session) abortAndRevertRing(ctx context.Context, name string, d *decision) error {
	c, r, err := s.ring(ctx, name)
	if err != nil {
		return err
	}
	if err := d.check(explain.SubjectOf(r)); err != nil {
		return err
	}
	if r, err = s.confirmRingRevert(ctx, r); err != nil {
		return err
	}
	if r.Status.Release.Stage != v1alpha1.StageProgressing {
		return s.revertCassandra(ctx, c, r)
	}
	approval, err := s.record(ctx, c.Local(), explain.SubjectOf(r), d)
	if err != nil {
		return err
	}
	return errors.Join(s.revertCassandra(ctx, c, r), s.awaitAnswer(ctx, c.Local(), explain.SubjectOf(r), approval))
}

// revertCassandra writes the templates from before the latest release back into the StatefulSets.
func (s *session) revertCassandra(ctx context.Context, c inspect.Clusters, r *v1alpha1.CassandraRollout) error {
	var left error // A region that cannot be reverted must not block the others.
	changed := 0
	for i := range r.Status.Datacenters {
		datacenter := r.Status.Datacenters[i].Name
		for _, recorded := range revertibleSets(r, &r.Status.Datacenters[i]) {
			changed++
			if err := revertStatefulSet(ctx, c, r, datacenter, recorded.Name, recorded.From); err != nil {
				left = errors.Join(left, err)
				continue
			}
			if err := s.printf("StatefulSet %s (%s) is back at revision %s; if it comes from Git, revert it there too\n", recorded.Name, datacenter, recorded.From); err != nil {
				return err
			}
		}
	}
	if changed == 0 {
		return fmt.Errorf("no StatefulSet of CassandraRollout %s has another template than before the newest release", r.Name)
	}
	return left
}

// revertibleSets returns the StatefulSets of a datacenter that had another template before the latest release.
func revertibleSets(r *v1alpha1.CassandraRollout, d *v1alpha1.CassandraDatacenterStatus) []v1alpha1.StatefulSetStatus {
	return slices.DeleteFunc(slices.Clone(d.StatefulSets), func(set v1alpha1.StatefulSetStatus) bool {
		return r.Spec.Datacenter(d.Name) == nil || set.From == "" || set.From == set.Revision
	})
}

// revertStatefulSet restores the template stored in a ControllerRevision. It uses unstructured objects
// to preserve fields that this binary does not know.
func revertStatefulSet(ctx context.Context, clusters inspect.Clusters, r *v1alpha1.CassandraRollout, datacenter, name, revision string) error {
	c := clusters.Of(r, datacenter)
	if c == nil {
		return manualStepError(r, datacenter, fmt.Sprintf("rollout undo statefulset/%s --to-revision=$(kubectl -n %s get controllerrevision %s -o jsonpath='{.revision}')", name, r.Namespace, revision))
	}
	template, err := inspect.StoredTemplate(ctx, c, r.Namespace, revision)
	if err != nil {
		return err
	}
	// Weir and the StatefulSet controller write the set as soon as the release is aborted.
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		set := &unstructured.Unstructured{}
		set.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("StatefulSet"))
		if err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: name}, set); err != nil {
			return explain.Cannot("read StatefulSet "+name, err)
		}
		if err := requireManaged(r, set); err != nil {
			return err
		}
		return patchTemplate(ctx, c, set, template)
	})
}
