// Package cronjobs makes Jobs from the CronJobs that users offer to Weir.
package cronjobs

import (
	"context"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// AreOff is what a Job waits for if the chart grants no permissions for Jobs.
const AreOff = "the chart's value jobGates.enabled to be true"

// Read reads a CronJob. If Weir may not run it yet, waitsFor names the missing condition.
func Read(ctx context.Context, live client.Reader, key client.ObjectKey) (found *batchv1.CronJob, waitsFor string, err error) {
	found = &batchv1.CronJob{}
	switch err := live.Get(ctx, key, found); {
	case apierrors.IsNotFound(err):
		return nil, fmt.Sprintf("CronJob %q to exist", key.Name), nil
	case err != nil:
		return nil, "", fmt.Errorf("cannot read CronJob %q: %w", key.Name, err)
	case found.Labels[v1alpha1.GateLabel] != v1alpha1.GateAllowed:
		return nil, fmt.Sprintf("CronJob %q to have the label %s=%s", key.Name, v1alpha1.GateLabel, v1alpha1.GateAllowed), nil
	case !ptr.Deref(found.Spec.Suspend, false):
		return nil, fmt.Sprintf("CronJob %q to have spec.suspend true", key.Name), nil
	}

	return found, "", nil
}

// IgnoreDisruptions keeps the drain of a machine from counting as a failure, unless spec has its own policy.
func IgnoreDisruptions(spec *batchv1.JobSpec) {
	if spec.PodFailurePolicy != nil || spec.PodReplacementPolicy != nil {
		return
	}

	spec.PodFailurePolicy = &batchv1.PodFailurePolicy{Rules: []batchv1.PodFailurePolicyRule{{
		Action:          batchv1.PodFailurePolicyActionIgnore,
		OnPodConditions: []batchv1.PodFailurePolicyOnPodConditionsPattern{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}},
	}}}
}
