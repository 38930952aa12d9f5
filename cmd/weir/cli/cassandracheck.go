package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// requestCheck asks the controller to check all nodes now.
func requestCheck(ctx context.Context, c client.Client, r *v1alpha1.CassandraRollout) error {
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": map[string]string{
		v1alpha1.CheckAnnotation: time.Now().UTC().Format(time.RFC3339Nano),
	}}})
	if err != nil {
		return fmt.Errorf("cannot write the patch: %w", err)
	}
	if err := c.Patch(ctx, r, client.RawPatch(types.MergePatchType, patch)); err != nil {
		return explain.Cannot("ask for a check of CassandraRollout "+r.Name, err)
	}
	return nil
}

func (s *session) checkCommand() *cobra.Command {
	var (
		out     format
		timeout time.Duration
	)
	c := &cobra.Command{
		Use:   "check wcr/NAME",
		Short: "Ask all nodes of a Cassandra ring now, and list what would keep a release from starting",
		Long: `Ask all nodes of a Cassandra ring now, and list what would keep a release from starting,
with the remedy. It changes nothing, and takes up to a minute or two: whether nodes are
connected shows only when they have sent each other messages.

Exit codes: 0 a release could begin; 3 it could not; 1 any other error.`,
		Example: `  # See whether the ring can be restarted safely
  kubectl weir check wcr/orders`,
		Args: exactArgs("wcr/NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := cassandraOnly(cmd, args[0])
			if err != nil {
				return err
			}
			return s.check(cmd.Context(), name, timeout, out)
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	c.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "how long to wait for the nodes at most")
	return c
}

func (s *session) check(ctx context.Context, name string, timeout time.Duration, out format) error {
	c, r, err := s.cassandra(ctx, name)
	if err != nil {
		return err
	}
	if err := requestCheck(ctx, c, r); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for ticker := time.Tick(watchInterval); r.Status.CheckRequest != r.Annotations[v1alpha1.CheckAnnotation]; {
		select {
		case <-ctx.Done():
			return fmt.Errorf("the controller has not checked CassandraRollout %s within %s: see whether it runs, and works in this namespace", name, timeout)
		case <-ticker:
		}
		if err := c.Get(ctx, client.ObjectKeyFromObject(r), r); err != nil {
			return explain.Cannot("read CassandraRollout "+name, err)
		}
	}
	if frozen := frozenText(ctx, c, explain.SubjectOf(r)); frozen != "" {
		r.Status.Checks = append(r.Status.Checks, v1alpha1.CassandraCheck{Name: "Freeze", Result: v1alpha1.CheckFail, Message: frozen})
	}
	if done, err := printObject(s.out, out, r.Status.Checks); err != nil {
		return err
	} else if !done {
		rows := make([][]string, 0, len(r.Status.Checks))
		for _, check := range r.Status.Checks {
			lines := wrapLines(check.Message, whyWidth)
			rows = append(rows, []string{string(check.Result), check.Name, lines[0]})
			for _, line := range lines[1:] {
				rows = append(rows, []string{"", "", line})
			}
		}
		if err := table(s.out, []string{"RESULT", "CHECK", "WHAT WAS FOUND"}, rows); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(r.Status.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }) {
		return &ExitCodeError{Code: ExitFailed, Err: fmt.Errorf("no release of CassandraRollout %s could begin now", name)}
	}
	return nil
}
