package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/generate"
	"github.com/weir-dev/weir/cmd/weir/internal/migrate"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/cmd/weir/internal/topology"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
)

func (s *session) initCommand() *cobra.Command {
	var (
		prometheus prometheusFlags
		file       string
		remotes    []string
	)
	c := &cobra.Command{
		Use:   "init (WORKLOAD... | --all)",
		Short: "Print the manifests that fit a Deployment, a StatefulSet or a Cassandra ring",
		Long: `Print a Rollout and an AnalysisTemplate that fit the Services, routes and metrics of a running
Deployment or StatefulSet, and a MetricSource if the cluster needs one. It changes nothing.
If one of several workloads fails, it prints the others, and exits with 1.

It finds Prometheus by the default MetricSource, or else by the name of its Service. Warnings
name the faults that the analysis cannot see. A new Rollout gets steps that fit its traffic. For a
worker, the analysis compares only the pods' counters. If there is nothing to compare, it fails.
If Prometheus lacks a PodMonitor for the pods, it shows one with the error.

If an Argo Rollout or a Flagger Canary manages the workload, the Rollout gets the same steps and
routes, and the analysis keeps its limits. A Deployment is printed if there is none. Warnings list
each setting that is not carried over, and an approval takes the place of such checks.

For wcr/NAME, it prints a CassandraRollout for the ring in the namespace, and the commands that
give Weir access to its nodes and clusters. It reads StatefulSets, CassandraDatacenters and
K8ssandraClusters. If there are several rings, NAME must be the name of one of these objects.
Of other clusters, it reads those in --remote, in a k8sContext, or in the existing CassandraRollout.`,
		Example: `  # Let Weir release the Deployment web, or the whole namespace
  kubectl weir init web | kubectl apply -f -
  kubectl weir init --all | kubectl apply -f -

  # Write a file for Git, through a forwarded port
  kubectl weir init sts/store --prometheus http://localhost:9090 > rollout.yaml

  # Let Weir release a Cassandra ring that also has nodes in the context us
  kubectl weir init wcr/orders --remote us | kubectl apply -f -`,
		ValidArgsFunction: s.completion(s.completeWorkloads),
		RunE: func(cmd *cobra.Command, args []string) error {
			names, err := namesOrAll(cmd, "WORKLOAD", "workload", args, s.workloadNames)
			if err != nil {
				return err
			}
			var refs []reference
			for _, arg := range names {
				ref, err := parseReference(arg)
				switch {
				case err == nil && ref.kind == v1alpha1.KindCassandraRollout && len(names) == 1:
					return s.initRing(cmd, ref.name, remotes)
				case err != nil || ref.name != arg && !isWorkloadKind(ref.kind):
					return usageError(cmd, fmt.Errorf("%q is no workload: write NAME, deploy/NAME or sts/NAME, or wcr/NAME alone for a Cassandra ring", arg))
				case len(remotes) > 0:
					return usageError(cmd, fmt.Errorf("--remote is only for a Cassandra ring: write wcr/%s", ref.name))
				case ref.name == arg:
					ref.kind = ""
				}
				refs = append(refs, ref)
			}
			if file != "" && len(refs) > 1 {
				return usageError(cmd, errors.New("--metrics has the metrics of one pod: name one workload"))
			}
			saved, err := readScrape(file, cmd.InOrStdin())
			if err != nil {
				return fmt.Errorf("--metrics %s: %w", file, err)
			}
			cluster, namespace, err := s.cluster(prometheus)
			if err != nil {
				return err
			}
			return s.initWorkloads(cmd.Context(), cluster, namespace, refs, saved, len(args) > 0 && len(refs) == 1)
		},
	}
	prometheus.bind(c.Flags())
	c.Flags().Bool("all", false, "set up all workloads of the namespace, except those with a controller or the label weir.dev/rollout=off")
	c.Flags().StringVar(&file, "metrics", "", "file with the output of a pod's metrics endpoint, or - for standard input, to read instead of Prometheus")
	c.Flags().StringSliceVar(&remotes, "remote", nil, "kubeconfig context of another cluster with datacenters of the ring; may be repeated")
	return c
}

