package cli

import (
	"context"
	"io"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// target is the Rollout or CassandraRollout that a command's argument names.
type target struct {
	*explain.Subject
	operations
	api client.Client
	// noun is the kind's name in messages. pauseNote is appended to the confirmation of a pause.
	noun, pauseNote string
}

// operations are the parts of commands that depend on the target's kind.
type operations interface {
	// status prints the state of the latest release, and returns an error that carries the exit code.
	status(ctx context.Context, wait bool, timeout time.Duration, out format, progress io.Writer) error
	// watch draws the live view until ctx is done or, if untilEnd is true, the release ends.
	watch(ctx context.Context, untilEnd bool) error
	// why prints what the release is waiting for and what the user can do.
	why(ctx context.Context, out format) error
	// setPaused writes spec.paused. verb names the command in errors.
	setPaused(ctx context.Context, verb string, paused bool) error
	// abortAndRevert aborts the release, if one is in progress, and restores the previous
	// templates, so that a later resume has nothing to roll out.
	abortAndRevert(ctx context.Context, d *decision) error
}

// rolloutOperations implements operations for a Rollout.
type rolloutOperations struct {
	*session
	api client.Client
	resolvedRollout
}

// ringOperations implements operations for a CassandraRollout.
type ringOperations struct {
	*session
	api    client.Client
	object *v1alpha1.CassandraRollout
}

// resolve reads the object that arg names: NAME is a Rollout, and wcr/NAME is a CassandraRollout.
func (s *session) resolve(ctx context.Context, arg string) (*target, error) {
	if name, ok := cassandraName(arg); ok {
		c, r, err := s.cassandra(ctx, name)
		if err != nil {
			return nil, err
		}
		return &target{
			Subject: explain.SubjectOf(r), operations: ringOperations{s, c, r}, api: c,
			noun: v1alpha1.KindCassandraRollout, pauseNote: ": no further node restarts; one that is down comes back",
		}, nil
	}
	r, err := s.rollout(ctx, arg)
	if err != nil {
		return nil, err
	}
	t := &target{Subject: r.subject, operations: r, api: r.api, noun: "rollout"}
	if r.object.Spec.IsStatefulSet() {
		t.pauseNote = ": no further pod is updated; one that is restarting comes back"
	}
	return t, nil
}
