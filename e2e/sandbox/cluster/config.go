package cluster

import (
	"bytes"
	"embed"
	"fmt"
	"os"
	"text/template"
	"time"

	"github.com/weir-dev/weir/e2e/sandbox/supervisor"
)

//go:embed config/*.yaml
var configFS embed.FS

// configData is the input of the configuration templates.
type configData struct {
	dir            string
	ScrapeInterval time.Duration
}

// Kubeconfig returns the path of a component's kubeconfig.
func (d configData) Kubeconfig(user string) string { return Kubeconfig(d.dir, user, false) }

// Network returns the sandbox's address range.
func (configData) Network() string { return supervisor.Network }

// APIServerIP returns the address shared by components that have no IP of their own.
func (configData) APIServerIP() string { return apiServerIP }

// GatewayMetrics returns the gateway's metrics address.
func (configData) GatewayMetrics() string { return gatewayIP + ":9100" }

// ControllerMetrics returns the metrics address of the controller under test.
func (configData) ControllerMetrics() string { return controllerIP + ":8080" }

// writeConfigs writes the components' configuration files.
func writeConfigs(l layout, opts Options) error {
	templates, err := template.ParseFS(configFS, "config/*.yaml")
	if err != nil {
		return fmt.Errorf("cannot parse configuration: %w", err)
	}
	data := configData{dir: l.dir, ScrapeInterval: opts.ScrapeInterval}
	for _, t := range templates.Templates() {
		var out bytes.Buffer
		if err := t.Execute(&out, data); err != nil {
			return fmt.Errorf("cannot write %s: %w", t.Name(), err)
		}
		if err := os.WriteFile(l.config(t.Name()), out.Bytes(), 0o600); err != nil {
			return fmt.Errorf("cannot write configuration: %w", err)
		}
	}
	return nil
}
