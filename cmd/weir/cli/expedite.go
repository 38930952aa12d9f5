package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// pushWait is how long expedite waits for the controller to see a push. It cannot insist, because the
// controller does not record a generation in which the workload was only scaled.
const pushWait = 3 * time.Second

func (s *session) expediteCommand() *cobra.Command {
	d := &decision{action: v1alpha1.ActionExpedite}
	c := &cobra.Command{
		Use:   "expedite NAME",
		Short: "Exempt one release from Freezes, windows and the queue",
		Long: `Exempt one release from Freezes, windows and the queue. It still runs all its steps and
needs all its approvals.

The command applies to the version that waits, or else to the release under way. A version
that is pushed later is not exempt. You need the verb expedite, as in the ClusterRole
weir-expediter.`,
		Example: `  kubectl weir expedite pay --reason INC-42
  kubectl weir expedite wcr/orders --reason INC-42`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if r, ok := t.Object.(*v1alpha1.Rollout); ok {
				awaitPush(cmd.Context(), t.api, r)
			}
			return s.decide(cmd.Context(), args[0], d)
		},
	}
	d.bind(c, "reason to record with the decision")
	return c
}

// awaitPush waits briefly for the status of r to describe the current workload. Right after a push, it
// still names the previous version.
func awaitPush(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) {
	w, err := readWorkload(ctx, c, r)
	if err != nil || r.Status.Workload.ObservedGeneration >= w.GetGeneration() {
		return
	}
	_ = wait.PollUntilContextTimeout(ctx, answerInterval, pushWait, false, func(ctx context.Context) (bool, error) {
		var newest v1alpha1.Rollout
		err := c.Get(ctx, client.ObjectKeyFromObject(r), &newest)
		return newest.Status.Workload.ObservedGeneration >= w.GetGeneration(), err
	})
}
