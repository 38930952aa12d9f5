package admission

import (
	"context"
	"fmt"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestValidatingPoliciesHaveNoTypeErrors checks the control plane's type check of the policies. A
// misspelled field would otherwise fail only at evaluation time.
func TestValidatingPoliciesHaveNoTypeErrors(t *testing.T) { checkPolicyTypes(t, sandbox) }

func checkPolicyTypes(t *testing.T, s *framework.Sandbox) {
	t.Helper()
	admin := newNamespaceOf(t, s).client(t, framework.Admin)
	var policies admissionregistrationv1.ValidatingAdmissionPolicyList
	framework.Eventually(t, waitTimeout, "the policies to be checked", func(ctx context.Context) error {
		if err := admin.List(ctx, &policies, client.MatchingLabels{"app.kubernetes.io/name": "weir"}); err != nil {
			return err
		}
		for _, p := range policies.Items {
			if p.Status.ObservedGeneration != p.Generation {
				return fmt.Errorf("%s is not", p.Name)
			}
		}
		return nil
	})
	if len(policies.Items) == 0 {
		t.Error("there are no policies")
	}
	for _, p := range policies.Items {
		if p.Status.TypeChecking == nil {
			continue
		}
		for _, w := range p.Status.TypeChecking.ExpressionWarnings {
			t.Errorf("%s: %s: %s", p.Name, w.FieldRef, w.Warning)
		}
	}
}
