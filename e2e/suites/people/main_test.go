// Package people tests what people are told of releases, and how they answer, as they meet
// it: with the documentation, a chat, and the rights of the chart.
package people

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/slack"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

const (
	// serverName is the supervised process, and serverUser its ServiceAccount.
	serverName = "weir-server"
	serverUser = "system:serviceaccount:" + chart.Namespace + ":weir-server"
	// Addresses inside the sandbox, of which every one is its own.
	namesIP, hooksIP, serverIP = "10.0.0.53", "10.0.0.54", "10.0.0.55"
	pageAddress                = serverIP + ":8082"
	// Slack has public addresses, and its stand-in one that is for documentation: it is
	// made local to the sandbox, and nobody has it outside.
	appIP, appNetwork = "192.0.2.54", "192.0.2.0/24"
	// The receiver of the documentation, and one that answers badly, are Services.
	boardHost, boardIP = "change-board.tools.svc", "10.0.0.56"
	badHost, badIP     = "bad.tools.svc", "10.0.0.57"
	// patience bounds each wait.
	patience = 90 * time.Second
)

var (
	environment *framework.Environment
	chat        = &slack.Slack{}
	// manual is the page by which everything here is set up, webhooks that for other systems, and
	// dashboard that for a screen on the wall.
	manual, webhooks, dashboard string
)

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "people", []string{"--no-prometheus"}, prepare))
}

// prepare installs Weir by the values in the documentation, and starts its server where
// Slack's names lead to the stand-in.
func prepare(ctx context.Context, s *framework.Sandbox) error {
	for file, text := range map[string]*string{"notifications.md": &manual, "webhooks.md": &webhooks, "dashboard.md": &dashboard} {
		page, err := os.ReadFile("../../../docs/" + file)
		if err != nil {
			return err
		}
		*text = string(page)
	}
	if err := audit.Log(ctx, s, serverUser); err != nil {
		return err
	}
	var err error
	if environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutController: true}); err != nil {
		return err
	}
	var values map[string]any
	for _, block := range []string{printed(manual, "server: {enabled: true"), printed(dashboard, "server:")} {
		if err := yaml.Unmarshal([]byte(block), &values); err != nil {
			return fmt.Errorf("cannot read the values of the documentation: %w", err)
		}
	}
	// This keeps the controller away from CassandraRollouts: see reconcileRing.
	values["cassandra"] = map[string]any{"enabled": false}
	if err := chart.Install(ctx, environment.Admin, chart.InstallOptions{WithoutController: true, Values: values}); err != nil {
		return err
	}
	if err := environment.StartController(ctx, framework.ControllerName); err != nil {
		return err
	}
	if _, err := s.Run(ctx, "exec", "--", "ip", "route", "add", "local", appNetwork, "dev", "lo"); err != nil {
		return err
	}
	network, err := slack.Serve(ctx, chat, control.NewClient(s.Dir).Listen, s.Dir, slack.Addresses{
		Names: namesIP, Hooks: hooksIP, App: appIP, Others: map[string]string{boardHost: boardIP, badHost: badIP},
	})
	if err != nil {
		return err
	}
	return startServer(ctx, network)
}

// printed is the block of a page that begins with a text, as a reader copies it.
func printed(page, begin string) string {
	lines := strings.Split(page, "\n")
	for i, line := range lines {
		if !strings.HasPrefix(strings.TrimSpace(line), begin) {
			continue
		}
		indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
		var block []string
		for _, l := range lines[i:] {
			if strings.TrimSpace(l) == "```" {
				break
			}
			block = append(block, strings.TrimPrefix(l, indent))
		}
		return strings.Join(block, "\n") + "\n"
	}
	return ""
}

// startServer starts the server as its ServiceAccount, with a resolver and certificates of
// its own. Nothing else about it differs from what users run.
func startServer(ctx context.Context, network *slack.Network) error {
	binary, err := framework.Binary("weir")
	if err != nil {
		return err
	}
	token, _, err := environment.Kubectl(ctx, framework.Admin, "", "create", "token", "weir-server", "-n", chart.Namespace, "--duration=10h")
	if err != nil {
		return err
	}
	config, err := clientcmd.LoadFromFile(filepath.Join(environment.Dir, "kubeconfigs", "weir.yaml"))
	if err != nil {
		return fmt.Errorf("cannot read a kubeconfig: %w", err)
	}
	for _, user := range config.AuthInfos {
		user.Token = strings.TrimSpace(token)
	}
	kubeconfig := filepath.Join(environment.Dir, "kubeconfigs", serverName+".yaml")
	if err := clientcmd.WriteToFile(*config, kubeconfig); err != nil {
		return fmt.Errorf("cannot write the server's kubeconfig: %w", err)
	}
	_, err = environment.Run(ctx, "start", serverName, "--env", "SSL_CERT_FILE="+network.CA, "--",
		"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, network.ResolvConf,
		binary, "server", "--kubeconfig", kubeconfig, "--cluster-name=prod-eu", "--own-namespace", chart.Namespace,
		"--metrics-bind-address", serverIP+":8080", "--health-probe-bind-address", serverIP+":8081",
		"--page-bind-address", pageAddress, "--page-host=weir.example.com")
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// reads waits until the chat shows a message with a text, and gives it.
func reads(t *testing.T, text string) string {
	t.Helper()
	var found string
	t.Cleanup(func() {
		if t.Failed() {
			log, err := environment.Run(context.Background(), "logs", serverName)
			t.Logf("the server's log (%v):\n%s", err, log[max(0, len(log)-8000):])
		}
	})
	framework.Eventually(t, patience, fmt.Sprintf("the chat to show %q", text), func(context.Context) error {
		for _, m := range chat.Messages() {
			if strings.Contains(m.Text, text) {
				found = m.Text
				return nil
			}
		}
		return fmt.Errorf("it shows %+v, and refused %q", chat.Messages(), chat.Refused())
	})
	return found
}
