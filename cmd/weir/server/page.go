package server

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/cmd/weir/dashboard"
)

// addPage adds the read-only dashboard, if it is enabled. Every replica serves it.
func addPage(ctx context.Context, mgr manager.Manager, options Options) error {
	if options.PageAddress == "0" {
		return nil
	}
	c, err := client.NewWithWatch(mgr.GetConfig(), client.Options{Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(), HTTPClient: mgr.GetHTTPClient()})
	if err != nil {
		return fmt.Errorf("cannot make the client of the page: %w", err)
	}
	handler := dashboard.ReadOnly(ctx, dashboard.Options{
		Cluster: options.ClusterName, Namespace: strings.Join(options.Namespaces, ","), WeirNamespace: options.Namespace, Client: c,
	}, options.PageHosts)
	server := &manager.Server{
		Name: "page", ShutdownTimeout: new(time.Second),
		Server: &http.Server{
			Addr: options.PageAddress, Handler: handler, ReadHeaderTimeout: requestTimeout,
			BaseContext: func(net.Listener) context.Context { return ctx }, // Canceling ctx ends open requests.
		},
	}
	if err := mgr.Add(server); err != nil {
		return fmt.Errorf("cannot serve the page: %w", err)
	}
	return nil
}
