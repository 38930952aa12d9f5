package server

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/slack"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// proxyAddress is where the server's HTTP proxy listens, inside the sandbox.
const proxyAddress = "10.0.0.54:3128"

// StartBehindProxy starts the server and creates AppChannel. The server uses a proxy, which needs no DNS
// and no routes in the sandbox. outside answers for the given hosts, and gets Slack as its default handler.
func StartBehindProxy(ctx context.Context, e *framework.Environment, outside *http.ServeMux, hosts ...string) (*Server, error) {
	listener, err := control.NewClient(e.Dir).Listen(ctx, "tcp", proxyAddress)
	if err != nil {
		return nil, fmt.Errorf("cannot listen in the sandbox: %w", err)
	}
	chat, ca := &slack.Slack{}, filepath.Join(e.Dir, "proxy-ca.pem")
	outside.Handle("/", chat)
	if err := slack.ServeProxy(ctx, outside, listener, ca, hosts...); err != nil {
		return nil, err
	}
	s, err := Start(ctx, e, chat, Options{CAFile: ca, Args: []string{"--proxy=http://" + proxyAddress}})
	if err != nil {
		return nil, err
	}
	return s, s.CreateAppChannel(ctx)
}
