package plugin

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// A workstation has kubectl, the plugin and its completion in its PATH. Its current context selects the
// fixture's namespace.
type workstation struct {
	*framework.Fixture
	dir string
}

func newWorkstation(t *testing.T, namespace string) workstation {
	t.Helper()
	w := workstation{environment.NewFixture(t, namespace), t.TempDir()}
	for name, program := range map[string]string{"kubectl": "sandbox-kubectl", "kubectl-weir": "kubectl-weir", "kubectl_complete-weir": "kubectl_complete-weir"} {
		path, err := framework.Binary(program)
		w.Must(err)
		w.Must(os.Symlink(path, filepath.Join(w.dir, name)))
	}
	w.run(fmt.Sprintf(`kubectl config view --flatten --kubeconfig %q >"$KUBECONFIG"; kubectl config set-context --current --namespace %s`, w.Kubeconfig(framework.Admin), namespace))
	return w
}

func (w workstation) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Env = []string{"PATH=" + w.dir + ":" + os.Getenv("PATH"), "HOME=" + w.dir, "KUBECONFIG=" + filepath.Join(w.dir, "config"), "TERM=xterm"}
	return cmd
}

// run runs a script that must succeed, and returns its standard output and error.
func (w workstation) run(script string) string {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), w.Timeout)
	defer cancel()
	out, err := w.command(ctx, script).CombinedOutput()
	if err != nil {
		w.T.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// expect checks that the output of a script matches a pattern.
func (w workstation) expect(script, pattern string) {
	w.T.Helper()
	if out := w.run(script); !regexp.MustCompile(pattern).MatchString(out) {
		w.T.Errorf("%s: got %q, want a match of %q", script, out, pattern)
	}
}

// start runs a command until the test ends, and returns a function that waits for its output to match a pattern.
func (w workstation) start(command string) (await func(pattern string) string) {
	w.T.Helper()
	file := filepath.Join(w.T.TempDir(), "out")
	cmd := w.command(w.T.Context(), fmt.Sprintf("exec %s >%q 2>&1", command, file))
	w.Must(cmd.Start())
	w.T.Cleanup(func() { _ = cmd.Wait() })
	return func(pattern string) string {
		w.T.Helper()
		var out []byte
		w.Eventually(command+" to print "+pattern, func(context.Context) (err error) {
			if out, err = os.ReadFile(file); err != nil {
				return err
			}
			return framework.Expect(regexp.MustCompile(pattern).Match(out), "got:\n%s", out)
		})
		return string(out)
	}
}

// manual returns the commands of the code block in the manual that begins with first, for the shop.
func (w workstation) manual(first string) string {
	w.T.Helper()
	block, err := framework.ManualBlock("operate/plugin.md", "$ "+first)
	w.Must(err)
	return strings.NewReplacer("$ ", "", "web", framework.Name).Replace(block)
}

// manageWithGate deploys the shop with a Rollout whose releases wait at the gate sre-leads.
func (w workstation) manageWithGate() {
	w.T.Helper()
	w.Deploy(framework.ShopOptions{Replicas: 2})
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "sre-leads"}}}
	w.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{step}})
}

func specFor(statefulSet string) v1alpha1.RolloutSpec {
	return v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet, Name: statefulSet}}
}

// addRollout creates a Rollout for a StatefulSet that does not exist.
func (w workstation) addRollout(name, statefulSet string) {
	w.T.Helper()
	w.Create(&v1alpha1.Rollout{ObjectMeta: w.Meta(name), Spec: specFor(statefulSet)})
	w.AwaitNamed(name, "a status", func(r *v1alpha1.Rollout) bool { return len(r.Status.Conditions) > 0 })
}

