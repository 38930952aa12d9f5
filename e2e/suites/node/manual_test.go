package node

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/node"
)

// commands returns the commands of the first console block in a section of the manual, without comments.
func commands(t *testing.T, page, heading string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, page))
	framework.Must(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	block := cmp.Or(blocks(section, "console")...)
	var found []string
	for line := range strings.Lines(strings.ReplaceAll(block, "\\\n", "")) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			command, _, _ = strings.Cut(command, " # ")
			found = append(found, strings.TrimSpace(command))
		}
	}
	if len(found) == 0 {
		t.Fatalf("%s has no commands under %q", page, heading)
	}
	return found
}

// A terminal is the shell of a user who follows the manual: in the checkout, with kubectl and helm in
// an otherwise empty home.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

func newTerminal(t *testing.T, n *node.Node) *terminal {
	t.Helper()
	dir, err := filepath.Abs(repository)
	framework.Must(t, err)
	kubectl, err := framework.Binary("sandbox-kubectl")
	framework.Must(t, err)
	home := filepath.Join(n.Dir, "home")
	bin := filepath.Join(home, ".local", "bin")
	framework.Must(t, os.MkdirAll(bin, 0o700))
	framework.Must(t, os.Symlink(kubectl, filepath.Join(bin, "kubectl")))
	framework.Must(t, os.Symlink(n.Program("helm"), filepath.Join(bin, "helm")))
	return &terminal{t: t, dir: dir, env: []string{"HOME=" + home, "PATH=" + bin + ":/usr/bin:/bin", "KUBECONFIG=" + n.Kubeconfig(framework.Admin)}}
}

// run runs a command line that must succeed, and returns its output.
func (term *terminal) run(command string) string {
	term.t.Helper()
	term.t.Log("$", command)
	cmd := exec.CommandContext(term.t.Context(), "sh", "-c", command)
	cmd.Dir, cmd.Env = term.dir, term.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		term.t.Fatalf("%v:\n%s", err, out)
	}
	return string(out)
}
