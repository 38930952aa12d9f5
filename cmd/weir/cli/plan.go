package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/generate"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/rollout/analysis"
)

// defaultReplicas is the assumed workload size if neither the files nor --replicas give one.
const defaultReplicas = 10

// unknownDelay is the note for a plan that cannot know the default of spec.propagationDelay.
const unknownDelay = "Waits for a cloud load balancer are not included. Behind one, set spec.propagationDelay to see them."

func (s *session) planCommand() *cobra.Command {
	var (
		files    []string
		out      format
		baseline = share(plan.DefaultBaseline)
		service  = plan.Service{}
	)
	c := &cobra.Command{
		Use:   "plan NAME|-f FILE [--rate REQUESTS]",
		Short: "Estimate how long a release takes and which faults it can detect",
		Long: `Estimate how long each step takes for a good version, and the smallest fault that it can
detect. The command runs the real analysis on a simulated service with the given request
rate. It sends nothing to the workload and changes nothing.

For a CassandraRollout, run 'kubectl weir plan wcr/NAME', without --rate. It adds up the
holds and the time that the nodes last took to start.`,
		Example: `  kubectl weir plan -f rollout.yaml -f template.yaml --rate 100
  kubectl weir plan web --rate 5 --baseline 0.5%`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if len(names) == 1 && len(files) == 0 {
				if ring, ok := cassandraName(names[0]); ok {
					return s.planCassandra(cmd.Context(), ring, out)
				}
			}
			service.Baseline = float64(baseline)
			if err := validatePlanArgs(names, files, service); err != nil {
				return usageError(cmd, err)
			}
			plans, err := s.plans(cmd.Context(), names, files, cmd.InOrStdin(), service)
			if err != nil {
				return err
			}
			if done, err := printObject(s.out, out, plans); done {
				return err
			}
			for i, p := range plans {
				if i > 0 {
					_ = s.printf("\n") // A write error recurs in Print.
				}
				if err := plan.Print(s.out, p); err != nil {
					return err
				}
			}
			return nil
		},
	}
	c.Flags().StringArrayVarP(&files, "filename", "f", nil, "a file or folder with a Rollout, its class, its Namespace and its templates, or - for standard input, instead of NAME; may be repeated")
	c.Flags().Float64Var(&service.Rate, "rate", 0, "requests per second that the workload receives (default for NAME: as in its latest release)")
	c.Flags().Var(&baseline, "baseline", "share of requests that normally fail")
	c.Flags().Int32Var(&service.Replicas, "replicas", 0, "number of pods (default: the workload's replicas, or 10 if the files do not have them)")
	c.Flags().DurationVar(&service.Scrape, "scrape-interval", plan.DefaultScrape, "time between two scrapes of a pod")
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	return c
}

var errNoRate = errors.New("--rate is missing: say how many requests a second the workload gets")

// validatePlanArgs validates the arguments and flags of the plan command.
func validatePlanArgs(names, files []string, service plan.Service) error {
	switch {
	case len(names)+min(len(files), 1) != 1:
		return errors.New("give either the NAME of a Rollout in the cluster, or files with -f")
	case !(service.Rate >= 0) || math.IsInf(service.Rate, 1), service.Rate == 0 && len(files) > 0:
		return errNoRate
	case service.Scrape < time.Second:
		return errors.New("--scrape-interval must be at least 1s")
	case service.Replicas < 0:
		return errors.New("--replicas may not be negative")
	}
	return nil
}

// plans returns the plan for the named Rollout, or for each Rollout in files.
func (s *session) plans(ctx context.Context, names, files []string, stdin io.Reader, service plan.Service) ([]*plan.Plan, error) {
	if len(names) > 0 {
		r, err := s.rollout(ctx, names[0])
		if err := cmp.Or(err, r.ClassErr); err != nil {
			return nil, err
		}
		if service.Rate = cmp.Or(service.Rate, float64(r.Rollout.Status.Release.RequestsPerHour)/time.Hour.Seconds()); service.Rate == 0 {
			return nil, fmt.Errorf("%w: no release has measured that, but 'kubectl weir check' does", errNoRate)
		}
		cluster, _, err := s.cluster(prometheusFlags{})
		if err != nil {
			return nil, err
		}
		p, err := s.planLive(ctx, cluster, r.Rollout, service)
		if err != nil {
			return nil, err
		}
		p.AddClass(&r.Rollout.Spec, r.Subject.Class)
		return []*plan.Plan{p}, s.warn(r.Subject.IgnoredDefaults()...)
	}
	all, err := readFiles(ctx, files, stdin)
	if err != nil {
		return nil, err
	}
	if len(all.rollouts) == 0 {
		return nil, errors.New("no Rollout was found: does -f name the right files?")
	}
	var plans []*plan.Plan
	for _, r := range all.rollouts {
		of, err := all.applyClass(ctx, r, s.overrides.Context.Namespace, s.errOut)
		if err != nil {
			return nil, err
		}
		templates, err := resolveTemplates(r, all.templateIn(r.Namespace))
		if err != nil {
			return nil, err
		}
		_, refusals := all.classes.Preflight(ctx, r, nil, "")
		for _, f := range refusals {
			f.File, f.Warning = "", false
			_ = s.warn(generate.Refusal(f.Field) + f.String()) // A warning does not change the result.
		}
		sized := service
		w := all.workload(inspect.Kind(r), r.Namespace, r.Spec.WorkloadRef.Name)
		if w != nil && w.Spec.Replicas != nil {
			sized.Replicas = cmp.Or(sized.Replicas, max(*w.Spec.Replicas, 1))
		}
		if w != nil && plan.MayMixProbes(templates) {
			sized.Probes = probes.Of(&w.Spec.Template)
		}
		sized.Replicas = cmp.Or(sized.Replicas, defaultReplicas)
		p, err := plan.Make(ctx, r, templates, sized)
		if err != nil {
			return nil, err
		}
		p.AddClass(&r.Spec, of)
		if r.Spec.PropagationDelay == "" && p.Propagation == nil && !r.Spec.IsStatefulSet() {
			p.Notes = append(p.Notes, unknownDelay)
		}
		plans = append(plans, p)
	}
	return plans, nil
}

