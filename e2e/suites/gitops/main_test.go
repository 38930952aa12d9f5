package gitops

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

// badImage runs a shop that fails 30% of its requests. It is a separate image because Helm's starter
// chart cannot set environment variables.
const badImage = "weir.dev/bad-shop"

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "weir-gitops-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	program, err := badShop(dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	weir := filepath.Join(dir, "weir")
	if err := os.WriteFile(weir, nil, 0o700); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	flags := []string{"--scrape-interval=1s", "--image=" + badImage + "=" + program, "--image=weir-dev/weir=" + weir}
	if framework.PausedMode() {
		flags = append(flags, "--disable-mutating-policies")
	}
	return framework.Main(m, "gitops", flags, func(ctx context.Context, s *framework.Sandbox) (err error) {
		if err := waitingHook(weir, s); err != nil {
			return err
		}
		if err := scrapeByMonitors(ctx, s, "helm-plain", "helm-careful", "helm-frozen"); err != nil {
			return err
		}
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{ALB: true, VersionedConfigMaps: !framework.PausedMode(), WithoutMutatingPolicies: framework.PausedMode()})
		return err
	})
}

// badShop writes the program of badImage.
func badShop(dir string) (string, error) {
	sandbox, err := framework.Binary("sandbox")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "bad-shop")
	script := "#!/bin/sh\nERROR_RATE=0.3 exec " + sandbox + " shop \"$@\"\n"
	return path, os.WriteFile(path, []byte(script), 0o700)
}

// waitingHook writes the program of Weir's image. Pods of the sandbox get no tokens, so it
// impersonates the ServiceAccount of the example's hook.
func waitingHook(path string, s *framework.Sandbox) error {
	weir, err := framework.Binary("weir")
	if err != nil {
		return err
	}
	inside := filepath.Join(filepath.Dir(s.Kubeconfig(framework.Admin)), "admin.yaml")
	script := fmt.Sprintf("#!/bin/sh\nexec %q \"$@\" --kubeconfig %q --as system:serviceaccount:$NAMESPACE:%s-await-release\n", weir, inside, framework.Name)
	return os.WriteFile(path, []byte(script), 0o700)
}
