package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// pushWait is how long expedite waits for the controller to see a push. It cannot insist, because the
// controller does not record a generation in which the workload was only scaled.
const pushWait = 3 * time.Second

// busyWait is how long after a write of the template expedite goes on waiting, because the controller may be busy.
const busyWait = 30 * time.Second

// supersedeWait is how long expedite waits for the rollback of a release that the push has superseded.
const supersedeWait = 2 * time.Minute

func (s *session) expediteCommand() *cobra.Command {
	d := &decision{action: v1alpha1.ActionExpedite}
	c := &cobra.Command{
		Use:   "expedite NAME",
		Short: "Exempt one release from Freezes, windows, the queue and the wait for other releases",
		Long: `Exempt one release from Freezes, windows, the queue and the wait for the Rollouts in
spec.releaseAfter. It still runs all its steps and needs all its approvals. It also begins while
its MetricSource is down, but then stays at its first step until metrics arrive or you promote it.

For a Cassandra ring, it also ends the wait for templates. The release then begins with those
that have arrived, even if other racks or an earlier datacenter lack theirs. A Freeze that
begins later does not stop it either.

The command applies to the version that waits, or else to the release under way. A version
that is pushed later is not exempt. You need the verb expedite, as in the ClusterRole
weir-expediter. If a version waits behind a release, choose one of them with --revision.`,
		Example: `  kubectl weir expedite pay --reason INC-42
  kubectl weir expedite wcr/orders --reason INC-42`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if r, ok := t.Object.(*v1alpha1.Rollout); ok {
				s.awaitPush(cmd.Context(), t.api, r)
			}
			return s.decide(cmd.Context(), args[0], d)
		},
	}
	d.bind(c, "reason to record with the decision")
	return c
}

// awaitPush waits for the status of r to name the newest version. Right after a push, it still names the
// previous one. After a timeout or an error, the caller goes on with the status as it is.
func (s *session) awaitPush(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) {
	status := r.Status
	poll := func(timeout time.Duration, done func() bool) {
		_ = wait.PollUntilContextTimeout(ctx, answerInterval, timeout, true, func(ctx context.Context) (bool, error) {
			var newest v1alpha1.Rollout
			err := c.Get(ctx, client.ObjectKeyFromObject(r), &newest)
			if err == nil {
				status = newest.Status
			}
			return done(), err
		})
	}
	if w, err := inspect.Read(ctx, c, r); err == nil {
		age := max(time.Since(template.WrittenAt(w)), 0)
		poll(max(pushWait, busyWait-age), func() bool { return status.Workload.ObservedGeneration >= w.GetGeneration() })
	}
	isNamed := func() bool {
		return status.Release.Stage != v1alpha1.StageRollingBack || status.Release.Cause != v1alpha1.CauseSuperseded || status.Next.Revision != ""
	}
	if !isNamed() {
		_ = render.Printf(s.errOut, "waiting for the rollback of release %d, which the new version has superseded\n", status.Release.Number)
		poll(supersedeWait, isNamed)
	}
}