// workloadNames returns the workloads that init --all sets up. Those with a controller, such as Flagger's
// copies, are not the user's to release.
func (s *session) workloadNames(ctx context.Context) (names []string, err error) {
	cluster, namespace, err := s.cluster(prometheusFlags{})
	if err != nil {
		return nil, err
	}
	apps := appsv1.SchemeGroupVersion
	own, err := cluster.Objects(ctx, namespace, []schema.GroupVersionKind{apps.WithKind(v1alpha1.KindDeployment), apps.WithKind(v1alpha1.KindStatefulSet)})
	old, _ := cluster.Objects(ctx, namespace, migrate.Kinds) // Most clusters have neither tool.
	for _, o := range slices.Concat(own, old) {
		switch {
		case metav1.GetControllerOf(&o) != nil, o.GetLabels()[v1alpha1.RolloutLabel] == v1alpha1.RolloutOff:
		case o.GetKind() == v1alpha1.KindStatefulSet:
			names = append(names, "sts/"+o.GetName())
		default:
			names = append(names, "deploy/"+migrate.Target(&o))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// initWorkloads prints the manifests of the workloads that can be set up, and returns the errors of the others.
// isOnly is true if the user has named one workload.
func (s *session) initWorkloads(ctx context.Context, cluster *discovery.Cluster, namespace string, refs []reference, saved *exporters.Snapshot, isOnly bool) (failures error) {
	var set generate.Set
	firstWith := map[string]string{} // It maps causes, without the workload's name, to that name.
	for _, ref := range refs {
		m, err := s.manifestsFor(ctx, cluster, ref.kind, client.ObjectKey{Namespace: namespace, Name: ref.name}, saved, isOnly)
		if err == nil && isOnly {
			return s.printManifests(m)
		} else if err == nil {
			err = set.Add(m)
		} else if cause := strings.ReplaceAll(err.Error(), " "+ref.name, ""); firstWith[cause] == "" {
			firstWith[cause] = ref.name
		} else if errors.Is(err, generate.ErrNoAnalysis) {
			err = fmt.Errorf("%w for %s, as for %s", generate.ErrNoAnalysis, ref.name, firstWith[cause])
		}
		failures = errors.Join(failures, err)
	}
	if errors.Is(failures, generate.ErrNoAnalysis) {
		failures = fmt.Errorf("%w\nTo go on without metrics, write a Rollout without an analysis (docs/start/guide.md#if-init-finds-no-metrics). "+
			"Weir then rolls back pods that crash or never get ready, but a version whose requests fail, hang or slow down reaches all users", failures)
	}
	if len(set.Members) == 0 {
		return failures
	}
	return errors.Join(s.printManifests(&set), failures)
}

// manifestsFor returns the manifests of a workload. Cassandra and conversions need the user to name it alone.
func (s *session) manifestsFor(ctx context.Context, cluster *discovery.Cluster, kind string, key client.ObjectKey, saved *exporters.Snapshot, isOnly bool) (*generate.Manifests, error) {
	old, unread := generate.FindOld(ctx, cluster, key)
	if old != nil && kind != v1alpha1.KindStatefulSet {
		if !isOnly { // A pipe would apply what must be applied in steps.
			return nil, fmt.Errorf("%s %s manages %s: run init for that workload alone, and follow %s", old.GetKind(), old.GetName(), key.Name, migrate.Guide)
		}
		return generate.ForOld(ctx, cluster, old, saved, time.Now())
	}
	var m *generate.Manifests
	w, err := cluster.Workload(ctx, kind, key)
	if unread != nil && (err != nil || w.Replicas == 0) { // Both tools leave a Deployment without pods.
		_ = render.Printf(s.errOut, "Warning: cannot tell whether Argo Rollouts or Flagger manages %s: %v.\n", key.Name, unread) // It is only a hint.
	}
	isCassandra := err != nil && kind == "" && topology.Names(ctx, cluster, key)
	if err == nil {
		isCassandra = w.Kind == v1alpha1.KindStatefulSet && topology.Container(&w.Template.Spec) != nil
		m, err = generate.For(ctx, cluster, w, saved, time.Now())
	}
	if metrics.MixedSeries.Describes(err) {
		err = fmt.Errorf("%w, or with --matchers if there is no MetricSource yet", err)
	}
	if isCassandra {
		advice := fmt.Sprintf("%[1]s is Cassandra, and only a CassandraRollout keeps its quorum: run 'kubectl weir init wcr/%[1]s -n %[2]s%[3]s'",
			key.Name, key.Namespace, s.clusterFlags())
		if !isOnly {
			return nil, errors.New(advice)
		} else if err != nil { // Not wrapped, because a Rollout without metrics is no remedy.
			return nil, errors.New(advice + ". As for a Rollout: " + err.Error())
		}
		m.Warnings = append(m.Warnings, advice)
	}
	return m, s.printMonitor(err)
}

// printMonitor prints the PodMonitor that is missing, if that is the cause. It returns the error to show.
func (s *session) printMonitor(cause error) error {
	missing, ok := errors.AsType[*discovery.MissingMonitorError](cause)
	if !ok {
		return cause
	}
	text, err := generate.PodMonitor(missing)
	if err == nil {
		_, err = s.errOut.Write(append(text, "---\n"...)) // A pipe to kubectl must not succeed without a Rollout.
	}
	return cmp.Or(err, fmt.Errorf("%w: apply the one above, wait for a scrape, and run init again", cause))
}

// A generated value is the result of init.
type generated interface {
	YAML() ([]byte, error)
	Messages() []string
}

func (s *session) printManifests(m generated) error {
	text, err := m.YAML()
	if err == nil {
		_, err = s.out.Write(text)
	}
	// A pipe hides the comments.
	return cmp.Or(err, render.Printf(s.errOut, "%s\n", render.Multiline(strings.Join(m.Messages(), "\n"))))
}

// readScrape reads the named file, or stdin for "-". It returns nil for an empty name.
func readScrape(name string, stdin io.Reader) (*exporters.Snapshot, error) {
	switch name {
	case "":
		return nil, nil
	case "-":
		s, err := exporters.Parse(stdin)
		return &s, err
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	s, err := exporters.Parse(file)
	return &s, errors.Join(err, file.Close())
}

// completeWorkloads offers Deployments and StatefulSets, with or without a Rollout.
func (s *session) completeWorkloads(cmd *cobra.Command, args []string, typed string) (found []cobra.Completion) {
	prefix := typed[:strings.IndexByte(typed, '/')+1]
	kind := kindOfType(strings.TrimSuffix(prefix, "/"))
	if len(args) > 0 {
		kind = cmp.Or(kind, kindOfType(args[0]))
	}
	all, _ := s.workloadNames(cmd.Context()) // A shell has no place for errors.
	for _, name := range all {
		if ref, _ := parseReference(name); ref.kind == kind || kind == "" && prefix == "" {
			found = append(found, prefix+ref.name)
		}
	}
	return found
}
