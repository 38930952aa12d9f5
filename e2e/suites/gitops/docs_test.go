package gitops

import (
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/e2e/framework"
)

// page is the page of the manual whose snippets run here.
const page = "../../../docs/start/gitops.md"

// snippet returns the documentation's code block that contains the given text, unindented.
func snippet(t testing.TB, with string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	framework.Must(t, err)
	var found []string
	for i, block := range strings.Split(string(text), "```") {
		if i%2 == 0 || !strings.Contains(block, with) {
			continue
		}
		_, block, _ = strings.Cut(block, "\n") // the language
		indent := block[:len(block)-len(strings.TrimLeft(block, " "))]
		found = append(found, strings.ReplaceAll("\n"+block, "\n"+indent, "\n")[1:])
	}
	if len(found) != 1 {
		t.Fatalf("%d snippets of %s have %q in them, not one", len(found), page, with)
	}
	return found[0]
}

// shipped reads a file of the chart.
func shipped(t testing.TB, name string, into any) {
	t.Helper()
	text, err := charts.FS.ReadFile("weir/files/" + name)
	framework.Must(t, err)
	framework.Must(t, yaml.UnmarshalStrict(text, into))
}
