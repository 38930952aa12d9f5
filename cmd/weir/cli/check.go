package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/check"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func (s *session) checkCommand() *cobra.Command {
	var (
		out        format
		timeout    time.Duration
		prometheus prometheusFlags
	)
	c := &cobra.Command{
		Use:   "check (NAME... | --all)",
		Short: "List what would keep a release from starting, or from being judged",
		Long: `List what would keep a release from starting, or from being judged, with the remedy.
It changes nothing.

For a Rollout, it checks the controller, the hold, the route, the source, each metric and the
measurement of the share, and warns of faults that no metric shows. A check that it cannot
make has the result Unknown. It also estimates a release at the traffic of the last day, and
warns of steps that are too small.

With several names or --all, equal results share a row, and -o maps each name to its results.

For wcr/NAME, it asks all nodes of the Cassandra ring. That takes up to a minute or two:
whether nodes are connected shows only when they have sent each other messages.

Exit codes: 0 a release could begin; 3 it could not, or nothing would judge the release of a
Rollout; 1 any other error, such as metrics that cannot be read.`,
		Example: `  # See whether a bad version would be rolled back
  kubectl weir check web
  kubectl weir check --all

  # See whether the ring can be restarted safely
  kubectl weir check wcr/orders`,
		ValidArgsFunction: s.completion(s.completeList),
		RunE: func(cmd *cobra.Command, args []string) (failures error) {
			names, err := namesOrAll(cmd, "NAME", "Rollout", args, s.rolloutNames)
			if err != nil {
				return err
			}
			results, start := map[string][]check.Line{}, time.Now()
			for _, arg := range names {
				name, err := s.canonicalName(cmd.Context(), arg)
				if ring, ok := cassandraName(name); ok {
					err = s.checkRing(cmd.Context(), ring, timeout, results)
				} else if err == nil {
					err = s.checkRollout(cmd.Context(), name, start, timeout, prometheus, results)
				}
				if lines, ok := results[name]; ok && len(args) > 0 && len(names) == 1 {
					return cmp.Or(s.printChecks(lines, lines, out), err)
				}
				failures = errors.Join(failures, err)
			}
			if len(results) == 0 {
				return failures
			}
			return cmp.Or(s.printChecks(mergeChecks(results), results, out), failures)
		},
	}
	c.Flags().Bool("all", false, "check all Rollouts of the namespace")
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	c.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "how long the checks of each name may take")
	prometheus.bind(c.Flags())
	return c
}

// checkRollout adds the checks of a Rollout to results. Until a minute after start, it waits for pending changes.
func (s *session) checkRollout(ctx context.Context, name string, start time.Time, timeout time.Duration, prometheus prometheusFlags, results map[string][]check.Line) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cluster, _, err := s.cluster(prometheus)
	if err != nil {
		return err
	}
	var report *check.Report
	// Right after kubectl apply, the controller and the gateway need a moment.
	const settleTime = 10 * time.Second
	for ; ; time.Sleep(inspect.Interval) {
		r, err := s.rollout(ctx, name)
		if err != nil {
			return err
		}
		lease, now := inspect.ReadLease(ctx, r.api), time.Now()
		report = check.Run(ctx, cluster, check.Input{
			Rollout: r.Rollout, ClassErr: r.ClassErr, HasLease: lease.IsKnown(), Outage: lease.Outage(now), Now: now,
			Frozen: inspect.FrozenText(ctx, r.api, r.Subject), FreezeErr: inspect.CheckFreezeAccess(ctx, r.api),
		})
		isNew := now.Sub(r.Rollout.CreationTimestamp.Time) < settleTime
		if mayChange := report.IsPending || isNew && report.Failed(); !mayChange || now.Sub(start) > min(time.Minute, timeout/2) {
			break
		}
	}
	results[name] = report.Lines
	switch {
	case report.Failed():
		return &ExitCodeError{Code: ExitFailed, Err: fmt.Errorf("a release of rollout %s could not begin now, or would not be judged", name)}
	case report.IsIncomplete:
		return fmt.Errorf("cannot tell whether a release of rollout %s would be judged", name)
	}
	return nil
}

// printChecks prints checks as a table, or object in another format.
func (s *session) printChecks(checks []check.Line, object any, out format) error {
	if done, err := printObject(s.out, out, object); done {
		return err
	}
	var rows [][]string
	for _, c := range checks {
		rows = append(rows, render.WrapRow([]string{string(c.Result), c.Name}, c.Message)...)
	}
	return render.Table(s.out, []string{"RESULT", "CHECK", "WHAT WAS FOUND"}, rows)
}

// mergeChecks returns each result once. It drops what passed checks have found, which differs for each workload.
func mergeChecks(results map[string][]check.Line) []check.Line {
	brief := map[string][]check.Line{}
	for name, lines := range results {
		for _, l := range lines {
			if l.Result == v1alpha1.CheckPass {
				l.Message = ""
			}
			brief[name] = append(brief[name], l)
		}
	}
	return render.Merge(brief, func(names string, l check.Line) check.Line {
		l.Message = words.Join(": ", names, l.Message)
		return l
	})
}

func (s *session) rolloutNames(ctx context.Context) (names []string, err error) {
	var list v1alpha1.RolloutList
	_, _, err = s.list(ctx, "rollouts", false, &list)
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	return names, err
}

// requestCheck asks the controller to check all nodes now.
func requestCheck(ctx context.Context, c client.Client, r *v1alpha1.CassandraRollout) error {
	before := r.DeepCopy()
	metav1.SetMetaDataAnnotation(&r.ObjectMeta, v1alpha1.CheckAnnotation, time.Now().UTC().Format(time.RFC3339Nano))
	if err := c.Patch(ctx, r, client.MergeFrom(before)); err != nil {
		return explain.Cannot("ask for a check of CassandraRollout "+r.Name, err)
	}
	return nil
}

func (s *session) checkRing(ctx context.Context, name string, timeout time.Duration, results map[string][]check.Line) error {
	c, r, err := s.cassandra(ctx, name)
	if err != nil {
		return err
	}
	if err := requestCheck(ctx, c, r); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for ticker := time.Tick(inspect.Interval); r.Status.CheckRequest != r.Annotations[v1alpha1.CheckAnnotation]; {
		select {
		case <-ctx.Done():
			return fmt.Errorf("the controller has not checked CassandraRollout %s within %s: see whether it runs, and works in this namespace", name, timeout)
		case <-ticker:
		}
		if err := c.Get(ctx, client.ObjectKeyFromObject(r), r); err != nil {
			return explain.Cannot("read CassandraRollout "+name, err)
		}
	}
	if frozen := inspect.FrozenText(ctx, c, explain.SubjectOf(r)); frozen != "" {
		r.Status.Checks = append(r.Status.Checks, v1alpha1.CassandraCheck{Name: "Freeze", Result: v1alpha1.CheckFail, Message: frozen})
	} else if err := inspect.CheckFreezeAccess(ctx, c); err != nil {
		r.Status.Checks = append(r.Status.Checks, v1alpha1.CassandraCheck{Name: "Freeze", Result: v1alpha1.CheckWarn, Message: err.Error()})
	}
	results["wcr/"+name] = r.Status.Checks
	if slices.ContainsFunc(r.Status.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }) {
		return &ExitCodeError{Code: ExitFailed, Err: fmt.Errorf("no release of CassandraRollout %s could begin now", name)}
	}
	return nil
}
