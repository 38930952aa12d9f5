// Package cli implements Weir's command line, also installed as kubectl-weir. It reads and explains
// Rollouts, and records each decision as an Approval in the user's name. It never writes a status.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"strings"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
)

// Exit codes of the commands, for scripts.
const (
	// ExitError means that the command failed.
	ExitError = 1
	// ExitFailed means that the release has failed or was aborted, or the Rollout cannot continue.
	ExitFailed = 3
	// ExitWaiting means that the release has not finished.
	ExitWaiting = 4
)

// revisionLabel is the label that identifies the revision of a Deployment's pod or ReplicaSet.
const revisionLabel = appsv1.DefaultDeploymentUniqueLabelKey

// ExitCodeError is an error that sets the exit code of the process.
type ExitCodeError struct {
	Code int
	Err  error
}

// Error returns the message of the underlying error.
func (e *ExitCodeError) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *ExitCodeError) Unwrap() error { return e.Err }

// ExitCode returns the process exit code for err.
func ExitCode(err error) int {
	if err == nil {
		return 0
	}
	if coded, ok := errors.AsType[*ExitCodeError](err); ok {
		return coded.Code
	}
	return ExitError
}

// session holds the connection settings and output streams that all commands share.
type session struct {
	overrides clientcmd.ConfigOverrides
	rules     clientcmd.ClientConfigLoadingRules
	out       io.Writer
	// errOut receives warnings.
	errOut io.Writer
	// isCompleting is true during shell completion.
	isCompleting bool
	// isInteractive reports whether a user is at the standard streams.
	isInteractive func(streams ...any) bool
	// answers is the input of a user who must agree to skip gates, or nil.
	answers io.Reader
}

// AddCommands adds the CLI's subcommands, their groups in the help, and the flag --version to root.
func AddCommands(root *cobra.Command) { addCommands(root, terminal.IsInteractive) }

func addCommands(root *cobra.Command, isInteractive func(...any) bool) {
	s := &session{rules: *clientcmd.NewDefaultClientConfigLoadingRules(), isInteractive: isInteractive}
	lint, backtest, versionCommand := s.lintCommand(), s.backtestCommand(), s.versionCommand()
	add := func(group string, commands ...*cobra.Command) {
		if group != "" {
			root.AddGroup(&cobra.Group{ID: group, Title: group + ":"})
		}
		for _, c := range commands {
			if c != lint && c != backtest && c != versionCommand {
				s.bindFlags(c)
			}
			if c.ValidArgsFunction == nil {
				c.ValidArgsFunction = cobra.NoFileCompletions
			}
			s.completeFlags(c)
			c.PreRun = func(cmd *cobra.Command, _ []string) { s.out, s.errOut = cmd.OutOrStdout(), cmd.ErrOrStderr() }
			c.GroupID = group
			// Do not print the usage for results such as "rolled back".
			c.SilenceUsage = true
			cleanErrors(c)
			c.SetFlagErrorFunc(usageError)
		}
		root.AddCommand(commands...)
	}
	add("See releases", s.getCommand(), s.named(s.watchCommand(), 1), s.named(s.whyCommand(), 1), s.named(s.statusCommand(), 1),
		s.named(s.historyCommand(), 1), s.fleetCommand(), s.dashboardCommand())
	add("Decide about a release", s.named(s.approveCommand(), 2), s.named(s.rejectCommand(), 2), s.named(s.confirmed(s.promoteCommand()), 1),
		s.named(s.confirmed(s.abortCommand()), 1), s.named(s.retryCommand(), 1))
	add("Control when releases run", s.named(s.pauseCommand(true), 1), s.named(s.pauseCommand(false), 1), s.freezeCommand(),
		s.named(s.confirmed(s.expediteCommand()), 1))
	add("Recover", s.named(s.confirmed(s.undoCommand()), 1, v1alpha1.KindRollout), s.named(s.restartCommand(), 1),
		s.named(s.confirmed(s.letGoCommand()), 1, v1alpha1.KindRollout))
	add("Check before a release", s.initCommand(), lint, backtest, s.named(s.planCommand(), 1), s.checkCommand())
	add("", versionCommand, s.applyCRDsCommand())

	info, _ := debug.ReadBuildInfo()
	root.Version = buildVersion(version, info)
	root.SetVersionTemplate("weir {{.Version}}\n")
	root.Flags().Bool("version", false, "print the version of this binary") // Cobra would add -v, which is kubectl's log level.
}

