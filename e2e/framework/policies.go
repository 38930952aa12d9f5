package framework

import (
	"context"
	"errors"
	"fmt"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// CheckPolicyTypes fails the test unless Weir's validating policies pass the control plane's type check.
// That check skips rules with wildcards.
func CheckPolicyTypes(t *testing.T, s *Sandbox) {
	t.Helper()
	admin, err := s.Client(Admin, client.Options{})
	Must(t, err)
	Eventually(t, DefaultTimeout, "the policies to pass their type check", func(ctx context.Context) (err error) {
		var policies admissionregistrationv1.ValidatingAdmissionPolicyList
		if err := admin.List(ctx, &policies, client.MatchingLabels{"app.kubernetes.io/name": "weir"}); err != nil {
			return err
		}
		if len(policies.Items) == 0 {
			return errors.New("there are no validating policies")
		}
		for _, p := range policies.Items {
			if p.Status.TypeChecking == nil || p.Status.ObservedGeneration != p.Generation {
				return fmt.Errorf("%s has not been checked", p.Name)
			}
		}
		for _, p := range policies.Items {
			if warnings := p.Status.TypeChecking.ExpressionWarnings; len(warnings) > 0 {
				// The check may have run before the schema of a new CRD was published. An empty status repeats it.
				t.Logf("%s: %+v", p.Name, warnings)
				p.Status = admissionregistrationv1.ValidatingAdmissionPolicyStatus{}
				err = errors.Join(err, fmt.Errorf("%s has warnings", p.Name), admin.Status().Update(ctx, &p))
			}
		}
		return err
	})
}
