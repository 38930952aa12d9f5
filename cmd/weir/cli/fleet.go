package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
)

func (s *session) fleetCommand() *cobra.Command {
	var (
		out format
		all bool
	)
	c := &cobra.Command{
		Use:   "fleet",
		Short: "Count the Rollouts of each class by state, and list the Freezes",
		Long: `Count the Rollouts of each class by state, and list the Freezes that have not ended.

It counts all namespaces, unless you set -n or may not list them all. IN PROGRESS shows the
class's limit after a slash. WAITING counts frozen and queued versions whose release has not
begun. OTHER counts the rest, such as Rollouts with an invalid spec. NOTE names the services that
are down or degraded, which never count as STABLE.`,
		Example: `  # Count the Rollouts of all namespaces
  kubectl weir fleet`,
		Args: exactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, fallback, err := s.connect()
			if err != nil {
				return err
			}
			namespace := s.overrides.Context.Namespace
			if all {
				namespace, fallback = "", ""
			}
			f, err := inspect.ReadFleet(cmd.Context(), c, namespace, fallback)
			if err != nil {
				return err
			}
			if done, err := printObject(s.out, out, f); done {
				return err
			}
			return errors.Join(render.Fleet(s.out, f), s.warn(f.Warnings...))
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "fail unless all namespaces can be counted")
	return c
}
