package controller

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
)

// holdPolicy is the name of the chart's hold policy and of its binding.
const holdPolicy = "weir-hold"

// holdMode resolves HoldAuto to AdmissionPolicy if the policy is bound, and otherwise to Paused. It runs
// only at startup. If the policy is removed later, the controller sees that as a bypassed hold.
func holdMode(ctx context.Context, reader client.Reader, hold Hold) (v1alpha1.HoldMode, error) {
	if hold != HoldAuto {
		return v1alpha1.HoldMode(hold), nil
	}
	// Check the binding, because a policy has no effect without it.
	switch isBound, err := daemon.HasBinding(ctx, reader, "MutatingAdmissionPolicyBinding", holdPolicy); {
	case err != nil:
		return "", fmt.Errorf("cannot tell whether the policy %s is installed (set --hold to AdmissionPolicy or Paused): %w", holdPolicy, err)
	case isBound:
		return v1alpha1.HoldAdmissionPolicy, nil
	}
	return v1alpha1.HoldPaused, nil
}
