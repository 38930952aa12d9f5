package lint_test

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"github.com/weir-dev/weir/cmd/weir/cli/lint"
)

// asKubectl returns the documents of a file that have a kind, read with kubectl's decoders.
func asKubectl(text []byte) (documents []map[string]any, hasLists bool, err error) {
	decoder := utilyaml.NewYAMLOrJSONDecoder(transform.NewReader(bytes.NewReader(text), unicode.BOMOverride(unicode.UTF8.NewDecoder())), 4096)
	for {
		var (
			raw     runtime.RawExtension
			content map[string]any
		)
		if err = decoder.Decode(&raw); err == nil && len(raw.Raw) > 0 {
			err = json.Unmarshal(raw.Raw, &content)
		}
		if errors.Is(err, io.EOF) {
			return documents, hasLists, nil
		} else if err != nil {
			return nil, false, err
		}
		kind, _ := content["kind"].(string)
		hasLists = hasLists || content["items"] != nil || strings.HasSuffix(kind, "List")
		if kind != "" {
			documents = append(documents, content)
		}
	}
}

// FuzzManifests checks that every finding can be located, and that a file without findings has
// exactly the objects that kubectl would apply.
func FuzzManifests(f *testing.F) {
	for _, name := range slices.Sorted(maps.Keys(losses)) {
		f.Add([]byte(losses[name][0]))
	}
	l := newLinter(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		objects, err := lint.Read("-", bytes.NewReader(text))
		if err != nil {
			return
		}
		findings, _ := l.Check(t.Context(), objects)
		for _, finding := range findings {
			if finding.File != "-" || finding.Message == "" {
				t.Errorf("incomplete finding: %+v", finding)
			}
		}
		want, hasLists, err := asKubectl(text)
		if err != nil {
			t.Fatalf("lint reads what kubectl refuses: %v", err)
		}
		if len(findings) > 0 || hasLists {
			return
		}
		got := make([]map[string]any, len(objects))
		for i := range objects {
			if err := objects[i].Decode(&got[i]); err != nil {
				t.Fatal(err)
			}
		}
		// JSON does not tell 1.0 from 1.
		a, _ := json.Marshal(append([]map[string]any{}, want...))
		b, _ := json.Marshal(got)
		if diff := cmp.Diff(string(a), string(b)); diff != "" {
			t.Errorf("objects differ (-kubectl +lint):\n%s", diff)
		}
	})
}
