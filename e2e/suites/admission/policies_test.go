package admission

import (
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestValidatingPoliciesHaveNoTypeErrors checks the control plane's type check of the policies. A
// misspelled field would otherwise fail only at evaluation time.
func TestValidatingPoliciesHaveNoTypeErrors(t *testing.T) { framework.CheckPolicyTypes(t, sandbox) }
