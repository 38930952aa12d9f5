package lint_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestIngressProblems(t *testing.T) {
	example, err := os.ReadFile("../../../../docs/examples/18-ingress.yaml")
	if err != nil {
		t.Fatal(err)
	}
	l := newLinter(t)
	for metadata, want := range map[string]string{
		`{name: shop, annotations: {nginx.ingress.kubernetes.io/canary: "true"}}`:          "name the main Ingress",
		`{name: shop, annotations: {nginx.ingress.kubernetes.io/ssl-passthrough: "true"}}`: "use spec.traffic.serviceRefs",
		`{name: shops, annotations: {nginx.ingress.kubernetes.io/canary: "true"}}`:         "shops?",
	} {
		findings, _ := check(t, l, strings.NewReader(strings.Replace(string(example), "name: shop", metadata, 1)))
		if len(findings) != 1 || !strings.Contains(fmt.Sprint(findings), want) {
			t.Errorf("%s: got %v, want %q", metadata, findings, want)
		}
	}
}

func TestIngressHeaderValue(t *testing.T) {
	example, err := os.ReadFile("../../../../docs/examples/18-ingress.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const step = "  steps:\n    - {weight: 0, matches: [{headers: [{name: x-user, value: alice@example.com}]}]}\n"
	findings, _ := check(t, newLinter(t), strings.NewReader(strings.Replace(string(example), "  steps:\n", step, 1)))
	if !strings.Contains(fmt.Sprint(findings), `ingress-nginx ignores a value with "@"`) {
		t.Errorf("got %v", findings)
	}
}

func TestALBIngress(t *testing.T) {
	const (
		action = `defaultBackend: {service: {name: shop, port: {name: use-annotation}}}`
		plain  = `defaultBackend: {service: {name: other, port: {number: 80}}}`
		match  = `{weight: 0, matches: [{headers: [{name: x-user, value: a@b}]}]}, `
		files  = `apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec: {ingressClassName: %s, %s}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: public}, spec: {controller: ingress.k8s.aws/alb}}
---
{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: shop}, spec: {workloadRef: {kind: Deployment, name: shop},
  traffic: {routeRefs: [{kind: Ingress, name: shop}]}, steps: [%s{weight: 20, gates: {hold: 1m}}]}}`
	)
	l := newLinter(t)
	for name, tc := range map[string]struct{ class, backend, step, want string }{
		"ByAction":    {class: "edge", backend: action},
		"ByClassName": {class: "alb", backend: plain},
		"ByClass":     {class: "public", backend: plain},
		"NGINX":       {class: "nginx", backend: plain, want: "only rules can be split"},
		"Match":       {class: "alb", backend: action, step: match, want: "an ALB action has only weights"},
	} {
		findings, _ := check(t, l, strings.NewReader(fmt.Sprintf(files, tc.class, tc.backend, tc.step)))
		if text := fmt.Sprint(findings); (len(findings) == 0) != (tc.want == "") || !strings.Contains(text, tc.want) || strings.Contains(text, "ingress-nginx") {
			t.Errorf("%s: got %v, want %q", name, findings, tc.want)
		}
	}
}
