package apierror

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
)

func TestMessage(t *testing.T) {
	_, err := labels.NewRequirement("Example_/team-", selection.In, []string{"a b"})
	got := Message(err)
	if strings.Contains(got, "regex") || strings.Contains(got, "0-9") {
		t.Errorf("a regular expression is left in %q", got)
	}
	for _, want := range []string{`"Example_/team-"`, `"a b"`, "(e.g. 'example.com')", "'my_value'"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q lacks %s", got, want)
		}
	}
}
