package controller

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/egress"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/cassandra"
)

// Hold is the value of the --hold flag: a v1alpha1.HoldMode, or Auto.
type Hold string

// HoldAuto selects the mode by checking whether the hold policy is installed.
const HoldAuto Hold = "Auto"

// Options are the flags of the controller.
type Options struct {
	// Kubeconfig is the path of a kubeconfig. If empty, $KUBECONFIG or the in-cluster configuration is used.
	Kubeconfig string
	// Namespaces lists the namespaces to watch. Empty means all.
	Namespaces []string
	// Hold says how new templates are held.
	Hold Hold
	// ReadyWhen is the default of spec.readyWhen of Rollouts. Empty means Started.
	ReadyWhen v1alpha1.ReadyWhen
	// MetricsAddress and HealthAddress are listen addresses. "0" disables the endpoint.
	MetricsAddress, HealthAddress string
	// ProfilingAddress is the listen address for pprof. "0" disables it.
	ProfilingAddress string
	// LeaderElection keeps only one replica active. Namespace contains the Lease and the Secrets of
	// MetricSources.
	LeaderElection bool
	Namespace      string
	// LeaseDuration is how long other replicas wait before they replace an unresponsive leader.
	LeaseDuration time.Duration
	// Concurrency is the number of Rollouts to reconcile in parallel at each priority.
	Concurrency int
	// QPS and Burst bound the requests to the API server. A negative QPS leaves
	// that to the server.
	QPS   float32
	Burst int
	// JobGates allows gates to run Jobs. The chart grants the required permissions.
	JobGates bool
	// VersionedConfigMaps keeps ConfigMaps with their versions, and allows spec.versionedConfigMaps. The chart grants the required permissions.
	VersionedConfigMaps bool
	// StatefulSets allows Rollouts to release StatefulSets. The chart grants the required permissions.
	StatefulSets bool
	// ApprovalRetention is the least time that Approvals are kept. Zero keeps them forever.
	ApprovalRetention time.Duration
	LogLevel          slog.Level
	// Proxy takes the requests to metric sources and API servers outside the cluster.
	Proxy egress.Proxy
	Meshes
	// Ingress lists the Ingress controllers and configures their checks.
	Ingress IngressOptions
	// Cassandra sets the polling intervals for rings. It has no flag, and exists so that tests can shorten them.
	Cassandra cassandra.Intervals
}

// Meshes holds the HOST:PORT addresses of the mesh control planes that confirm applied weights. An empty
// address disables the confirmation.
type Meshes struct {
	// LinkerdDestination is Linkerd's destination controller.
	LinkerdDestination string
	// LinkerdPolicy is Linkerd's policy controller. It is queried only for routes whose status it has written.
	LinkerdPolicy string
	// Istiod is Istio's control plane. IstiodCA and IstiodToken are the paths of its CA certificates and
	// of Weir's token. Without them, the connection is unencrypted.
	Istiod, IstiodCA, IstiodToken string
}

// bind declares the flags with their defaults.
func (m *Meshes) bind(flags *pflag.FlagSet) {
	flags.StringVar(&m.LinkerdDestination, "linkerd-destination", "",
		"HOST:PORT of Linkerd's destination controller, to confirm the weights of ServiceProfiles (default: weights are not confirmed)")
	flags.StringVar(&m.LinkerdPolicy, "linkerd-policy", "linkerd-policy.linkerd.svc:8090",
		"HOST:PORT of Linkerd's policy controller, to confirm the weights of the HTTPRoutes and GRPCRoutes that it serves; if empty, they are not confirmed")
	flags.StringVar(&m.Istiod, "istiod", "",
		"HOST:PORT of istiod, to confirm the routes of VirtualServices (default: routes are not confirmed)")
	flags.StringVar(&m.IstiodCA, "istiod-ca", "", "file with the CA certificates for istiod (default: connect without TLS)")
	flags.StringVar(&m.IstiodToken, "istiod-token", "", "file with a service account token from the controller's namespace, for the audience istio-ca")
}

func (m *Meshes) validate() error {
	for flag, address := range map[string]string{"--linkerd-destination": m.LinkerdDestination, "--linkerd-policy": m.LinkerdPolicy, "--istiod": m.Istiod} {
		if address == "" {
			continue
		}
		if host, port, err := net.SplitHostPort(address); err != nil || host == "" || port == "" {
			return fmt.Errorf("%s %q: use HOST:PORT", flag, address)
		}
	}
	if (m.IstiodCA == "") != (m.IstiodToken == "") {
		return errors.New("--istiod-ca and --istiod-token: use both or none, because the token needs TLS and istiod's TLS port needs a token")
	}
	if m.Istiod == "" && m.IstiodCA != "" {
		return errors.New("--istiod-ca without --istiod: say where istiod is")
	}
	return nil
}