// planLive plans r with the templates, the replica count, the probes and the load balancer found in the cluster.
func (s *session) planLive(ctx context.Context, c *discovery.Cluster, r *v1alpha1.Rollout, service plan.Service) (*plan.Plan, error) {
	templates, err := resolveTemplates(r, func(ref v1alpha1.TemplateReference) (*v1alpha1.AnalysisTemplateSpec, error) {
		t, problem, err := analysis.NewCatalog(c).Template(ctx, r.Namespace, ref, "")
		if t.Ref == "" { // A plan needs no source.
			return nil, cmp.Or(err, errors.New(problem))
		}
		return &t.Spec, nil
	})
	if err != nil {
		return nil, err
	}
	if service.Replicas == 0 {
		w, err := inspect.Read(ctx, c, r)
		if err != nil {
			return nil, fmt.Errorf("cannot read the workload's number of pods, so set --replicas: %w", err)
		}
		service.Replicas = max(replicasOf(w), 1)
	}
	w, workloadErr := c.Workload(ctx, r.Spec.WorkloadRef.Kind, client.ObjectKey{Namespace: r.Namespace, Name: r.Spec.WorkloadRef.Name})
	if workloadErr == nil && plan.MayMixProbes(templates) {
		service.Probes = w.Probes
	}
	outlook := c.Preflight(ctx, c, r)
	for _, p := range outlook.Problems {
		_ = s.warn(generate.Refusal(p.Field) + p.Field + ": " + p.Message) // A warning does not change the result.
	}
	r = r.DeepCopy()
	found, delayErr := outlook.Propagation(r)
	r.Status.Traffic.LoadBalancer = found.LoadBalancer // The controller finds some only before a release.
	p, err := plan.Make(ctx, r, templates, service)
	if err == nil && cmp.Or(workloadErr, outlook.Err, delayErr) != nil && p.Propagation == nil {
		p.Notes = append(p.Notes, unknownDelay)
	}
	return p, err
}

// share is a flag that is written as a percentage and stored as a fraction.
type share float64

// Set implements pflag.Value.
func (s *share) Set(text string) error {
	digits, ok := strings.CutSuffix(text, "%")
	value, err := strconv.ParseFloat(digits, 64)
	if !ok || err != nil || !(value >= 0 && value < 100) {
		return fmt.Errorf("%q is not a percentage such as 0.1%%", text)
	}
	*s = share(value / 100)
	return nil
}

// String implements pflag.Value.
func (s *share) String() string { return plan.Percent(float64(*s)) }

// Type implements pflag.Value.
func (s *share) Type() string { return "percentage" }

// planCassandra estimates how long a release would take.
func (s *session) planCassandra(ctx context.Context, name string, out format) error {
	clusters, r, err := s.ring(ctx, name)
	if err != nil {
		return err
	}
	sets, err := clusters.StatefulSets(ctx, r, "")
	if err != nil {
		return err
	}
	starts, pause := map[string][]time.Duration{}, r.Spec.PauseAfterNode.Or(0)
	for _, set := range sets {
		found, err := set.StartTimes(ctx, r)
		if err != nil {
			return err
		}
		starts[set.Datacenter] = append(starts[set.Datacenter], found...)
		if set.API != nil {
			pause = max(pause, time.Duration(set.Spec.MinReadySeconds)*time.Second)
		}
	}
	p := plan.MakeRing(r, starts, pause)
	if done, err := printObject(s.out, out, p); done {
		return err
	}
	return s.printf("%s", render.Multiline(p.String()))
}
