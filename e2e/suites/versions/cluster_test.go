package versions

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	m.Run()
}

// program returns the path of a program or directory that the Makefile fetches.
func program(t *testing.T, name string) string {
	t.Helper()
	path, err := framework.Binary(name)
	if err != nil {
		t.Fatalf("run `make kubernetes-versions` first: %v", err)
	}
	return path
}

// start returns a sandbox that ends with the test, and checks its minor version.
// An empty directory means the sandbox's own control plane.
func start(t *testing.T, minor, directory string, flags ...string) *framework.Sandbox {
	t.Helper()
	if directory != "" {
		flags = append([]string{"--kubernetes-dir=" + program(t, directory)}, flags...)
	}
	s, err := framework.Up(t.Context(), fmt.Sprintf("versions-%x", crc32.ChecksumIEEE([]byte(t.Name()))), flags...)
	framework.Must(t, err)
	t.Cleanup(func() { framework.Must(t, s.Down(context.WithoutCancel(t.Context()))) })
	config, err := s.Config(framework.Admin)
	framework.Must(t, err)
	version, err := discovery.NewDiscoveryClientForConfigOrDie(config).ServerVersion()
	framework.Must(t, err)
	if !strings.HasPrefix(version.GitVersion, "v"+minor+".") {
		t.Fatalf("the API server is %s, want %s", version.GitVersion, minor)
	}
	return s
}

// kubectl runs kubectl as the administrator, and returns its output.
func kubectl(t *testing.T, s *framework.Sandbox, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), framework.DefaultTimeout)
	defer cancel()
	out, _, err := s.Kubectl(ctx, framework.Admin, "", args...)
	framework.Must(t, errors.Join(err, ctx.Err()))
	return out
}

// try runs a Helm program as the administrator, without the settings of the user who runs the test.
func try(t *testing.T, s *framework.Sandbox, helm string, args ...string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), framework.DefaultTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program(t, helm), args...)
	cmd.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + s.Kubeconfig(framework.Admin)}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %.2000s", helm, strings.Join(args, " "), errors.Join(err, ctx.Err()), out)
	}
	return nil
}

// run is like try, but ends the test if Helm fails.
func run(t *testing.T, s *framework.Sandbox, helm string, args ...string) {
	t.Helper()
	framework.Must(t, try(t, s, helm, args...))
}

// packagedChart returns a directory with the files of the chart as it is published with a version.
func packagedChart(t *testing.T, version string) string {
	t.Helper()
	files, err := chart.Files(version)
	framework.Must(t, err)
	dir := t.TempDir()
	for _, f := range files {
		path := filepath.Join(dir, f.Name)
		framework.Must(t, os.MkdirAll(filepath.Dir(path), 0o750))
		framework.Must(t, os.WriteFile(path, f.Data, 0o600))
	}
	return dir
}

// applyManifest installs v0.1.0 from a published manifest, as the README does.
func applyManifest(t *testing.T, s *framework.Sandbox, name string) {
	t.Helper()
	manifests, err := chart.Manifests("v0.1.0", "weir-dev/weir")
	framework.Must(t, err)
	_, _, err = s.Kubectl(t.Context(), framework.Admin, string(manifests[name]), "apply", "--server-side", "-f", "-")
	framework.Must(t, err)
}

// uninstall removes the Helm release and the CRDs. The API server checks the cost of a rule only
// when the rule is new, so the next installation must create the CRDs again.
func uninstall(t *testing.T, s *framework.Sandbox, helm string) {
	t.Helper()
	const crds = "../../../charts/weir/crds"
	run(t, s, helm, "uninstall", "weir", "--namespace=weir-system")
	// The API server's first list of a kind fails while its cache starts. If the CRD's deletion triggers
	// that first list, the deletion can hang.
	kubectl(t, s, "get", "--all-namespaces", strings.Join(strings.Fields(
		kubectl(t, s, "get", "-f", crds, "-o", "jsonpath={.items[*].metadata.name}")), ","))
	kubectl(t, s, "delete", "-f", crds)
}
