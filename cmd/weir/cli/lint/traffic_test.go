package lint_test

import (
	"strings"
	"testing"
)

// TestTraffic checks the CRD's rules for an Ingress and for a Service without a route.
func TestTraffic(t *testing.T) {
	const (
		head    = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec:\n  workloadRef: {kind: Deployment, name: web}\n"
		service = "serviceRefs: [{name: web}]"
		ingress = "routeRefs: [{kind: Ingress, name: web}]"
		header  = "headers: [{name: a, value: b}]"
		half    = "{weight: 50}"
	)
	cases := map[string]struct{ traffic, steps, refusal string }{
		"BlueGreen":         {service + ", previewServiceName: next", "{replicas: 100%}, {weight: 100}", ""},
		"PreviewShrinks":    {service, "{replicas: 100%}, {replicas: 25%}, {weight: 20}", ""},
		"Ingress":           {ingress, "{matches: [{" + header + "}]}, {weight: 1}", ""},
		"TwoIngresses":      {"routeRefs: [{kind: Ingress, name: a}, {kind: Ingress, name: b}]", half, ""},
		"Empty":             {"", half, "traffic needs routeRefs or serviceRefs"},
		"NoServices":        {"serviceRefs: []", half, "traffic needs routeRefs or serviceRefs"},
		"ServiceCallers":    {service + ", otherCallers: Stable", half, "remove it, or add routeRefs"},
		"ServiceSessions":   {service + ", sessionAffinity: {}", half, "sessionAffinity needs a route"},
		"ServiceMatches":    {service, "{matches: [{" + header + "}]}", "need spec.traffic.routeRefs"},
		"ServiceMirror":     {service, "{mirror: {}}", "need spec.traffic.routeRefs"},
		"ServiceReplicas":   {service, "{weight: 20, replicas: 3}", "a weight of 20% already sets the number of pods"},
		"IngressAndRoute":   {"routeRefs: [{kind: Ingress, name: a}, {kind: HTTPRoute, name: a}]", half, "the same kind"},
		"IngressRuleNames":  {"routeRefs: [{kind: Ingress, name: a, ruleNames: [b]}]", half, "remove ruleNames"},
		"IngressSessions":   {ingress + ", sessionAffinity: {}", half, "own cookie affinity"},
		"IngressFraction":   {ingress, "{weight: 0.5%}", "only whole percentages"},
		"IngressMirror":     {ingress, "{mirror: {}}", "cannot mirror"},
		"IngressTwoMatches": {ingress, "{matches: [{" + header + "}, {" + header + "}]}", "only one header"},
		"IngressTwoHeaders": {ingress, "{matches: [{headers: [{name: a, value: b}, {name: c, value: d}]}]}", "only one header"},
		"IngressCookie":     {ingress, "{matches: [{" + header + ", cookies: [{name: a, value: b}]}]}", "only one header"},
	}
	l := newLinter(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			findings, _ := check(t, l, strings.NewReader(head+"  traffic: {"+tc.traffic+"}\n  steps: ["+tc.steps+"]\n"))
			switch {
			case tc.refusal == "" && len(findings) > 0:
				t.Errorf("want no finding, got %+v", findings)
			case tc.refusal != "" && (len(findings) != 1 || !strings.Contains(findings[0].Message, tc.refusal)):
				t.Errorf("want one finding with %q, got %+v", tc.refusal, findings)
			}
		})
	}
}

// TestSwitchedService checks a Service that is in the same files as its Rollout.
func TestSwitchedService(t *testing.T) {
	const rollout = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\n" +
		"spec: {workloadRef: {kind: Deployment, name: web}, traffic: {serviceRefs: [{name: storefront}]}}\n"
	l := newLinter(t)
	for service, want := range map[string]string{
		"metadata: {name: storefont}":                                        "storefont?",
		"metadata: {name: storefront}\nspec: {externalTrafficPolicy: Local}": "has externalTrafficPolicy Local",
	} {
		findings, _ := check(t, l, strings.NewReader(rollout+"---\napiVersion: v1\nkind: Service\n"+service))
		if len(findings) != 1 || !strings.Contains(findings[0].Message, want) {
			t.Errorf("want one finding with %q, got %+v", want, findings)
		}
	}
}