// exactArgs returns a validator that requires exactly the named arguments.
func exactArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return usageError(cmd, fmt.Errorf("%s is missing", strings.Join(names[len(args):], " and ")))
		case len(args) > len(names):
			return usageError(cmd, fmt.Errorf("%q is one argument too many", args[len(names)]))
		}
		return nil
	}
}

// usageError wraps err with a hint to run the command with --help.
func usageError(cmd *cobra.Command, err error) error {
	return fmt.Errorf("%w: see '%s --help'", err, cmd.CommandPath())
}

// bindFlags adds kubectl's connection flags to c.
func (s *session) bindFlags(c *cobra.Command) {
	var connection pflag.FlagSet
	clientcmd.BindOverrideFlags(&s.overrides, &connection, clientcmd.RecommendedConfigOverrideFlags(""))
	// The other kubectl flags are hidden, but still work.
	shown := map[string]string{
		clientcmd.FlagNamespace:   "namespace of the Rollout (default: the context's namespace)",
		clientcmd.FlagContext:     "kubeconfig context to use (default: the current context)",
		clientcmd.FlagImpersonate: "user to impersonate",
	}
	connection.VisitAll(func(f *pflag.Flag) {
		if usage, ok := shown[f.Name]; ok {
			f.Usage = usage
		} else {
			f.Hidden = true
		}
	})
	c.Flags().AddFlagSet(&connection)
	c.Flags().StringVar(&s.rules.ExplicitPath, "kubeconfig", "",
		"path to the kubeconfig (default: $KUBECONFIG or ~/.kube/config); kubectl's other connection flags also work")
}

// connect returns a client and the namespace that the flags select.
func (s *session) connect() (client.WithWatch, string, error) {
	config, namespace, err := s.config()
	if err != nil {
		return nil, "", err
	}
	c, err := client.NewWithWatch(config, client.Options{Scheme: daemon.NewScheme()})
	if err != nil {
		return nil, "", fmt.Errorf("cannot reach the cluster: %w", err)
	}
	return c, namespace, nil
}

// config returns the REST config and the namespace that the flags select.
func (s *session) config() (*rest.Config, string, error) {
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(&s.rules, &s.overrides)
	config, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, "", errors.New("no cluster is configured: set KUBECONFIG or --kubeconfig to a kubeconfig file that exists")
	}
	if err != nil {
		return nil, "", fmt.Errorf("cannot read the kubeconfig: %w", err)
	}
	config.UserAgent = "weir-cli/" + version
	config.QPS = -1 // Leave rate limiting to the API server.
	if s.isCompleting && config.ExecProvider != nil {
		config.ExecProvider.StdinUnavailable = true // A prompt would take the keys that the user types.
	}
	// Keep library logs out of the command's output.
	log.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())
	namespace, _, err := loader.Namespace()
	if err != nil {
		return nil, "", fmt.Errorf("cannot tell the namespace: %w", err)
	}
	return config, namespace, nil
}

// rollout reads the Rollout that a command names, and applies its class.
func (s *session) rollout(ctx context.Context, name string) (rolloutOperations, error) {
	c, namespace, err := s.connect()
	if err != nil {
		return rolloutOperations{}, err
	}
	var r v1alpha1.Rollout
	key := client.ObjectKey{Namespace: namespace, Name: name}
	switch err := c.Get(ctx, key, &r); {
	case err == nil:
		return rolloutOperations{s, c, inspect.WithClass(ctx, c, &r)}, nil
	case !apierrors.IsNotFound(err):
		return rolloutOperations{}, explain.Cannot(fmt.Sprintf("read rollout %s/%s", namespace, name), err)
	case c.Get(ctx, key, &v1alpha1.CassandraRollout{}) == nil:
		return rolloutOperations{}, fmt.Errorf("rollout %[1]q does not exist in namespace %[2]q, but a CassandraRollout of that name does: write wcr/%[1]s", name, namespace)
	case kindOfType(name) != "":
		return rolloutOperations{}, fmt.Errorf("rollout %[1]q does not exist in namespace %[2]q: if that is a type, write %[1]s/NAME", name, namespace)
	}
	return rolloutOperations{}, fmt.Errorf("rollout %q does not exist in namespace %q: 'kubectl weir get -A' lists all, and 'kubectl weir init' prints a new one", name, namespace)
}
