// Package monitoring has the Prometheus of a sandbox scrape as those of users do: by what
// the Prometheus Operator makes of their ServiceMonitors and PodMonitors, or by annotations.
package monitoring

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

// module is where the program lies that writes the configuration.
const module = "github.com/weir-dev/weir/e2e"

// Job is a scrape configuration.
type Job map[string]any

//go:embed annotations.yaml
var annotations []byte

// ByServiceAnnotations is the job that scrapes what is behind the Services with the
// annotation prometheus.io/scrape.
func ByServiceAnnotations() ([]Job, error) {
	var jobs []Job
	if err := yaml.UnmarshalStrict(annotations, &jobs); err != nil {
		return nil, fmt.Errorf("cannot read annotations.yaml: %w", err)
	}
	return jobs, nil
}

// ByMonitors are the jobs that the Prometheus Operator makes of ServiceMonitors and
// PodMonitors, given as YAML documents. Each has to name its namespace.
func ByMonitors(ctx context.Context, monitors string) ([]Job, error) {
	dir, err := run(ctx, "", "list", "-m", "-f", "{{.Dir}}", module)
	if err != nil {
		return nil, err
	}
	out, err := run(ctx, monitors, "run", "-C", filepath.Join(strings.TrimSpace(dir), "framework", "monitoring", "operator"), ".")
	if err != nil {
		return nil, err
	}
	// The Operator's sidecar puts the number of the shard in.
	out = strings.ReplaceAll(out, "$(SHARD)", "0")
	var config struct {
		Jobs []Job `json:"scrape_configs"`
	}
	if err := yaml.Unmarshal([]byte(out), &config); err != nil {
		return nil, fmt.Errorf("cannot read what the Operator wrote: %w", err)
	}
	return config.Jobs, nil
}

// run runs the go command and gives what it prints.
func run(ctx context.Context, stdin string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...) //nolint:gosec // Tests have it, since it runs them.
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("cannot run go %s: %w: %s", strings.Join(args, " "), err, stderr.String())
	}
	return string(out), nil
}

// Scrape has the sandbox's Prometheus scrape pods by these jobs and no others.
func Scrape(ctx context.Context, s *framework.Sandbox, jobs []Job) error {
	if err := allow(ctx, s); err != nil {
		return err
	}
	return Configure(ctx, s, func(config map[string]any) {
		config["scrape_configs"] = replaced(config["scrape_configs"], jobs, filepath.Join(s.Dir, "kubeconfigs", "prometheus.yaml"))
	})
}

// Configure changes the configuration of the sandbox's Prometheus, and reloads it.
func Configure(ctx context.Context, s *framework.Sandbox, change func(config map[string]any)) error {
	path := filepath.Join(s.Dir, "config", "prometheus.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("cannot read the configuration of Prometheus: %w", err)
	}
	var config map[string]any
	if err := yaml.Unmarshal(text, &config); err != nil {
		return fmt.Errorf("cannot read the configuration of Prometheus: %w", err)
	}
	change(config)
	if text, err = yaml.Marshal(config); err != nil {
		return fmt.Errorf("cannot write the configuration of Prometheus: %w", err)
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return fmt.Errorf("cannot write the configuration of Prometheus: %w", err)
	}
	return reload(ctx, s.PrometheusURL)
}

// replaced are the sandbox's own jobs that find nothing by the API server, such as that
// of the gateway, and the new ones. Prometheus runs outside of the cluster, and so needs a
// kubeconfig.
func replaced(old any, jobs []Job, kubeconfig string) []any {
	var out []any
	list, _ := old.([]any)
	for _, job := range list {
		if job, ok := job.(map[string]any); ok && job["kubernetes_sd_configs"] == nil {
			out = append(out, job)
		}
	}
	for _, job := range jobs {
		found, _ := job["kubernetes_sd_configs"].([]any)
		for _, discovery := range found {
			if discovery, ok := discovery.(map[string]any); ok {
				discovery["kubeconfig_file"] = kubeconfig
			}
		}
		out = append(out, map[string]any(job))
	}
	return out
}

// reload has Prometheus read its configuration. It says what is wrong with it.
func reload(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url+"/-/reload", http.NoBody)
	if err != nil {
		return fmt.Errorf("cannot reload Prometheus: %w", err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("cannot reload Prometheus: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		var text bytes.Buffer
		_, _ = text.ReadFrom(response.Body)
		return fmt.Errorf("cannot reload Prometheus: %s: %s", response.Status, text.String())
	}
	return nil
}

// allow gives Prometheus the rights that it needs to find Services.
func allow(ctx context.Context, s *framework.Sandbox) error {
	admin, err := s.Client(framework.Admin, client.Options{})
	if err != nil {
		return err
	}
	meta := metav1.ObjectMeta{Name: "prometheus-services"}
	for _, object := range []client.Object{
		&rbacv1.ClusterRole{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{""}, Resources: []string{"services"}, Verbs: []string{"get", "list", "watch"}},
			{APIGroups: []string{"discovery.k8s.io"}, Resources: []string{"endpointslices"}, Verbs: []string{"get", "list", "watch"}},
		}},
		&rbacv1.ClusterRoleBinding{
			ObjectMeta: meta,
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: meta.Name},
			Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: "prometheus"}},
		},
	} {
		if err := admin.Create(ctx, object); err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("cannot allow Prometheus to read Services: %w", err)
		}
	}
	return nil
}
