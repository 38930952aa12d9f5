package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// target is the Rollout or CassandraRollout that a command's argument names.
type target struct {
	*explain.Subject
	api client.Client
	// noun is the kind's name in messages. pauseNote is appended to the confirmation of a pause.
	noun, pauseNote string
}

// rolloutOperations has the commands that change the workload of a Rollout.
type rolloutOperations struct {
	*session
	api client.Client
	inspect.Resolved
}

// resolve reads the object that arg names: NAME is a Rollout, and wcr/NAME is a CassandraRollout.
func (s *session) resolve(ctx context.Context, arg string) (*target, error) {
	if name, ok := cassandraName(arg); ok {
		c, r, err := s.cassandra(ctx, name)
		if err != nil {
			return nil, err
		}
		return &target{
			Subject: explain.SubjectOf(r), api: c,
			noun: v1alpha1.KindCassandraRollout, pauseNote: ": the current restart finishes, and no other begins",
		}, nil
	}
	r, err := s.rollout(ctx, arg)
	if err != nil {
		return nil, err
	}
	t := &target{Subject: r.Subject, api: r.api, noun: "rollout"}
	if r.Rollout.Spec.IsStatefulSet() {
		t.pauseNote = ": the current restart finishes, and no other pod is updated"
	}
	return t, nil
}

// resolveAll is like resolve, but also returns clients for all clusters that run the target.
func (s *session) resolveAll(ctx context.Context, arg string) (*target, inspect.Clusters, error) {
	t, err := s.resolve(ctx, arg)
	if err != nil {
		return nil, nil, err
	}
	clusters := inspect.Clusters{"": t.api}
	if r, ok := t.Object.(*v1alpha1.CassandraRollout); ok {
		clusters, err = s.connectRing(t.api, r)
	}
	return t, clusters, err
}

// namesOrAll returns a command's arguments as NAME or TYPE/NAME, or with --all, the result of list.
func namesOrAll(cmd *cobra.Command, what, noun string, args []string, list func(context.Context) ([]string, error)) (names []string, err error) {
	switch all, _ := cmd.Flags().GetBool("all"); {
	case all && len(args) > 0:
		return nil, usageError(cmd, errors.New("use either names or --all"))
	case all:
		if names, err = list(cmd.Context()); err == nil && len(names) == 0 {
			err = fmt.Errorf("--all finds no %s in this namespace: choose another with -n", noun)
		}
		return names, err
	case len(args) == 0:
		return nil, usageError(cmd, fmt.Errorf("%s is missing", what))
	case len(args) == 1 || kindOfType(args[0]) == "":
		return args, nil
	}
	for _, name := range args[1:] {
		names = append(names, args[0]+"/"+name)
	}
	return names, nil
}
