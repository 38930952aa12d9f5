package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/backtest"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/rollout/words"
)

// ingestionDelay is how long before now a backtest ends, so that all of its samples have been ingested.
const ingestionDelay = 2 * time.Minute

// backtestOptions holds the flags of the backtest command.
type backtestOptions struct {
	files      []string
	prometheus prometheusFlags
	subject    backtest.Subject
	since      time.Duration
	length     time.Duration
	canary     string
	start      string
	out        format
}

func (s *session) backtestCommand() *cobra.Command {
	var p backtestOptions
	c := &cobra.Command{
		Use:   "backtest -f TEMPLATE --prometheus URL --namespace NAMESPACE --workload NAME",
		Short: "Test analysis templates on past metrics",
		Long: `Test analysis templates on past metrics. Each pod of the workload takes a turn as the canary.
All pods run the same version, so every failure is a false alarm. The result shows how
often your template would roll back a good version.

With --canary-pods and --start, the command replays one real release instead.
For a StatefulSet, a run is one step, and --start is when its pods were available. Its pods
keep their names, so choose a --since without releases.
It only reads from Prometheus, and does not contact the cluster. Add the workload's manifest
with -f, so that its probes are left out as in a release.`,
		Example: `  kubectl weir backtest -f template.yaml --prometheus http://localhost:9090 -n shop --workload web
  kubectl weir backtest -f template.yaml --prometheus http://localhost:9090 -n shop --workload web \
      --canary-pods 'web-7d9c.*' --start 2026-03-04T12:00:00Z`,
		Args: exactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := p.validate(); err != nil {
				return usageError(cmd, err)
			}
			source, err := p.open(cmd.Context(), cmd.InOrStdin(), s.errOut)
			if err != nil {
				return err
			}
			defer source.Close()
			if p.canary != "" {
				return s.replay(cmd.Context(), source, &p)
			}
			return s.backtest(cmd.Context(), source, &p)
		},
	}
	flags := c.Flags()
	flags.StringArrayVarP(&p.files, "filename", "f", nil, "a file or folder with analysis templates, or with a Rollout, its class and its templates, or - for standard input; may be repeated")
	p.prometheus.bind(flags)
	flags.StringVarP(&p.subject.Namespace, "namespace", "n", "", "namespace of the workload")
	flags.StringVar(&p.subject.Workload, "workload", "", "name of the workload (default: the Rollout's workload)")
	flags.StringVar(&p.subject.Kind, "kind", "", "Deployment or StatefulSet (default: the kind of the Rollout's workload, or Deployment)")
	flags.StringVar(&p.subject.Pods, "pods", "", "regular expression for the workload's pod names (default: the names that the workload generates)")
	flags.DurationVar(&p.since, "since", 24*time.Hour, "how far to go back")
	flags.DurationVar(&p.length, "length", 30*time.Minute, "duration of each release")
	flags.StringVar(&p.canary, "canary-pods", "", "regular expression for the pods of the new version in a real release, with --start")
	flags.StringVar(&p.start, "start", "", "when that release began, such as 2026-03-04T12:00:00Z")
	flags.VarP(&p.out, "output", "o", "json or yaml")
	return c
}

// validate returns an error if a flag is missing or invalid.
func (p *backtestOptions) validate() error {
	switch {
	case strings.Join(p.files, "") == "":
		return errors.New("-f is missing")
	case p.prometheus.URL == "":
		return errors.New("--prometheus is missing")
	case p.subject.Namespace == "":
		return errors.New("--namespace is missing")
	case (p.canary == "") != (p.start == ""):
		return errors.New("--canary-pods and --start go together: they name one release")
	case !slices.Contains([]string{"", v1alpha1.KindDeployment, v1alpha1.KindStatefulSet}, p.subject.Kind):
		return fmt.Errorf("--kind %q is not supported: use Deployment or StatefulSet", p.subject.Kind)
	case p.length < time.Minute:
		return errors.New("--length must be at least 1m")
	case p.since < p.length:
		return errors.New("--since must be at least as long as --length")
	}
	for flag, pattern := range map[string]string{"--pods": p.subject.Pods, "--canary-pods": p.canary} {
		if _, err := regexp.Compile(pattern); err != nil {
			return fmt.Errorf("%s is not a valid regular expression: %w", flag, err)
		}
	}
	return nil
}

// open reads the templates and connects to Prometheus.
func (p *backtestOptions) open(ctx context.Context, stdin io.Reader, notes io.Writer) (*prometheus.Source, error) {
	all, err := readFiles(ctx, p.files, stdin)
	if err != nil {
		return nil, err
	}
	if err := p.loadTemplates(ctx, all, notes); err != nil {
		return nil, err
	}
	p.subject.PodLabel, p.subject.NamespaceLabel = p.prometheus.PodLabel, p.prometheus.NamespaceLabel
	source, err := p.prometheus.open()
	if err != nil {
		return nil, err
	}
	if err := source.Check(ctx); err != nil {
		source.Close()
		return nil, fmt.Errorf("cannot ask %s: %w", p.prometheus.URL, err)
	}
	return source, nil
}

