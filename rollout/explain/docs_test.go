package explain

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestTroubleshooting checks that the troubleshooting page lists every state, and quotes only messages
// that exist in the code.
func TestTroubleshooting(t *testing.T) {
	text, err := os.ReadFile("../../docs/operate/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	for _, state := range readyReasons(t) {
		if !strings.Contains(page, "| "+state+" |") {
			t.Errorf("state %s has no row", state)
		}
	}
	_, messages, _ := strings.Cut(page, "\n## By message\n")
	messages, _, _ = strings.Cut(messages, "\n## ")
	shown := source(t)
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(messages, -1) {
		if !strings.Contains(shown, row[1]) {
			t.Errorf("nothing says %q", row[1])
		}
	}
}

// readyReasons returns the reasons of a Rollout's Ready condition, in backquotes.
func readyReasons(t *testing.T) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "../../apis/v1alpha1/rollout_conditions.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	ast.Inspect(file, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(spec.Names[0].Name, "Reason") {
			if value, ok := spec.Values[0].(*ast.BasicLit); ok {
				found = append(found, "`"+strings.Trim(value.Value, `"`)+"`")
			}
		}
		return true
	})
	if len(found) == 0 {
		t.Fatal("there are no states")
	}
	return found
}

// source returns the source code of the packages that produce messages.
func source(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, root := range []string{"..", "../../metrics", "../../providers", "../../cmd/weir/cli", "../../cmd/weir/internal"} {
		err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			all.Write(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all.String()
}
