package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/dashboard"
	"github.com/weir-dev/weir/cmd/weir/dashboard/curves"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// loopback is the dashboard's listen address, which other machines cannot reach.
const loopback = "127.0.0.1"

func (s *session) dashboardCommand() *cobra.Command {
	var (
		all  bool
		port uint16
		from prometheusFlags
	)
	c := &cobra.Command{
		Use:   "dashboard",
		Short: "View and control releases on a local web page",
		Long: `View and control releases on a local web page.

The command prints the page's URL and serves it until you press Ctrl+C. The page uses
your kubeconfig and has your permissions. It is reachable only from this machine, and
only with the key in the URL.

Each release has plots of its metrics. They come from the default MetricSource, which
needs permission to get services/proxy. Otherwise, use --prometheus.`,
		Example: `  kubectl weir dashboard -A

  # With plots from a Prometheus that you can reach directly
  kubectl weir dashboard --prometheus http://localhost:9090

  # On a remote machine; open the printed URL in your local browser
  ssh -t -L 8001:127.0.0.1:8001 HOST kubectl weir dashboard --port 8001`,
		Args: exactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error { return s.serveDashboard(cmd.Context(), all, port, from) },
	}
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "show the releases of all namespaces")
	c.Flags().Uint16Var(&port, "port", 0, "port to listen on (default: any free port)")
	from.bind(c.Flags())
	return c
}

func (s *session) serveDashboard(ctx context.Context, all bool, port uint16, from prometheusFlags) error {
	var named *curves.Prometheus
	if from.URL != "" {
		cluster, _, err := s.cluster(from)
		if err != nil {
			return err
		}
		source, err := openGiven(ctx, cluster) // The page itself reports an unreachable Prometheus.
		if err != nil {
			return err
		}
		named = &curves.Prometheus{Source: source, PodLabel: from.PodLabel, NamespaceLabel: from.NamespaceLabel}
	} else if from.Delay != "" {
		return errors.New("--delay needs --prometheus: without it, that of the MetricSource applies")
	} else if from.Matchers != "" {
		return errors.New("--matchers needs --prometheus: without it, those of the MetricSource apply")
	}
	config, namespace, err := s.config()
	if err != nil {
		return err
	}
	if all {
		namespace = ""
	}
	c, err := client.NewWithWatch(config, client.Options{Scheme: daemon.NewScheme()})
	if err != nil {
		return fmt.Errorf("cannot reach the cluster: %w", err)
	}
	who := &authenticationv1.SelfSubjectReview{}
	if err := c.Create(ctx, who); err != nil {
		return explain.Cannot("ask the API server who you are", err)
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", net.JoinHostPort(loopback, strconv.Itoa(int(port))))
	if err != nil {
		return fmt.Errorf("cannot serve a page at port %d: %w: choose another one by --port", port, err)
	}
	return dashboard.Serve(ctx, listener, dashboard.Options{
		Cluster: s.clusterName(), ClusterFlags: s.clusterFlags(), User: who.Status.UserInfo.Username, Namespace: namespace, Client: c,
		WeirNamespace: inspect.DefaultNamespace, Prometheus: named, API: config,
		Explain: func(ctx context.Context, subject *explain.Subject, _ *v1alpha1.Rollout) (explain.Explanation, error) {
			return inspect.Explain(ctx, c, subject, time.Now())
		},
		PrepareUndo: func(ctx context.Context, stored *v1alpha1.Rollout) (*inspect.Undo, error) {
			return prepareUndo(ctx, c, inspect.WithClass(ctx, c, stored))
		},
		Record: func(ctx context.Context, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
			return recordDecision(ctx, c, namespace, decision)
		},
	}, func(url string) error {
		return s.printf("Open %s\nThe page works until you press Ctrl+C.\n", url)
	})
}

// clusterName returns the name of the kubeconfig context in use.
func (s *session) clusterName() string {
	// An error is unlikely, because the kubeconfig has already been loaded once.
	raw, _ := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(&s.rules, &s.overrides).RawConfig()
	return cmp.Or(s.overrides.CurrentContext, raw.CurrentContext)
}
