package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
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
	}
	if err := s.printChecks(r.Status.Checks, out); err != nil {
		return err
	}
	if slices.ContainsFunc(r.Status.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }) {
		return &ExitCodeError{Code: ExitFailed, Err: fmt.Errorf("no release of CassandraRollout %s could begin now", name)}
	}
	return nil
}
