// Package monitoring configures a sandbox's Prometheus to discover targets as users do: through the
// Prometheus Operator's ServiceMonitors and PodMonitors, or through annotations.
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

// module is the Go module whose directory contains the configuration generator.
const module = "github.com/weir-dev/weir/e2e"

// Job is a scrape configuration.
type Job map[string]any

//go:embed annotations.yaml
var annotations []byte

// ByServiceAnnotations returns the job that scrapes the endpoints of Services annotated with
// prometheus.io/scrape.
func ByServiceAnnotations() ([]Job, error) {
	var jobs []Job
	if err := yaml.UnmarshalStrict(annotations, &jobs); err != nil {
		return nil, fmt.Errorf("cannot read annotations.yaml: %w", err)
	}
	return jobs, nil
}

// ByMonitors returns the jobs that the Prometheus Operator generates for ServiceMonitors and
// PodMonitors, given as YAML documents. Each monitor must set its namespace. If one document is a Prometheus,
// only the monitors that it selects count.
func ByMonitors(ctx context.Context, monitors string) ([]Job, error) {
	out, err := runInOperator(ctx, monitors, "run", ".")
	if err != nil {
		return nil, err
	}
	// The Operator's sidecar would substitute the shard number.
	out = strings.ReplaceAll(out, "$(SHARD)", "0")
	var config struct {
		Jobs []Job `json:"scrape_configs"`
	}
	if err := yaml.Unmarshal([]byte(out), &config); err != nil {
		return nil, fmt.Errorf("cannot read what the Operator wrote: %w", err)
	}
	return config.Jobs, nil
}

// CRD returns the path of the Operator's definition of a resource, such as podmonitors.
func CRD(ctx context.Context, resource string) (string, error) {
	dir, err := runInOperator(ctx, "", "list", "-m", "-f", "{{.Dir}}", "github.com/prometheus-operator/prometheus-operator")
	return filepath.Join(strings.TrimSpace(dir), "example", "prometheus-operator-crd", "monitoring.coreos.com_"+resource+".yaml"), err
}

// runInOperator runs the go command in the module of the configuration generator.
func runInOperator(ctx context.Context, stdin string, args ...string) (string, error) {
	dir, err := run(ctx, "", "list", "-m", "-f", "{{.Dir}}", module)
	if err != nil {
		return "", err
	}
	return run(ctx, stdin, append([]string{"-C", filepath.Join(strings.TrimSpace(dir), "framework", "monitoring", "operator")}, args...)...)
}

// run runs the go command and returns its output.
func run(ctx context.Context, stdin string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...) //nolint:gosec // The arguments come from this package.
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("cannot run go %s: %w: %s", strings.Join(args, " "), err, stderr.String())
	}
	return string(out), nil
}

// Scrape makes the sandbox's Prometheus scrape pods with only the given jobs.
func Scrape(ctx context.Context, s *framework.Sandbox, jobs []Job) error {
	if err := allow(ctx, s); err != nil {
		return err
	}
	return Configure(ctx, s, func(config map[string]any) {
		config["scrape_configs"] = replaceJobs(config["scrape_configs"], jobs, filepath.Join(s.Dir, "kubeconfigs", "prometheus.yaml"))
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

// replaceJobs returns the new jobs plus the old jobs that do not use Kubernetes discovery, such as the
// gateway's. Prometheus runs outside the cluster, so it needs a kubeconfig.
func replaceJobs(old any, jobs []Job, kubeconfig string) []any {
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

// reload makes Prometheus reload its configuration, and returns any error that Prometheus reports.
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

// allow grants Prometheus the permissions to discover Services.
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
