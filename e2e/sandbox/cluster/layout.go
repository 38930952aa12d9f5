// Package cluster runs a Kubernetes cluster in a sandbox. It writes keys, users and configuration files,
// starts the components in dependency order through the supervisor, and installs the default objects.
package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// Addresses inside the sandbox. Nothing else runs in its network, so they are
// the same in every sandbox.
const (
	apiServerIP   = "10.0.0.1"
	prometheusIP  = "10.0.0.2"
	gatewayIP     = "10.0.0.3"
	controllerIP  = "10.0.0.4" // where the controller under test serves its metrics
	istiodIP      = "10.0.0.6"
	serviceCIDR   = "10.96.0.0/16"
	kubernetesIP  = "10.96.0.1" // ClusterIP of the kubernetes Service
	clusterDomain = "cluster.local"
)

// URLs inside the sandbox.
const (
	APIServerURL  = "https://" + apiServerIP + ":6443"
	PrometheusURL = "http://" + prometheusIP + ":9090"
	GatewayURL    = "http://" + gatewayIP
	IstiodURL     = "http://" + istiodIP + ":8080"
	IstiodXDS     = istiodIP + ":15010" // where proxies connect, without http://
)

// layout names the files, addresses and processes of one cluster.
type layout struct {
	dir string
	// number is 0 for the first cluster of a sandbox. Regions count from 1.
	number int
	// prefix is prepended to the cluster's process names.
	prefix string
}

func (l layout) apiServerIP() string      { return fmt.Sprintf("10.%d.0.1", l.number) }
func (l layout) apiServerAddress() string { return l.apiServerIP() + ":6443" }
func (l layout) etcdURL(port int) string  { return fmt.Sprintf("http://10.%d.0.5:%d", l.number, port) }

func (l layout) path(elem ...string) string {
	return filepath.Join(append([]string{l.dir}, elem...)...)
}

func (l layout) caCert() string         { return l.path("pki", "ca.crt") }
func (l layout) serverCert() string     { return l.path("pki", "apiserver.crt") }
func (l layout) serverKey() string      { return l.path("pki", "apiserver.key") }
func (l layout) tokenKey() string       { return l.path("pki", "service-accounts.key") }
func (l layout) tokens() string         { return l.path("pki", "tokens.csv") }
func (l layout) config(f string) string { return l.path("config", f) }

// Kubeconfig returns the path of a user's kubeconfig in a state directory: for
// use inside the sandbox, or from outside of it.
func Kubeconfig(dir, user string, outside bool) string {
	if outside {
		user += "-outside"
	}
	return filepath.Join(dir, "kubeconfigs", user+".yaml")
}

// make creates the state directories. They are private because they contain keys.
func (l layout) make() error {
	for _, d := range []string{"pki", "config", "kubeconfigs", "logs", "etcd", "pods"} {
		if err := os.MkdirAll(l.path(d), 0o700); err != nil {
			return fmt.Errorf("cannot create state directory: %w", err)
		}
	}
	return nil
}

var validName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?$`)

// Dir returns the state directory of the named sandbox. The path is short because Unix socket paths are
// limited to 107 bytes.
func Dir(name string) (string, error) {
	if !validName.MatchString(name) {
		return "", fmt.Errorf("invalid --name %q: use 1 to 32 lower-case letters, digits and dashes", name)
	}
	base := os.Getenv("XDG_RUNTIME_DIR")
	if base == "" {
		base = os.TempDir()
	}
	return filepath.Join(base, fmt.Sprintf("weir-sandbox-%d", os.Getuid()), name), nil
}
