package cli

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func (s rolloutOperations) abortAndRevert(ctx context.Context, d *decision) (err error) {
	c, r, subject := s.api, s.object, s.subject
	if err := d.check(subject); err != nil {
		return err
	}
	var approval *v1alpha1.Approval
	// Only the template is left to revert if the release was rolled back, or has not started.
	stage := r.Status.Release.Stage
	onlyTemplate := stage == v1alpha1.StageAborted || stage == v1alpha1.StageRollingBack || r.Spec.Paused && !stage.UnderWay() || subject.IsBeforeRelease()
	if !onlyTemplate || subject.KeepsUpdatedPods {
		if approval, err = s.record(ctx, c, subject, d); err != nil {
			return err
		}
	}
	if err := revertTemplate(ctx, c, r); err != nil {
		return err
	}
	if err := s.printReverted(r); err != nil || approval == nil {
		return err
	}
	return s.awaitAnswer(ctx, c, subject, approval)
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

// revertTemplate copies the stable template into the workload.
func revertTemplate(ctx context.Context, c client.Client, r *v1alpha1.Rollout) error {
	if r.Status.Stable.Revision == "" {
		return errors.New("there is no stable version yet to revert to")
	}
	return writeTemplate(ctx, c, r, r.Status.Stable.Revision)
}

// writeTemplate copies the template of a revision into the workload. It never overwrites a concurrent
// change of the template.
func writeTemplate(ctx context.Context, c client.Client, r *v1alpha1.Rollout, revision string) error {
	first, err := readWorkload(ctx, c, r)
	if err != nil {
		return err
	}
	template, err := kindOf(r).template(ctx, c, first, revision)
	if err != nil {
		return fmt.Errorf("cannot revert to revision %s: %w", revision, err)
	}
	before, _, _ := unstructured.NestedFieldNoCopy(first.Object, "spec", "template")
	// Weir and the workload's controller write the workload as soon as the release is aborted.
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		w, err := readWorkload(ctx, c, r)
		if err != nil {
			return err
		}
		if now, _, _ := unstructured.NestedFieldNoCopy(w.Object, "spec", "template"); w.GetUID() != first.GetUID() || !equality.Semantic.DeepEqual(before, now) {
			return fmt.Errorf("the template of %s %s has just changed, so it was not reverted: run %s and decide again", w.GetKind(), w.GetName(), words.Command("why", explain.Reference(r)))
		}
		return patchTemplate(ctx, c, w, template)
	})
}

func (deploymentKind) template(ctx context.Context, c client.Reader, w client.Object, revision string) (any, error) {
	sets := &unstructured.UnstructuredList{}
	sets.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("ReplicaSetList"))
	if err := c.List(ctx, sets, client.InNamespace(w.GetNamespace()), client.MatchingLabels{revisionLabel: revision}); err != nil {
		return nil, fmt.Errorf("cannot list its ReplicaSets: %w", err)
	}
	return templateOf(sets.Items, w.GetUID())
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
