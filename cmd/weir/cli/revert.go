package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/explain"
)

func (s rolloutOperations) abortAndRevert(ctx context.Context, d *decision) (err error) {
	c, r := s.api, s.object
	if err := d.check(explain.SubjectOf(r)); err != nil {
		return err
	}
	var approval *v1alpha1.Approval
	switch stage := r.Status.Release.Stage; {
	case stage == v1alpha1.StageAborted, stage == v1alpha1.StageRollingBack: // Only the template is left to revert.
	case r.Spec.Paused && !stage.UnderWay(): // The new template's release has not started.
	default:
		if approval, err = s.record(ctx, c, r, d); err != nil {
			return err
		}
	}
	if err := revertTemplate(ctx, c, r); err != nil {
		return err
	}
	if err := s.printReverted(r); err != nil || approval == nil {
		return err
	}
	return s.awaitAnswer(ctx, c, r, approval)
}

// printReverted reports a revert, with a warning if the workload's manager may undo it.
func (s *session) printReverted(r *v1alpha1.Rollout) error {
	if err := s.printf("reverted the template of %s %s to the stable version %s; if it comes from Git, revert it there too\n",
		r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name, r.Status.Stable.Revision); err != nil {
		return err
	}
	if tool := r.Status.Workload.ManagedBy; tool != "" {
		return printf(s.errOut, "Warning: %s still has the template that you reverted, and may apply it again. %s\n", tool, explain.RevertHint(r))
	}
	return nil
}

// revertTemplate copies the stable ReplicaSet's template into the Deployment.
func revertTemplate(ctx context.Context, c client.Client, r *v1alpha1.Rollout) error {
	if r.Status.Stable.Revision == "" {
		return errors.New("there is no stable version yet to revert to")
	}
	return writeTemplate(ctx, c, r, r.Status.Stable.Revision)
}

// writeTemplate copies the template of a revision's ReplicaSet into the Deployment. It uses unstructured
// objects to preserve fields that this binary does not know. The patch tests the resourceVersion, so
// that it never overwrites a concurrent change.
func writeTemplate(ctx context.Context, c client.Client, r *v1alpha1.Rollout, revision string) error {
	sets := &unstructured.UnstructuredList{}
	sets.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("ReplicaSetList"))
	if err := c.List(ctx, sets, client.InNamespace(r.Namespace), client.MatchingLabels{revisionLabel: revision}); err != nil {
		return fmt.Errorf("cannot list the ReplicaSets of revision %s: %w", revision, err)
	}
	deployment := &unstructured.Unstructured{}
	deployment.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("Deployment"))
	if err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: r.Spec.WorkloadRef.Name}, deployment); err != nil {
		return fmt.Errorf("cannot read the Deployment: %w", err)
	}
	template, err := templateOf(sets.Items, deployment.GetUID())
	if err != nil {
		return fmt.Errorf("cannot revert to revision %s: %w", revision, err)
	}
	managed := deployment.GetManagedFields()
	patch, err := json.Marshal([]map[string]any{
		{"op": "test", "path": "/metadata/resourceVersion", "value": deployment.GetResourceVersion()},
		{"op": "replace", "path": "/spec/template", "value": template},
	})
	if err != nil {
		return fmt.Errorf("cannot write the patch: %w", err)
	}
	if err := c.Patch(ctx, deployment, client.RawPatch(types.JSONPatchType, patch), client.FieldOwner(ownership.CommandLine)); err != nil {
		return fmt.Errorf("cannot write the template of revision %s back: %w", revision, err)
	}
	// Return field ownership, or the next server-side apply would conflict.
	return ownership.GiveBack(ctx, c, c, managed, deployment)
}

// templateOf returns the template of the ReplicaSet that belongs to owner. It removes the revision
// label, which a Deployment's template must not have.
func templateOf(sets []unstructured.Unstructured, owner types.UID) (any, error) {
	for i := range sets {
		for _, ref := range sets[i].GetOwnerReferences() {
			if ref.UID != owner {
				continue
			}
			set := sets[i].DeepCopy()
			unstructured.RemoveNestedField(set.Object, "spec", "template", "metadata", "labels", revisionLabel)
			template, found, err := unstructured.NestedMap(set.Object, "spec", "template")
			if err != nil || !found {
				return nil, fmt.Errorf("replica set %s has no template: %w", set.GetName(), err)
			}
			return template, nil
		}
	}
	return nil, errors.New("its ReplicaSet is gone: raise spec.revisionHistoryLimit of the Deployment, and put the old template back by hand")
}
