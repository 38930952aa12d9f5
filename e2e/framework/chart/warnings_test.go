package chart

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/charts"
)

// TestRolloutWarnings checks that the policy contains every rule of the warnings file, applies each to
// the incoming object, and never denies a request.
func TestRolloutWarnings(t *testing.T) {
	text, err := charts.FS.ReadFile(charts.WarningsFile)
	if err != nil {
		t.Fatal(err)
	}
	var warnings []struct{ Field, Rule, Message string }
	if err := yaml.UnmarshalStrict(text, &warnings); err != nil {
		t.Fatal(err)
	}
	objects := mustRender(t, nil, modern)
	policy := find[admissionregistrationv1.ValidatingAdmissionPolicy](t, objects, "ValidatingAdmissionPolicy", "weir-rollout-warning")
	if len(warnings) == 0 || len(policy.Spec.Validations) != len(warnings) {
		t.Fatalf("the policy has %d rules for %d warnings", len(policy.Spec.Validations), len(warnings))
	}
	for i, v := range policy.Spec.Validations {
		about := strings.NewReplacer("self.", "object.")
		want := admissionregistrationv1.Validation{
			Expression:        about.Replace(warnings[i].Rule),
			MessageExpression: "'" + warnings[i].Field + ": ' + " + about.Replace(warnings[i].Message),
		}
		if diff := cmp.Diff(want, v); diff != "" {
			t.Errorf("warning %d: -file, +policy:\n%s", i, diff)
		}
	}
	binding := find[admissionregistrationv1.ValidatingAdmissionPolicyBinding](t, objects, "ValidatingAdmissionPolicyBinding", "weir-rollout-warning")
	if diff := cmp.Diff([]admissionregistrationv1.ValidationAction{admissionregistrationv1.Warn}, binding.Spec.ValidationActions); diff != "" {
		t.Errorf("a warning refuses nothing: -want, +got:\n%s", diff)
	}
	if policy.Spec.FailurePolicy == nil || *policy.Spec.FailurePolicy != admissionregistrationv1.Ignore {
		t.Errorf("a rule that cannot be computed must refuse nothing, either: failurePolicy is %v", policy.Spec.FailurePolicy)
	}
}
