package ingress

import (
	"fmt"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func matching(header v1alpha1.ValueMatch) []*v1alpha1.Extras {
	return []*v1alpha1.Extras{{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{header}}}}}
}

// checkError checks that err has the wanted text, or is nil if that is empty.
func checkError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s: got %v, want %q", name, err, want)
	}
}

func TestDroppedCharacters(t *testing.T) {
	const pattern = v1alpha1.MatchRegularExpression
	for header, want := range map[v1alpha1.ValueMatch]string{
		{Name: "x-user", Value: "Team_1 a.b/c:d~e-f"}:               "",
		{Name: "x-user", Value: "alice@example.com"}:                `a value with "@"`,
		{Name: "x-user", Value: "YQ=="}:                             `a value with "="`,
		{Name: "x-user", Value: "zoë"}:                              `a value with "ë"`,
		{Name: "x+user", Value: "a"}:                                `a name with "+"`,
		{Name: "x-user", Value: `(a|b)+=[0-9]{2}\.`, Type: pattern}: "",
		{Name: "x-user", Value: "a{1,2}", Type: pattern}:            `a value with ","`,
		{Name: "x-user", Value: "a b", Type: pattern}:               `a value with " "`,
	} {
		p, target := setUp(t)
		p.Checker, target.Planned = fixedChecker{Verdict: Obeys, Controller: NGINX}, matching(header)
		_, err := p.Observe(t.Context(), target, true)
		checkError(t, header.Value, err, want)
	}
}

func TestHeaderStepWithLongerPath(t *testing.T) {
	header := matching(v1alpha1.ValueMatch{Name: "x-team", Value: "qa"})
	for name, tc := range map[string]struct {
		controller Controller
		planned    []*v1alpha1.Extras
		// elsewhere moves the longer path to an Ingress of that class, in another namespace.
		elsewhere, want string
	}{
		"Traefik":           {Traefik, header, "", "a.example/pay of Ingress shop/front"},
		"unknown":           {"", header, "", "a.example/pay of Ingress shop/front"},
		"ingress-nginx":     {NGINX, header, "", ""},
		"weights only":      {Traefik, nil, "", ""},
		"another namespace": {Traefik, header, "nginx", "a.example/pay of Ingress bank/front"},
		"another class":     {Traefik, header, "internal", ""},
	} {
		p, target := setUp(t)
		p.Checker, target.Planned = fixedChecker{Verdict: Obeys, Controller: tc.controller}, tc.planned
		if tc.elsewhere != "" {
			user, other := get(t, p, "front"), parse(t, userIngress)
			paths := pathsOf(user)
			paths[1].backend.Name = "web" // In another namespace, the same name is a different Service.
			user.Spec.Rules, other.Spec.Rules = rulesOf(paths[:1]), rulesOf(paths[1:2])
			other.Namespace, other.Annotations[classAnnotation] = "bank", tc.elsewhere
			must(t, p.Client.Update(t.Context(), user))
			must(t, p.Client.Create(t.Context(), other))
		}
		_, err := p.Observe(t.Context(), target, true)
		checkError(t, name, err, tc.want)
	}
}

func TestIncludes(t *testing.T) {
	of := func(text string) path {
		kind, url, _ := strings.Cut(text, " ")
		host, rest, _ := strings.Cut(url, "/")
		return path{host: host, path: "/" + rest, pathType: networkingv1.PathType(kind)}
	}
	for _, tc := range []struct {
		split, other string
		want         bool
	}{
		{"Prefix a/", "Prefix a/api", true},
		{"Prefix a/", "Exact a/", true},
		{"Prefix a/", "Prefix b/api", false},
		{"Prefix a/api", "Prefix a/", false},
		{"Prefix a/api/", "Exact a/api/x", true},
		{"Prefix a/api", "Prefix a/apis", false},
		{"ImplementationSpecific a/api", "Prefix a/apis", true},
		{"ImplementationSpecific a/api(/|$)(.*)", "Prefix a/api/x", true},
		{"Exact a/", "Prefix a/api", false},
		{"Prefix /", "Prefix a/", true},
		{"Prefix *.a/", "Prefix b.a/", true},
		{"Prefix *.a/", "Prefix b.c/", false},
	} {
		if got := of(tc.split).includes(of(tc.other)); got != tc.want {
			t.Errorf("%s includes %s: %t", tc.split, tc.other, got)
		}
	}
}
