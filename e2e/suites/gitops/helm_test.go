package gitops

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"helm.sh/helm/v4/pkg/action"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/kube"
	release "helm.sh/helm/v4/pkg/release/v1"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

// helmTimeout is the --timeout of each command. The releases of these tests take longer
// than a wait for the end of one would be given by it.
const helmTimeout = 30 * time.Second

// helm is one installation of the docs' chart, by Helm's own library.
type helm struct {
	t      *testing.T
	config *action.Configuration
	chart  *chart.Chart
	shop   *framework.Shop
	// values are those of the last command, as people keep them in a file.
	values map[string]any
}

// helmFor prepares Helm for a namespace of a cluster.
func helmFor(t *testing.T, kubeconfig, namespace string) *action.Configuration {
	t.Helper()
	flags := genericclioptions.NewConfigFlags(false)
	flags.KubeConfig, flags.Namespace = &kubeconfig, &namespace
	config := action.NewConfiguration(action.ConfigurationSetLogger(slog.DiscardHandler))
	must(t, config.Init(flags, namespace, "secret"))
	return config
}

// newHelm makes the chart of the docs, and prepares Helm for the namespace of a shop.
func newHelm(t *testing.T, shop *framework.Shop) *helm {
	t.Helper()
	config := helmFor(t, shop.Kubeconfig(framework.Admin), shop.Namespace)
	dir, err := chartutil.Create(framework.Name, t.TempDir())
	must(t, err)
	template := strings.ReplaceAll(snippet(t, "kind: Rollout\nmetadata:\n  name: {{"), `"web.`, `"`+framework.Name+".")
	for name, text := range map[string]string{"rollout.yaml": template, "servicemonitor.yaml": serviceMonitor} {
		must(t, os.WriteFile(filepath.Join(dir, "templates", name), []byte(text), 0o600))
	}
	made, err := loader.Load(dir)
	must(t, err)
	h := &helm{t: t, config: config, chart: made, shop: shop}
	must(t, yaml.Unmarshal([]byte(snippet(t, "httpRoute:\n  enabled: true")), &h.values))
	return h
}

// set changes values, given as YAML.
func (h *helm) set(values string) {
	h.t.Helper()
	var changed map[string]any
	must(h.t, yaml.Unmarshal([]byte(values), &changed))
	h.values = loader.MergeMaps(h.values, changed)
}

// mode is with which flags a command runs.
type mode bool

const (
	plain mode = false
	// careful is --wait --rollback-on-failure.
	careful mode = true
)

func (m mode) strategy() kube.WaitStrategy {
	if m == careful {
		return kube.StatusWatcherStrategy
	}
	return kube.HookOnlyStrategy
}

func (h *helm) install(ctx context.Context, m mode) (*release.Release, error) {
	install := action.NewInstall(h.config)
	install.ReleaseName, install.Namespace = framework.Name, h.shop.Namespace
	install.Timeout, install.WaitStrategy, install.RollbackOnFailure = time.Minute, m.strategy(), bool(m)
	made, err := install.RunWithContext(ctx, h.chart, h.values)
	r, _ := made.(*release.Release)
	return r, err
}

func (h *helm) upgrade(ctx context.Context, m mode) (*release.Release, error) {
	upgrade := action.NewUpgrade(h.config)
	upgrade.Namespace = h.shop.Namespace
	upgrade.Timeout, upgrade.WaitStrategy, upgrade.RollbackOnFailure = helmTimeout, m.strategy(), bool(m)
	made, err := upgrade.RunWithContext(ctx, framework.Name, h.chart, h.values)
	r, _ := made.(*release.Release)
	return r, err
}
