package charts

import (
	"io/fs"
	"regexp"
	"testing"

	"sigs.k8s.io/yaml"
)

// TestDescriptionsAreParagraphs: kubectl explain wraps text itself, so no sentence of a CRD has a line break.
func TestDescriptionsAreParagraphs(t *testing.T) {
	files, err := fs.Glob(FS, CRDDir+"/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no CRDs: %v", err)
	}
	broken := regexp.MustCompile(`"description":"[^"]*\w{2}\\n\w+`)
	for _, file := range files {
		text, err := FS.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if text, err = yaml.YAMLToJSON(text); err != nil {
			t.Fatal(err)
		}
		if found := broken.Find(text); found != nil {
			t.Errorf("%s has a line break in %s", file, found)
		}
	}
}
