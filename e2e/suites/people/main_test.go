// Package people tests notifications and approvals as users experience them, with the documented setup,
// a Slack mock and the chart's roles.
package people

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
	"github.com/weir-dev/weir/e2e/framework/slack"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// Addresses inside the sandbox.
const (
	namesIP, hooksIP = "10.0.0.53", "10.0.0.54"
	pageAddress      = server.IP + ":8082"
	// The Slack app needs a public address. This one is reserved for documentation, and is made
	// local to the sandbox.
	appIP, appNetwork = "192.0.2.54", "192.0.2.0/24"
	// The receiver of the manual and the tests' own receivers are Services.
	boardHost, boardIP = "change-board.tools.svc", "10.0.0.56"
	badHost, badIP     = "bad.tools.svc", "10.0.0.57"
)

// teamChannel posts to an incoming webhook. The chart's own Channel belongs to TestNotifications.
const teamChannel = "team"

// The tests share the server and the controller, and some stop them, so they run one at a time.
var (
	environment *framework.Environment
	weirServer  *server.Server
	chat        = &slack.Slack{}
)

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "people", []string{"--no-prometheus"}, prepare))
}

// prepare installs Weir with the values in the manual.
func prepare(ctx context.Context, s *framework.Sandbox) (err error) {
	if err := audit.Log(ctx, s, server.Username); err != nil {
		return err
	}
	if environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutController: true}); err != nil {
		return err
	}
	var values map[string]any
	for _, at := range [][2]string{{"operate/notifications.md", "server: {enabled: true"}, {"operate/dashboard.md", "server:"}} {
		block, err := framework.ManualBlock(at[0], at[1])
		if err != nil {
			return err
		}
		if err := yaml.Unmarshal([]byte(block), &values); err != nil {
			return fmt.Errorf("cannot read the values in %s: %w", at[0], err)
		}
	}
	if err := chart.Install(ctx, environment.Admin, chart.InstallOptions{WithoutController: true, Values: values}); err != nil {
		return err
	}
	if err := environment.StartController(ctx, framework.ControllerName); err != nil {
		return err
	}
	if err := startServer(ctx); err != nil {
		return err
	}
	return errors.Join(weirServer.CreateAppChannel(ctx), weirServer.CreateChatChannel(ctx, teamChannel))
}

// startServer starts the server without a proxy. Slack's host names resolve to the mock.
func startServer(ctx context.Context) error {
	if _, err := environment.Run(ctx, "exec", "--", "ip", "route", "add", "local", appNetwork, "dev", "lo"); err != nil {
		return err
	}
	network, err := slack.Serve(ctx, chat, control.NewClient(environment.Dir).Listen, environment.Dir, slack.Addresses{
		Names: namesIP, Hooks: hooksIP, App: appIP, Others: map[string]string{boardHost: boardIP, badHost: badIP},
	})
	if err != nil {
		return err
	}
	weirServer, err = server.Start(ctx, environment, chat, server.Options{
		CAFile:  network.CA,
		Wrapper: []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, network.ResolvConf},
		Args:    []string{"--page-bind-address", pageAddress, "--page-host=weir.example.com"},
	})
	return err
}