// Command returns the `weir controller` command.
func Command() *cobra.Command {
	options := Options{Cassandra: cassandra.Normal}
	command := &cobra.Command{
		Use:   "controller",
		Short: "Run the controller",
		Long: "Run the controller, which releases the workloads that have a Rollout.\n" +
			"The chart installs it. Run it by hand only for development.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := options.validate(); err != nil {
				return err
			}
			cmd.SilenceUsage = true
			debug.SetMemoryLimit(softLimit(debug.SetMemoryLimit(-1)))
			safe.Go(func() { tuneGC(cmd.Context()) })
			return Run(cmd.Context(), options)
		},
	}
	options.bind(command.Flags())
	return command
}

// bind declares the flags with their defaults.
func (o *Options) bind(flags *pflag.FlagSet) {
	flags.StringVar(&o.Kubeconfig, "kubeconfig", "", "path to a kubeconfig (default: $KUBECONFIG, or the in-cluster configuration)")
	flags.StringSliceVar(&o.Namespaces, "namespace", nil, "comma-separated namespaces to work in (default: all)")
	flags.StringVar((*string)(&o.Hold), "hold", string(HoldAuto),
		"how new templates are held: AdmissionPolicy, Paused (idle Deployments stay paused), or Auto (AdmissionPolicy where the policy weir-hold is installed)")
	flags.StringVar((*string)(&o.ReadyWhen), "ready-when", string(v1alpha1.ReadyWhenStarted),
		"when a Rollout without spec.readyWhen is ready: Started (during a release too) or Promoted")
	flags.StringVar(&o.MetricsAddress, "metrics-bind-address", ":8080", "where Weir's own metrics are served; 0 turns them off")
	flags.StringVar(&o.HealthAddress, "health-probe-bind-address", ":8081", "where /healthz and /readyz are served; 0 turns them off")
	flags.StringVar(&o.ProfilingAddress, "pprof-bind-address", "0", "address for profiling endpoints, which have no authentication; 0 turns them off")
	flags.BoolVar(&o.LeaderElection, "leader-elect", true, "elect a leader, so that only one replica is active")
	flags.StringVar(&o.Namespace, "leader-election-namespace", cmp.Or(os.Getenv("POD_NAMESPACE"), "weir-system"),
		"namespace of the lease and of the Secrets for MetricSources (default: $POD_NAMESPACE)")
	flags.DurationVar(&o.LeaseDuration, "leader-election-lease-duration", 15*time.Second, "how long to wait before replacing an unresponsive leader")
	flags.IntVar(&o.Concurrency, "concurrency", 16, "number of Rollouts to reconcile in parallel at each priority")
	flags.Float32Var(&o.QPS, "kube-api-qps", -1, "maximum requests per second to the API server; a negative value leaves limiting to the server")
	flags.IntVar(&o.Burst, "kube-api-burst", 0, "maximum burst of requests to the API server, if --kube-api-qps is positive")
	flags.BoolVar(&o.VersionedConfigMaps, "versioned-config-maps", true, "keep ConfigMaps with their versions, and allow spec.versionedConfigMaps; needs the permissions and policies that the chart installs with versionedConfigMaps.enabled")
	flags.BoolVar(&o.JobGates, "job-gates", false, "allow gates to run Jobs from CronJob templates; needs the permissions that the chart grants with jobGates.enabled")
	flags.BoolVar(&o.StatefulSets, "statefulsets", true, "allow Rollouts to release StatefulSets; needs the permissions that the chart grants with statefulSets.enabled")
	flags.DurationVar(&o.ApprovalRetention, "approval-retention", defaultApprovalRetention,
		"age at which an Approval is deleted, unless its release is current or in the history; 0 keeps all")
	flags.TextVar(&o.LogLevel, "log-level", slog.LevelInfo, "debug, info, warn or error")
	egress.BindFlags(flags, &o.Proxy)
	o.Meshes.bind(flags)
	o.Ingress.bind(flags)
}

func (o *Options) validate() error {
	if !slices.Contains([]Hold{HoldAuto, Hold(v1alpha1.HoldAdmissionPolicy), Hold(v1alpha1.HoldPaused)}, o.Hold) {
		return fmt.Errorf("--hold %q: use Auto, AdmissionPolicy or Paused", o.Hold)
	}
	if !slices.Contains([]v1alpha1.ReadyWhen{"", v1alpha1.ReadyWhenStarted, v1alpha1.ReadyWhenPromoted}, o.ReadyWhen) {
		return fmt.Errorf("--ready-when %q: use Started or Promoted", o.ReadyWhen)
	}
	if o.Concurrency < 1 {
		return fmt.Errorf("--concurrency %d: use at least 1", o.Concurrency)
	}
	if o.Namespace == "" {
		return fmt.Errorf("--leader-election-namespace is empty: name the namespace that the controller runs in")
	}
	if minLease := 3 * time.Second; o.LeaseDuration < minLease {
		return fmt.Errorf("--leader-election-lease-duration %s: use at least %s", o.LeaseDuration, minLease)
	}
	if o.ApprovalRetention != 0 && o.ApprovalRetention < time.Second {
		return fmt.Errorf("--approval-retention %s: use at least 1s, or 0 to keep all Approvals", o.ApprovalRetention)
	}
	return errors.Join(o.Proxy.Validate(), o.Meshes.validate())
}