// TestKubectlConventions runs the examples of the manual, and a release, through kubectl.
func TestKubectlConventions(t *testing.T) {
	w := newWorkstation(t, "conventions")
	w.manageWithGate()
	w.addRollout("orders", "db")
	w.run("kubectl label rollout shop team=shop")
	rows := w.start("kubectl weir get -w -l team=shop")
	rows(`shop +Stable`)

	w.expect("kubectl weir --version", "^"+regexp.QuoteMeta(w.run("kubectl weir version"))+"$")
	w.expect("kubectl weir --help", `See releases:\n +dashboard`)
	w.expect(w.manual("kubectl weir why web"), `(?s)^(conventions/shop  Stable.*){5}`)
	w.expect("kubectl weir get -o name", "^"+w.run("kubectl get rollouts -o name")+"$")
	w.expect("kubectl weir -n conventions get sts/db -o name", `^rollout.weir.dev/orders\n$`)
	w.addRollout("second", "db")
	w.expect("! kubectl weir pause sts/db", "the Rollouts orders and second refer to StatefulSet db")
	w.expect("kubectl weir history rollout shop -o json", `^\[\]\n$`)
	w.expect(w.manual("kubectl weir get -A"), `^NAMESPACE .*\nconventions +shop .*\nrollout shop paused\n$`)

	t.Log("the suggested command withdraws a version before the first release")
	w.Push("v2", nil)
	w.Await("the pause", framework.InState(v1alpha1.ReasonPaused))
	w.expect(`$(kubectl weir why shop | grep -o "kubectl weir abort [^']* --release 1[^']*")`, "^reverted the template")
	w.run("kubectl weir resume wro/shop")

	w.Push("v3", nil)
	rows(`shop +WaitingForApproval`)
	for command, state := range map[string]string{"get shop": "WaitingForApproval", "why shop": "Needs approval"} {
		inTerminal := fmt.Sprintf("script -qec 'kubectl weir %s' /dev/null", command)
		w.expect(inTerminal, `\x1b\[33m`+state+`\x1b\[0m`)
		for _, plain := range []string{"NO_COLOR=1 " + inTerminal, "kubectl weir " + command} {
			w.expect(plain, `^[^\x1b]*`+state+`[^\x1b]*$`)
		}
	}
	w.expect("kubectl weir approve --gate sre-leads -l team=other -y", "^No rollout waits")
	w.run("kubectl weir promote deployment shop")
	w.expect("kubectl weir status rollout/shop -w", `(?m)^Stable: `)
	out := rows(`(?s)WaitingForApproval.*shop +Stable`)
	if strings.Count(out, "NAME") != 1 || strings.Contains(out, "orders") {
		t.Errorf("want one header, and only the selected Rollout")
	}
	t.Log("\n" + out)
}

// TestGetWatch checks that 'get -w' prints each change once, also across a restart of the API server.
func TestGetWatch(t *testing.T) {
	w := newWorkstation(t, "changes")
	w.addRollout("first", "a")
	w.addRollout("second", "b")
	rows, objects := w.start("kubectl weir get -w -l '!hidden'"), w.start("kubectl weir get second -w -o yaml")
	rows(`second `)
	objects(`^---\napiVersion: weir.dev/v1alpha1\nkind: Rollout\n`)
	w.run("kubectl annotate rollout first second note=unseen; kubectl label rollout first hidden=yes")
	if out := objects("note: unseen"); strings.Contains(out, "name: first") {
		t.Errorf("want only the named Rollout, got:\n%s", out)
	}
	rows(`first +Removed`)

	resume := w.Suspend("kill", "start", "kube-apiserver")
	rows("Warning: the list is not up to date")
	resume()
	w.Eventually("the API server to be ready", w.AwaitAPIServer)
	w.Eventually("the API server to accept writes", func(ctx context.Context) error {
		return w.Admin.Create(ctx, &v1alpha1.Rollout{ObjectMeta: w.Meta("third"), Spec: specFor("c")})
	})
	rows(`third +WorkloadNotFound`) // So the controller is back for the next test.
	w.run("kubectl delete rollout second --wait=false")
	out := rows(`(?s)up to date again.*second +Removed`)
	if n := strings.Count(out, "\nfirst "); n != 2 {
		t.Errorf("got %d rows for the first Rollout, want 2:\n%s", n, out)
	}
}
