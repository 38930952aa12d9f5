package gitops

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/action"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/kube"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

// helm is an installation of the documentation's chart, managed with Helm's library.
type helm struct {
	*framework.Fixture
	config *action.Configuration
	chart  *chart.Chart
	mode   mode
	// values persist between commands, like a user's values file.
	values map[string]any
	// refused counts upgrades that had to be repeated.
	refused int
}

// helmFor prepares Helm for a namespace of a cluster.
func helmFor(t *testing.T, kubeconfig, namespace string) *action.Configuration {
	t.Helper()
	flags := genericclioptions.NewConfigFlags(false)
	flags.KubeConfig, flags.Namespace = &kubeconfig, &namespace
	config := action.NewConfiguration(action.ConfigurationSetLogger(slog.DiscardHandler))
	framework.Must(t, config.Init(flags, namespace, "secret"))
	return config
}

// newHelm makes the chart of the docs, and prepares Helm for a new namespace of the sandbox.
func newHelm(t *testing.T, namespace string, m mode) *helm {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	config := helmFor(t, f.Kubeconfig(framework.Admin), namespace)
	dir, err := chartutil.Create(framework.Name, t.TempDir())
	framework.Must(t, err)
	template := strings.ReplaceAll(snippet(t, "kind: Rollout\nmetadata:\n  name: {{"), `"web.`, `"`+framework.Name+".")
	for name, text := range map[string]string{"rollout.yaml": template, "servicemonitor.yaml": serviceMonitor} {
		framework.Must(t, os.WriteFile(filepath.Join(dir, "templates", name), []byte(text), 0o600))
	}
	made, err := loader.Load(dir)
	framework.Must(t, err)
	h := &helm{Fixture: f, config: config, chart: made, mode: m}
	framework.Must(t, yaml.Unmarshal([]byte(snippet(t, "httpRoute:\n  enabled: true")), &h.values))
	h.set(fmt.Sprintf(sandboxValues, f.Host()))
	return h
}

// set changes values, given as YAML.
func (h *helm) set(values string) {
	h.T.Helper()
	var changed map[string]any
	h.Must(yaml.Unmarshal([]byte(values), &changed))
	h.values = loader.MergeMaps(h.values, changed)
}

// mode selects the flags of a Helm command.
type mode int

const (
	plain mode = iota
	// waiting is --wait.
	waiting
	// rollbackOnFailure is --wait --rollback-on-failure.
	rollbackOnFailure
)

func (m mode) strategy() kube.WaitStrategy {
	if m != plain {
		return kube.StatusWatcherStrategy
	}
	return kube.HookOnlyStrategy
}

func (h *helm) install() error {
	install := action.NewInstall(h.config)
	install.ReleaseName, install.Namespace = framework.Name, h.Namespace
	install.Timeout, install.WaitStrategy, install.RollbackOnFailure = h.Timeout, h.mode.strategy(), h.mode == rollbackOnFailure
	_, err := install.RunWithContext(h.T.Context(), h.chart, h.values)
	return err
}

func (h *helm) rollback() error {
	rollback := action.NewRollback(h.config)
	rollback.Timeout, rollback.WaitStrategy, rollback.ServerSideApply = h.Timeout, h.mode.strategy(), "auto"
	return rollback.Run(framework.Name)
}

func (h *helm) upgrade() error {
	upgrade := action.NewUpgrade(h.config)
	upgrade.Namespace = h.Namespace
	upgrade.Timeout, upgrade.WaitStrategy, upgrade.RollbackOnFailure = h.Timeout, h.mode.strategy(), h.mode == rollbackOnFailure
	_, err := upgrade.RunWithContext(h.T.Context(), framework.Name, h.chart, h.values)
	return err
}
