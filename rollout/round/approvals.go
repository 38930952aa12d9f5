package round

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// Approvals returns the Approvals for an owner of the given kind, oldest first.
func Approvals(ctx context.Context, reader client.Reader, kind string, owner client.Object) ([]v1alpha1.Approval, error) {
	list := &v1alpha1.ApprovalList{}
	namespace := client.InNamespace(owner.GetNamespace())
	// Caches ignore raw options, so they need no index.
	byName := &metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("spec.targetRef.name", owner.GetName()).String()}
	err := reader.List(ctx, list, namespace, &client.ListOptions{Raw: byName}, client.UnsafeDisableDeepCopy)
	if apierrors.IsBadRequest(err) { // Kubernetes 1.30 and older CRDs lack the selector.
		err = reader.List(ctx, list, namespace)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list Approvals: %w", err)
	}
	// The weir-approvals policy authorizes the approver by kind and name, so both must match. Any user
	// could fill in the UID.
	mine := slices.DeleteFunc(list.Items, func(a v1alpha1.Approval) bool {
		of := &a.Spec.TargetRef
		return of.Kind != kind || of.Name != owner.GetName() || of.UID != owner.GetUID()
	})
	for i := range mine {
		mine[i] = *mine[i].DeepCopy()
	}
	slices.SortFunc(mine, func(a, b v1alpha1.Approval) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return mine, nil
}

// Answer writes to the status of each Approval whether it counted. An answer is final, so it first calls
// confirm to check that the owner is current. It only logs errors, because the next reconcile tries
// again. It calls wrote with the result of each write.
func Answer(ctx context.Context, writer client.Client, confirm fence.Confirmation, now metav1.Time,
	approvals []v1alpha1.Approval, answers []gate.Answer, wrote func(error)) {
	if len(answers) == 0 {
		return
	}
	logger := log.FromContext(ctx).V(1)
	if err := confirm(ctx); err != nil {
		logger.Info("Cannot answer Approvals, the next reconcile will", "cause", err.Error())
		return
	}
	for _, answer := range answers {
		at := slices.IndexFunc(approvals, func(a v1alpha1.Approval) bool { return a.UID == answer.UID })
		if at < 0 {
			continue
		}
		approval := approvals[at].DeepCopy()
		meta.SetStatusCondition(&approval.Status.Conditions, metav1.Condition{
			Type: v1alpha1.ConditionAccepted, Status: conditions.Status(answer.Counted), Reason: answer.Reason, Message: answer.Message,
			LastTransitionTime: now,
		})
		err := writer.Status().Update(ctx, approval)
		wrote(err)
		if err != nil {
			logger.Info("Cannot answer an Approval, the next reconcile will", "approval", approval.Name, "cause", err.Error())
		}
	}
}