// loadTemplates loads the templates from the manifests, with the settings of their Rollout or class, if any.
func (p *backtestOptions) loadTemplates(ctx context.Context, all *manifestSet, notes io.Writer) error {
	var err error
	switch len(all.rollouts) {
	case 0:
		refs := v1alpha1.Analysis{}
		for _, t := range all.templates {
			refs.TemplateRefs = append(refs.TemplateRefs, v1alpha1.TemplateReference{Kind: t.Kind, Name: t.Name})
		}
		if classes := all.classes.Items; len(classes) == 1 && classes[0].Spec.Defaults.Analysis != nil {
			refs = *classes[0].Spec.Defaults.Analysis
			p.subject.Analysis = refs
		}
		p.subject.Templates, err = resolveTemplates(&v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{Analysis: &refs}}, all.templateIn(""))
	case 1:
		r := all.rollouts[0]
		if _, err := all.applyClass(ctx, r, p.subject.Namespace, notes); err != nil {
			return err
		}
		if r.Spec.Analysis != nil {
			p.subject.Analysis = *r.Spec.Analysis
		}
		p.subject.Workload = cmp.Or(p.subject.Workload, r.Spec.WorkloadRef.Name)
		p.subject.Kind, p.subject.Spec = cmp.Or(p.subject.Kind, r.Spec.WorkloadRef.Kind), &r.Spec
		p.subject.Templates, err = resolveTemplates(r, all.templateIn(r.Namespace))
	default:
		err = errors.New("the files contain several Rollouts: pass only one")
	}
	if err != nil {
		return err
	}
	p.subject.Probes = all.probesOf(cmp.Or(p.subject.Kind, v1alpha1.KindDeployment), p.subject.Namespace, p.subject.Workload)
	err = p.subject.KeepTestable(noteLeftOut(notes))
	if err == nil && p.subject.Workload == "" {
		err = errors.New("--workload is missing: name the workload to test")
	}
	return err
}

// noteLeftOut returns a function that reports a metric that is not tested.
func noteLeftOut(notes io.Writer) func(name, why string) {
	return func(name, why string) { _ = render.Printf(notes, "%s is left out: %s\n", name, why) }
}

// backtest runs the backtest and prints its report.
func (s *session) backtest(ctx context.Context, source metrics.Source, p *backtestOptions) error {
	to := metrics.CompleteUntil(source, time.Now()).Add(-ingestionDelay).Truncate(time.Minute)
	period := backtest.Period{From: to.Add(-p.since), To: to, Length: p.length}
	if err := p.subject.FindCalls(ctx, source, to, noteLeftOut(s.errOut)); err != nil {
		return stopped(ctx, err)
	}
	tenths := 0
	report, err := backtest.SelfCompare(ctx, source, p.subject, period, func(done, all int) {
		if now := 10 * done / all; now > tenths {
			tenths = now
			_, _ = fmt.Fprintf(s.errOut, "%d%% of %s judged\n", 10*tenths, words.Span(plan.Round(p.since))) // Progress output is best effort.
		}
	})
	if err != nil {
		return stopped(ctx, err)
	}
	if done, err := printObject(s.out, p.out, report); done {
		return cmp.Or(err, requireData(report))
	}
	if err := requireData(report); err != nil {
		return err
	}
	return backtest.Print(s.out, report)
}

// requireData returns an error if the report has no runs with data.
func requireData(r *backtest.Report) error {
	switch r.Failed.Runs {
	case 0:
		return fmt.Errorf("too little history: between %s and %s there is no period of %s in which enough pods of %s ran the whole time. "+
			"Try a shorter --length, and check --kind, --pods, --pod-label and --namespace-label", words.Clock(r.From), words.Clock(r.To), words.Span(plan.Round(r.Length.Duration)), r.Workload)
	case r.WithoutData:
		return fmt.Errorf("data was missing in every run: %s", r.Undecided[0].Message)
	}
	return nil
}

// replay evaluates one past release and prints the verdicts.
func (s *session) replay(ctx context.Context, source metrics.Source, p *backtestOptions) error {
	start, err := time.Parse(time.RFC3339, p.start)
	if err != nil {
		return fmt.Errorf("--start %q is not a time such as 2026-03-04T12:00:00Z", p.start)
	}
	length := min(p.length, metrics.CompleteUntil(source, time.Now()).Sub(start).Truncate(time.Second)) // The release may still be in progress.
	if length <= 0 {
		return fmt.Errorf("--start %q is not in the past: check its time zone", p.start)
	}
	if err := p.subject.FindCalls(ctx, source, start, noteLeftOut(s.errOut)); err != nil {
		return stopped(ctx, err)
	}
	evaluations, err := backtest.Replay(ctx, source, p.subject, backtest.Release{
		Canary: regexp.MustCompile("^(?:" + p.canary + ")$"), Start: start, Length: length,
	})
	if err != nil {
		return stopped(ctx, err)
	}
	if done, err := printObject(s.out, p.out, evaluations); done {
		return err
	}
	return backtest.PrintEvaluations(s.out, evaluations)
}

// stopped returns an interruption error if ctx is done, and otherwise err with any flag that helps.
func stopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return errors.New("stopped before the end")
	}
	if metrics.MixedSeries.Describes(err) {
		return fmt.Errorf("%w, and for a backtest with --matchers", err)
	}
	return err
}
