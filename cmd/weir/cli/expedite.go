package cli

import (
	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (s *session) expediteCommand() *cobra.Command {
	return s.deciding(v1alpha1.ActionExpedite, &cobra.Command{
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
	})
}
