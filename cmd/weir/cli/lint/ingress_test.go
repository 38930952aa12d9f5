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
