// Package gitopsreal follows the manual's recipes with the real Argo CD and Flux, and a Git server.
package gitopsreal

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// root is the root of the checkout.
	root = "../../../"
	// recipes is the page of the manual that has the recipes.
	recipes = "start/gitops.md"
	// toolsIP is the address of all servers of this suite inside the sandbox.
	toolsIP = "10.0.0.20"
)

// environment is shared by all tests. Each has its own namespace and repository.
var environment *framework.Environment

func TestMain(m *testing.M) {
	if dir := os.Getenv(serveGitVariable); dir != "" {
		fmt.Fprintln(os.Stderr, serveGit(dir))
		os.Exit(1)
	}
	os.Exit(framework.MainWithImages(m, "gitops-real", func(ctx context.Context, s *framework.Sandbox) (err error) {
		if environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutMutatingPolicies: framework.PausedMode(), WithoutCassandra: true}); err != nil {
			return err
		}
		return startGit(ctx)
	}))
}

// start runs a program in the sandbox, as the administrator unless env sets KUBECONFIG.
func start(ctx context.Context, name string, env []string, command ...string) error {
	args := []string{"start", name}
	for _, variable := range env {
		args = append(args, "--env", variable)
	}
	_, err := environment.Run(ctx, append(append(args, "--"), command...)...)
	return err
}

// kubectl runs kubectl as the administrator.
func kubectl(t testing.TB, stdin string, args ...string) string {
	t.Helper()
	out, _, err := environment.Kubectl(t.Context(), framework.Admin, stdin, args...)
	framework.Must(t, err)
	return out
}

// logOnFailure logs the last lines of processes if the test fails.
func logOnFailure(t testing.TB, processes ...string) {
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		for _, name := range processes {
			out, err := environment.Run(context.WithoutCancel(t.Context()), "logs", name)
			t.Logf("%s (%v): %s", name, err, out[max(0, len(out)-1500):])
		}
	})
}

func readFile(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	framework.Must(t, err)
	return string(text)
}

// replace is like [strings.ReplaceAll], but ends the test if there is nothing to replace.
func replace(t testing.TB, text, from, to string) string {
	t.Helper()
	if !strings.Contains(text, from) {
		t.Fatalf("%q is not in:\n%s", from, text)
	}
	return strings.ReplaceAll(text, from, to)
}

// fromManual returns a setting that the recipes give in a sentence. It ends the test if they do not.
func fromManual(t testing.TB, setting string) string {
	t.Helper()
	if !strings.Contains(readFile(t, root+"docs/"+recipes), "`"+setting+"`") {
		t.Fatalf("%s does not mention %q", recipes, setting)
	}
	return setting
}

func decode(t testing.TB, text string) *unstructured.Unstructured {
	t.Helper()
	obj := &unstructured.Unstructured{}
	framework.Must(t, yaml.Unmarshal([]byte(text), &obj.Object))
	return obj
}

// field returns a string of an object by its dotted path, or "" if there is none.
func field(obj *unstructured.Unstructured, path string) string {
	value, _, _ := unstructured.NestedString(obj.Object, strings.Split(path, ".")...)
	return value
}
