// Package proxy runs releases in a network whose only way out is Tinyproxy. Only the proxy can resolve the
// names of the metrics store and the chat, and their certificates have private CAs.
package proxy

import (
	"context"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
	"github.com/weir-dev/weir/e2e/framework/slack"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// Addresses inside the sandbox.
const proxyIP, namesIP, hooksIP, appIP, outsideIP = "10.0.0.52", "10.0.0.53", "10.0.0.54", "10.0.0.56", "10.0.0.57"

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "proxy", framework.Options{WithoutController: true}))
}

// write creates a file below the sandbox's folder, and returns its path.
func write(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(environment.Dir, name)
	framework.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	framework.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// container returns a command that runs its arguments with a resolv.conf, and with the folder volumes as /var/run.
func container(resolvConf string) []string {
	return []string{
		"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && mount --bind "$1" /var/run && shift && exec "$@"`,
		resolvConf, filepath.Join(environment.Dir, "volumes"),
	}
}

func start(t *testing.T, name string, command ...[]string) {
	t.Helper()
	_, err := environment.Run(t.Context(), append([]string{"start", name, "--"}, slices.Concat(command...)...)...)
	framework.Must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			log, err := environment.Run(context.WithoutCancel(t.Context()), "logs", name)
			t.Logf("the log of %s (%v):\n%s", name, err, log[max(0, len(log)-3000):])
		}
	})
}

// startNetwork starts the proxy and the servers behind it, and writes their CA bundle.
func startNetwork(t *testing.T, chat *slack.Slack, outside http.Handler) {
	t.Helper()
	listen := control.NewClient(environment.Dir).Listen
	network, err := slack.Serve(t.Context(), chat, listen, environment.Dir, slack.Addresses{
		Names: namesIP, Hooks: hooksIP, App: appIP, Others: map[string]string{"metrics.example.com": outsideIP, "login.example.com": outsideIP},
	})
	framework.Must(t, err)
	listener, err := listen(t.Context(), "tcp", outsideIP+":443")
	framework.Must(t, err)
	web := &httptest.Server{Listener: listener, Config: &http.Server{Handler: outside}, EnableHTTP2: true}
	web.StartTLS()
	context.AfterFunc(t.Context(), web.Close)
	chatCA, err := os.ReadFile(network.CA)
	framework.Must(t, err)
	write(t, "volumes/weir/ca/ca.crt", string(chatCA)+string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})))
	config := write(t, "tinyproxy.conf", fmt.Sprintf("Listen %s\nPort 3128\nTimeout 600\nConnectPort 443\nBasicAuth weir s3cr3t\nLogLevel Connect\n", proxyIP))
	start(t, "tinyproxy", container(network.ResolvConf), []string{"tinyproxy", "-d", "-c", config})
}

// startWeir installs the chart with the manual's values, and runs both programs with the flags that it renders.
func startWeir(t *testing.T, chat *slack.Slack) *server.Server {
	t.Helper()
	block, err := framework.ManualBlock("analysis/connecting.md", "proxy:")
	framework.Must(t, err)
	var values map[string]any
	framework.Must(t, yaml.Unmarshal([]byte(strings.Replace(block, "proxy.example.com", "weir:s3cr3t@"+proxyIP, 1)+`
server: {enabled: true, clusterName: prod-eu}
metricSource: {create: true, url: "https://metrics.example.com", httpConfigSecretRef: {name: oauth2}}`), &values))
	framework.Must(t, chart.Install(t.Context(), environment.Admin, chart.InstallOptions{WithoutController: true, Values: values}))
	objects, err := chart.Render(values, chart.Cluster{})
	framework.Must(t, err)
	flags := map[string][]string{}
	for _, object := range objects {
		if object.GetKind() == "Deployment" {
			var d appsv1.Deployment
			framework.Must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &d))
			flags[d.Name] = regexp.MustCompile(`--(proxy|no-proxy|ca-file)=\S+`).FindAllString(strings.Join(d.Spec.Template.Spec.Containers[0].Args, " "), -1)
		}
	}
	binary, err := framework.Binary("weir")
	framework.Must(t, err)
	withoutDNS := container(os.DevNull)
	start(t, framework.ControllerName, withoutDNS, []string{
		"env", "-i", "HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL_STS=https://login.example.com/sts",
		"AWS_ROLE_ARN=arn:aws:iam::111122223333:role/weir", "AWS_WEB_IDENTITY_TOKEN_FILE=" + write(t, "identity", secret),
		binary, "controller", "--kubeconfig", filepath.Join(environment.Dir, "kubeconfigs", "weir.yaml"),
		"--hold", string(environment.Hold), "--metrics-bind-address=0", "--health-probe-bind-address=0",
	}, flags["weir"])
	s, err := server.Start(t.Context(), environment, chat, server.Options{Wrapper: withoutDNS, Args: flags[server.Name]})
	framework.Must(t, err)
	return s
}
