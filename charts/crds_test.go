package charts

import (
	"io/fs"
	"regexp"
	"testing"

	"sigs.k8s.io/yaml"
)

// TestDescriptionsAreParagraphs checks that no sentence of a CRD has a line break, because kubectl
// explain wraps text itself.
func TestDescriptionsAreParagraphs(t *testing.T) {
	broken := regexp.MustCompile(`"description":"[^"]*\w{2}\\n\w+`)
	for _, file := range crdFiles(t) {
		text, err := yaml.YAMLToJSON(read(t, FS, file))
		if err != nil {
			t.Fatal(err)
		}
		if found := broken.Find(text); found != nil {
			t.Errorf("%s has a line break in %s", file, found)
		}
	}
}

func crdFiles(t *testing.T) []string {
	t.Helper()
	files, err := fs.Glob(FS, CRDDir+"/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no CRDs: %v", err)
	}
	return files
}

func read(t *testing.T, folder fs.FS, name string) []byte {
	t.Helper()
	text, err := fs.ReadFile(folder, name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
