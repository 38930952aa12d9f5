package charts

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"
)

// TestErrorsShowNoPattern checks the fields that users write. The API server and Helm print a pattern,
// or a rule without a message, as it is.
func TestErrorsShowNoPattern(t *testing.T) {
	for path, p := range fields(t) {
		if _, below, _ := strings.Cut(path, "."); p.Pattern != "" && !strings.HasPrefix(below, "status.") {
			t.Errorf("%s has a pattern: use a rule whose message has an example", path)
		}
		for _, rule := range p.XValidations {
			if rule.Message == "" && rule.MessageExpression == "" {
				t.Errorf("%s: the rule %s has no message", path, rule.Rule)
			}
		}
	}
	if bytes.Contains(read(t, FS, "weir/values.schema.json"), []byte(`"pattern"`)) {
		t.Error("values.schema.json has a pattern: check the value in templates/validate.yaml")
	}
}

// TestRulesMatchPatterns checks that the rules accept the same strings as the patterns that stored objects have met.
func TestRulesMatchPatterns(t *testing.T) {
	var patterns map[string][]string
	if err := yaml.UnmarshalStrict(read(t, os.DirFS("testdata"), "patterns.yaml"), &patterns); err != nil || len(patterns) == 0 {
		t.Fatalf("no patterns: %v", err)
	}
	all, texts := fields(t), samples()
	for pattern, paths := range patterns {
		want := regexp.MustCompile(pattern)
		for _, path := range paths {
			p := all[path]
			p.MaxLength = nil
			accepts := validator(t, &p)
			for _, text := range texts {
				if got := accepts(text); got != want.MatchString(text) {
					t.Errorf("%s accepts %q: got %t", path, text, got)
				}
			}
		}
	}
}

func samples() []string {
	texts := []string{"", "a\n", "é", "U0123ABCDEF", "U01", "-0.5", "1e3", "5ms", "1.2345s", "0.12345%", "10000%", `a{b="c.d"}`, `{b=~"c{2}"}`, "a{{{b}}}", "rate(a[1m])"}
	for c := ' '; c <= '~'; c++ {
		texts = append(texts, string(c), "a"+string(c), "a"+string(c)+"b")
	}
	for i := range 102 {
		texts = append(texts, fmt.Sprintf("%d%%", i), fmt.Sprintf("0.%d%%", i), fmt.Sprintf("0.0%d%%", i))
	}
	for _, end := range []string{"", "Z", "z", "ZT", ".5Z", ",5Z", ":00Z", "+19:59", "-08:00", "+20:00", "-99:00", "+01:60", "+0100"} {
		texts = append(texts, "2026-11-30T08:00:00"+end, "2026-11-30t08:00:00"+end)
	}
	return texts
}

// validator returns a function that reports whether an API server accepts a string for a field.
func validator(t *testing.T, p *props) func(string) bool {
	t.Helper()
	var internal apiextensions.JSONSchemaProps
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(p, &internal, nil); err != nil {
		t.Fatal(err)
	}
	structural, err := schema.NewStructural(&internal)
	if err != nil {
		t.Fatal(err)
	}
	keywords, rules := validation.NewSchemaValidatorFromOpenAPI(structural.ToKubeOpenAPI()), cel.NewValidator(structural, false, celconfig.PerCallLimit)
	return func(text string) bool {
		errs, _ := rules.Validate(t.Context(), nil, structural, text, nil, celconfig.RuntimeCELCostBudget)
		return len(errs) == 0 && keywords.Validate(text).IsValid()
	}
}
