package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

func (s *session) getCommand() *cobra.Command {
	var (
		out          format
		all, waiting bool
	)
	c := &cobra.Command{
		Use:   "get [NAME...]",
		Short: "List Rollouts and their states ('get wcr' lists CassandraRollouts)",
		RunE: func(cmd *cobra.Command, names []string) error {
			if rings, ok, err := cassandraNames(names); err != nil || ok {
				if err != nil {
					return usageError(cmd, err)
				}
				return s.getCassandra(cmd.Context(), rings, all, waiting, out)
			}
			return s.get(cmd.Context(), names, all, waiting, out)
		},
	}
	c.Flags().VarP(&out, "output", "o", "json, yaml or wide")
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "list Rollouts in all namespaces")
	c.Flags().BoolVar(&waiting, "waiting", false, "list only what waits: first for a person, then for a Freeze, window or pause, then in a queue")
	return c
}

func (s *session) get(ctx context.Context, names []string, all, waiting bool, out format) error {
	var list v1alpha1.RolloutList
	c, namespace, err := s.list(ctx, "rollouts", all, &list)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		list.Items = slices.DeleteFunc(list.Items, func(r v1alpha1.Rollout) bool { return !slices.Contains(names, r.Name) })
		if err := allFound(names, list.Items, namespace); err != nil {
			return err
		}
	}
	list.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("RolloutList"))
	if waiting {
		return s.printWaiting(ctx, c, &list, namespace, all && len(names) == 0, out)
	}
	if done, err := printObject(s.out, out, list); done {
		return err
	}
	if len(list.Items) == 0 {
		return s.printf("No rollouts %s.\n", scopeText(namespace))
	}
	header, rows := rolloutTable(list.Items, all, out == formatWide, time.Now())
	return s.printStates(ctx, c, header, rows)
}

// list connects, and lists the objects of the current namespace or of all. It returns the namespace, which is
// empty for all.
func (s *session) list(ctx context.Context, what string, all bool, list client.ObjectList) (client.Client, string, error) {
	c, namespace, err := s.connect()
	if err != nil {
		return nil, "", err
	}
	if all {
		namespace = ""
	}
	if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return nil, "", explain.Cannot("list "+what, err)
	}
	return c, namespace, nil
}

// scopeText says where a command has found nothing. An empty namespace means all.
func scopeText(namespace string) string {
	if namespace == "" {
		return "in any namespace"
	}
	return fmt.Sprintf("in namespace %q: add -A for all namespaces", namespace)
}

// printStates prints the table of the get command. If the controller is down, it shows that in every
// WAITING FOR cell and prints a warning.
func (s *session) printStates(ctx context.Context, c client.Reader, header []string, rows [][]string) error {
	outage := readLease(ctx, c).outage(time.Now())
	if outage == "" {
		return table(s.out, header, rows)
	}
	for _, row := range rows {
		row[slices.Index(header, "WAITING FOR")] = "the controller, which may be down"
	}
	if err := table(s.out, header, rows); err != nil {
		return err
	}
	return s.warn(outage)
}

// allFound returns an error that lists the names missing from items, if there are any.
func allFound(names []string, items []v1alpha1.Rollout, namespace string) error {
	var missing []string
	for _, name := range names {
		found := slices.ContainsFunc(items, func(r v1alpha1.Rollout) bool { return r.Name == name })
		if !found && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	where := fmt.Sprintf("in namespace %q", namespace)
	if namespace == "" {
		where = "in any namespace"
	}
	return fmt.Errorf("no rollout %s %s: 'kubectl weir get -A' lists all", strings.Join(missing, ", "), where)
}

// rolloutTable returns a table with the columns of `kubectl get rollouts`.
func rolloutTable(items []v1alpha1.Rollout, namespaces, wide bool, now time.Time) (header []string, rows [][]string) {
	header = []string{"NAME", "STATUS", "STEP", "WEIGHT", "MEASURED", "VERDICT", "WAITING FOR", "AGE"}
	if namespaces {
		header = append([]string{"NAMESPACE"}, header...)
	}
	if wide {
		header = append(header, "WORKLOAD", "STABLE", "CANARY", "MESSAGE")
	}
	for i := range items {
		r := &items[i]
		reason, message := explain.State(r)
		row := []string{
			r.Name, reason, r.Status.Release.Position, r.Status.Exposure.Configured, r.Status.Exposure.Measured,
			string(r.Status.Analysis.Verdict), explain.WaitingFor(r, now), age(now, r.CreationTimestamp.Time),
		}
		if namespaces {
			row = append([]string{r.Namespace}, row...)
		}
		if wide {
			name := r.Spec.WorkloadRef.Name
			if kind := kindOf(r).name(); kind != v1alpha1.KindDeployment {
				name = kind + "/" + name
			}
			row = append(row, name, r.Status.Stable.Revision, r.Status.Canary.Revision, message)
		}
		rows = append(rows, row)
	}
	return header, rows
}
