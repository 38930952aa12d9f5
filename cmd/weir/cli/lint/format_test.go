package lint_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/cli/lint"
)

// TestFirstObjectsAreValid covers the patterns and rules of the CRDs, which TestFieldsOnlyWiden in
// package charts cannot compare.
func TestFirstObjectsAreValid(t *testing.T) {
	text, err := os.ReadFile("testdata/first-objects.yaml")
	if err != nil {
		t.Fatal(err)
	}
	objects, err := lint.Read("first-objects.yaml", bytes.NewReader(text))
	if err != nil || len(objects) == 0 {
		t.Fatalf("no objects: %v", err)
	}
	linter := newLinter(t)
	for i := range objects { // One by one, because they do not belong together.
		findings, _ := linter.Check(t.Context(), objects[i:i+1])
		for _, f := range findings {
			if !f.Warning {
				t.Errorf("%s: %s: %s", f.Object, f.Field, f.Message)
			}
		}
	}
}
