package chart

import (
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// TestUpdatesNeedNoParams checks that, with mutating policies, the cost of updating a Deployment, or of writing a pod
// or ConfigMap, does not grow with the Rollouts in its namespace. The API server copies every parameter before it
// evaluates the match conditions.
func TestUpdatesNeedNoParams(t *testing.T) {
	for _, o := range mustRender(t, nil, modern) {
		if !strings.HasSuffix(o.GetKind(), "AdmissionPolicy") {
			continue
		}
		var p admissionregistrationv1.ValidatingAdmissionPolicy // A mutating policy has the same fields for matching.
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &p); err != nil {
			t.Fatal(err)
		}
		for _, rule := range p.Spec.MatchConstraints.ResourceRules {
			if p.Spec.ParamKind != nil && slices.Contains(rule.Resources, "deployments") && slices.Contains(rule.Operations, admissionregistrationv1.Update) {
				t.Errorf("%s reads each %s for every update of a Deployment", p.Name, p.Spec.ParamKind.Kind)
			}

			// A namespace has only one ConfigIndex.
			isFrequent := slices.Contains(rule.Resources, "configmaps") || slices.Contains(rule.Resources, "pods")
			if isFrequent && p.Spec.ParamKind != nil && p.Spec.ParamKind.Kind != "ConfigIndex" {
				t.Errorf("%s reads each %s for every write of %s", p.Name, p.Spec.ParamKind.Kind, rule.Resources)
			}
		}
	}
}
