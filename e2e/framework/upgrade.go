package framework

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework/chart"
)

// PreviousControllerName is the name of the supervised process that runs the previous version's controller.
const PreviousControllerName = "weir-previous"

// previous returns the path of a file that "make previous" has built.
func previous(name string) (string, error) {
	path, err := Binary(filepath.Join("previous", name))
	if err != nil {
		return "", fmt.Errorf("%w (make previous)", err)
	}
	return path, nil
}

// NewPreviousEnvironment is like [NewEnvironment], with the chart and the controller of the version
// that upgrades are tested from. Of the options, only VersionedConfigMaps is supported.
func NewPreviousEnvironment(ctx context.Context, s *Sandbox, opts Options) (*Environment, error) {
	binary, err := previous("weir")
	if err != nil {
		return nil, err
	}
	dir, err := previous("chart")
	if err != nil {
		return nil, err
	}
	admin, err := s.Client(Admin, client.Options{Scheme: Scheme()})
	if err != nil {
		return nil, err
	}
	if err := chart.Install(ctx, admin, opts.upgradeChart(dir)); err != nil {
		return nil, fmt.Errorf("cannot install the previous chart: %w", err)
	}
	e, err := NewEnvironment(ctx, s, Options{Installed: true, WithoutController: true})
	if err != nil {
		return nil, err
	}
	// Leave the default ports free for the new controller, which starts before the old one stops.
	_, err = e.Run(ctx, "start", PreviousControllerName, "--user", string(Weir), "--", binary, "controller", "--hold", string(e.Hold),
		"--leader-election-namespace", chart.Namespace, "--metrics-bind-address=0", "--health-probe-bind-address=0", opts.upgradeFlag())
	return e, err
}

// upgradeChart and upgradeFlag configure the previous version. The upgrade takes the defaults of the working tree.
func (o Options) upgradeChart(dir string) chart.InstallOptions {
	values := map[string]any{"versionedConfigMaps": map[string]any{"enabled": o.VersionedConfigMaps}}
	return chart.InstallOptions{Dir: dir, WithoutController: true, Values: values}
}

func (o Options) upgradeFlag() string {
	return fmt.Sprintf("--versioned-config-maps=%t", o.VersionedConfigMaps)
}

// PreviousWeir is like [Fixture.Weir], with the command line of the previous version.
func (f *Fixture) PreviousWeir(exitCode int, user User, args ...string) string {
	f.T.Helper()
	binary, err := previous("weir")
	f.Must(err)
	args = append(args, "--namespace", f.Namespace, "--kubeconfig", f.Kubeconfig(user))
	cmd := exec.CommandContext(f.T.Context(), binary, args...) //nolint:gosec // the binary under test
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != exitCode {
		f.T.Fatalf("the previous weir %v: got %v, want exit code %d: %s", args, err, exitCode, out)
	}
	return string(out)
}

// UpgradeWeir upgrades an environment of [NewPreviousEnvironment] in the order of "helm upgrade".
// The chart's hook applies the CRDs, and Helm applies the other objects. Then the Deployment starts
// the new controller, and ends the old one when the new one is ready. opts must be those of the environment.
func (f *Fixture) UpgradeWeir(opts Options) {
	f.T.Helper()
	dir, err := previous("chart")
	f.Must(err)
	f.Weir(0, Admin, "apply-crds")
	f.Must(chart.Upgrade(f.T.Context(), f.Admin, opts.upgradeChart(dir), chart.InstallOptions{WithoutController: true}))
	f.Must(f.StartController(f.T.Context(), ControllerName))
	probe := &http.Client{Transport: f.Transport()}
	f.Eventually("the new controller to be ready", func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+controllerIP+":8081/readyz", nil)
		if err != nil {
			return err
		}
		response, err := probe.Do(request)
		if err != nil {
			return err
		}
		_ = response.Body.Close()
		return Expect(response.StatusCode == http.StatusOK, "/readyz answers %s", response.Status)
	})
	f.Control("stop", PreviousControllerName)
}
