package node

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/node"
)

// TestTutorial runs the tutorial's commands, and compares their output with the page. Afterward, the
// cluster must have the objects that it had before.
func TestTutorial(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(repository, "docs/start/tutorial.md"))
	framework.Must(t, err)
	manifest, err := os.ReadFile(filepath.Join(repository, "docs/start/rollout.yaml"))
	framework.Must(t, err)
	for _, block := range blocks(string(page), "yaml") {
		if !strings.Contains(strings.ReplaceAll(string(manifest), " ", ""), strings.ReplaceAll(block, " ", "")) {
			t.Errorf("rollout.yaml lacks what the page shows:\n%s", block)
		}
	}
	steps := strings.Split("\n"+strings.Join(blocks(string(page), "console"), ""), "\n$ ")[1:]
	if len(steps) == 0 {
		t.Fatal("the page has no commands")
	}

	n := start(t)
	loadPrometheus(t, n)
	term := newTerminal(t, n)
	withGo := &terminal{t: t, dir: term.dir, env: append(os.Environ(), "MAKEFLAGS=")}
	before := allObjects(term)
	for _, step := range steps {
		command, excerpt, _ := strings.Cut(step, "\n")
		switch archive, loads := strings.CutPrefix(command, "kind load image-archive "); {
		case loads:
			framework.Must(t, n.Load(t.Context(), filepath.Join(term.dir, archive)))
		case strings.HasPrefix(command, "make "):
			withGo.expect(command, excerpt)
		case strings.HasPrefix(command, "export "):
			term.env = strings.Split(strings.TrimSpace(term.run(command+" && env")), "\n")
		default:
			term.expect(command, excerpt)
		}
	}
	framework.Eventually(t, framework.DefaultTimeout, "the cluster to be as it was", func(context.Context) error {
		diff := cmp.Diff(before, allObjects(term))
		return framework.Expect(diff == "", "-before +after:\n%s", diff)
	})
}

// loadPrometheus gives the node the sandbox's Prometheus, named as the official image of the same version.
func loadPrometheus(t *testing.T, n *node.Node) {
	t.Helper()
	program, err := framework.Binary("sandbox-prometheus")
	framework.Must(t, err)
	info, err := buildinfo.ReadFile(program)
	framework.Must(t, err)
	var major, minor, patch int
	_, err = fmt.Sscanf(info.Main.Version, "v0.%1d%d.%d", &major, &minor, &patch) // The module of 3.16.0 is v0.316.0.
	framework.Must(t, err)
	image := fmt.Sprintf("prom/prometheus:v%d.%d.%d", major, minor, patch)
	sample, err := os.ReadFile(filepath.Join(repository, "docs/start/sample.yaml"))
	framework.Must(t, err)
	if !strings.Contains(string(sample), image) {
		t.Fatalf("sample.yaml must use %s, which is the version that is tested", image)
	}
	framework.Must(t, n.LoadProgram(t.Context(), program, image))
}

// allObjects lists the cluster's objects, except events, which expire, and the node's Lease, which appears late.
func allObjects(term *terminal) []string {
	term.t.Helper()
	out := term.run(`kubectl get "$(kubectl api-resources --verbs=list,delete -o name | grep -v ^events | paste -sd,)" -A -o name`)
	return slices.Sorted(strings.Lines(strings.Replace(out, "lease.coordination.k8s.io/"+node.Name+"\n", "", 1)))
}
